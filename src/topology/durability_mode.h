/* SPDX-License-Identifier: Apache-2.0 */
/* The values of DurabilityPolicy, for the configuration and the pure layers. */
#ifndef ORC_TOPOLOGY_DURABILITY_MODE_H
#define ORC_TOPOLOGY_DURABILITY_MODE_H

enum durability_mode {
	DURABILITY_OFF,
	DURABILITY_WAIT,
	DURABILITY_CONTINUE_ALONE,
};

#endif
