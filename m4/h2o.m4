dnl SPDX-License-Identifier: Apache-2.0
dnl ORC_H2O_TRY(MACRO, DESCRIPTION, STATEMENTS): defines MACRO as 1 or 0.
AC_DEFUN([ORC_H2O_TRY], [
AC_MSG_CHECKING([whether $2])
AC_COMPILE_IFELSE([AC_LANG_PROGRAM([[#include <h2o.h>]], [[$3]])],
  [orc_result=1; AC_MSG_RESULT([yes])], [orc_result=0; AC_MSG_RESULT([no])])
AC_DEFINE_UNQUOTED([$1], [$orc_result], [1 if $2.])])

dnl ORC_H2O: the interfaces that changed after release 2.2.
AC_DEFUN([ORC_H2O], [
dnl Its headers cause warnings unless they are system headers.
H2O_CFLAGS=`echo " $H2O_CFLAGS" | $SED 's/ -I/ -isystem /g'`
orc_save="$CPPFLAGS"
CPPFLAGS="$CPPFLAGS $H2O_CFLAGS $OPENSSL_CFLAGS -DH2O_USE_LIBUV=0"
AC_CHECK_HEADER([h2o.h], [], [AC_MSG_ERROR([h2o.h cannot be compiled; see config.log])], [ ])
ORC_H2O_TRY([H2O_HAS_TIMER], [h2o has h2o_timer_t], [h2o_timer_t t; (void)t;])
ORC_H2O_TRY([H2O_HAS_TYPED_POOL], [h2o_mem_alloc_pool takes a type],
  [(void)h2o_mem_alloc_pool((h2o_mem_pool_t *)0, char, 1);])
ORC_H2O_TRY([H2O_HAS_URL_POOL], [h2o_url_parse takes a pool],
  [h2o_url_parse(0, "", 0, 0);])
ORC_H2O_TRY([H2O_HAS_SOCKET_POOL], [h2o has a global socket pool],
  [h2o_globalconf_t c; (void)c.proxy.global_socketpool;])
ORC_H2O_TRY([H2O_HAS_IO_TIMEOUT], [h2o has a timeout for each read and write],
  [h2o_globalconf_t c; (void)c.http1.req_io_timeout;])
CPPFLAGS="$orc_save"])
