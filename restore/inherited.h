#pragma once
/* Cleans the source cluster's configuration in a restored backup. Settings that refer to the
 * source's archive, peers or machine must not reach the new cluster. */
#include "base/err.h"
#include "base/text.h"
#include "postgres/inherited.h"

/* Before recovery: cleans the data directory and takes postgresql.auto.conf out of it, which would
 * override the private server's configuration. */
enum err_code remove_inherited_config(const char *data, struct text *ret_auto_conf,
                                      struct err *err);
/* After recovery: writes back the harmless part of postgresql.auto.conf. */
enum err_code inherited_restore_auto_conf(const char *data, const char *auto_conf, struct err *err);
