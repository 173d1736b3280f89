#pragma once
/* Defaults and checks that the option table cannot express. config_complete.c applies them, and
 * the other config_*.c files have those of single sections. */
#include "settings/config.h"

/* Fills in defaults that depend on other values, and validates the configuration. Returns
 * ERR_INVALID with the key and the remedy in the message. */
enum err_code config_complete(struct config *config, bool witness, struct text *warnings,
                              struct err *err);
/* Completes only what pgvigilctl needs to connect to etcd and to the members. */
enum err_code config_complete_ctl(struct config *config, struct err *err);

/* Reads the managed etcd members from pgvigil.etcd, and derives the endpoints of managed or
 * external etcd. */
enum err_code config_complete_etcd(struct config *config, struct text *warnings, struct err *err);
/* Checks pgvigil.tls and applies it to the managed etcd members, which must have been read. */
enum err_code config_complete_tls(struct config *config, struct err *err);

/* Warns about each replica method that has no section, because its name is then run as a
 * command. */
void config_warn_methods(const struct config *config, struct text *warnings);

/* Reads each password_file into its password. If `postgresql` is false, reads only those of restapi
 * and ctl. */
enum err_code config_read_passwords(struct config *config, bool postgresql, struct err *err);

/* Makes absolute the paths that other processes use, because they run in other directories.
 * Relative paths are relative to the working directory, as in Patroni. */
enum err_code config_resolve_paths(struct config *config, struct err *err);

/* Normalizes Patroni's alternative spellings of watchdog.mode in the tree, and sets its default.
 * Call before the fields are set. */
void config_normalize_watchdog_mode(json_t *tree);
/* Makes the device's path absolute, because the guard has another working directory. */
enum err_code config_complete_watchdog(struct config_watchdog *watchdog, struct err *err);
