#pragma once
/* Finds out whether a running server could start again with its SSL settings and files. A reload
 * that cannot use them is only logged, and pg_file_settings shows no error.
 *
 * PostgreSQL itself decides, because it may have other mounts and another OpenSSL than the sidecar:
 * "postgres -C shared_memory_size" initializes SSL and exits before it allocates or listens. It locks
 * its data directory, so it gets a stub in state_dir. */
#include "sidecar/postgres/conf/conf_manager.h"

struct ssl_check;

struct ssl_check *ssl_check_new(const struct pg_server *server, const struct pg_conf *conf);
struct ssl_check *ssl_check_free(struct ssl_check *check);
/* Call in every cycle. Checks after a change of the settings, and periodically. */
void ssl_check_update(struct ssl_check *check);
/* True if the result is for the present settings, or there is nothing to check. */
bool ssl_check_is_current(const struct ssl_check *check);
/* PostgreSQL's error, or "" if it has reported none. */
const char *ssl_check_error(const struct ssl_check *check);
/* True if the result is not older than `since`, or there is nothing to check. Otherwise starts a
 * check. */
bool ssl_check_refresh(struct ssl_check *check, struct mono since);
