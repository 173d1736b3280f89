#pragma once
/* Writes a JSON object as a directory: a string is a file, and an object a subdirectory. Only the
 * owner can read them, except for certificates. Scripts are executable. These functions block. */
#include <jansson.h>

#include "base/err.h"

/* The directory appears whole, or not at all. */
enum err_code tree_create(const char *path, json_t *tree, struct err *err);
/* Creates each of `folders` in the directory, and then replaces the `files`, {path: content}, in
 * order. After an error, the new folders are removed. */
enum err_code tree_update(const char *directory, json_t *folders, json_t *files, struct err *err);
