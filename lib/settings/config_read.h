#pragma once
/* Reads the configuration from files and the environment into one JSON tree. */
#include <jansson.h>

#include "base/err.h"
#include "base/text.h"

/* Reads a file, or merges a directory's *.yml and *.yaml files in name order. Sets a new reference.
 * `warnings` may be NULL. Errors: ERR_NOT_FOUND, ERR_SYSTEM, ERR_INVALID, ERR_LIMIT. */
enum err_code config_read_files(const char *path, json_t **ret_tree, struct text *warnings,
                                struct err *err);
/* YAML from PGVIGIL_CONFIGURATION or PATRONI_CONFIGURATION; an empty object when neither is set. */
enum err_code config_read_yaml_variable(bool unset, json_t **ret_tree, struct err *err);
/* Overrides the tree with the options' environment variables. `unset` then removes the
 * variables. */
enum err_code config_read_environment(json_t *tree, bool unset, struct err *err);
/* Warns about each unknown PGVIGIL_ or PATRONI_ variable. Prints its name, never its value. */
void config_warn_environment(struct text *warnings);
/* Renames deprecated keys to their current names. */
void config_rename_aliases(json_t *tree);
/* Converts `auth: user:password` in restapi and ctl to an `authentication` section, unless that is
 * already set. Returns ERR_INVALID if the value has another format. */
enum err_code config_split_auth(json_t *tree, struct err *err);
