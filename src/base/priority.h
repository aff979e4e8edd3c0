/* SPDX-License-Identifier: Apache-2.0 */
/* The scheduling priority of threads. */
#ifndef ORC_BASE_PRIORITY_H
#define ORC_BASE_PRIORITY_H

/*
 * When CPU time is short, the calling thread yields to probes and failovers.
 * It also gets short time slices (Linux 6.12), so that a short task starts
 * soon. On other systems than Linux, this has no effect.
 */
void priority_below_probes(void);

#endif
