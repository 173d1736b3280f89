#pragma once
/* Small files that hold one JSON object. These functions block. */
#include "json/json.h"

/* Returns a new reference, or NULL if the file is missing, unreadable or not an object. */
json_t *json_file_read(const char *dir, const char *name);
/* Writes the file atomically and durably, creating the directory if needed. */
enum err_code json_file_write(const char *dir, const char *name, const json_t *json,
                              struct err *err);
