# SPDX-License-Identifier: Apache-2.0
src_actors_libactors_a_SOURCES += \
	%D%/fetch.c \
	%D%/fetch.h \
	%D%/kv.c \
	%D%/kv.h \
	%D%/kv_consul.c \
	%D%/kv_state.h \
	%D%/kv_store.c \
	%D%/kv_wish.c \
	%D%/kv_zookeeper.c
