#pragma once
/* The application's connection string. No error quotes it, because it can hold a password. */
#include "base/err.h"

/* Reads the first line that is not empty from a file, or from standard input for "-". Free it
 * with password_free(). */
enum err_code drill_uri_read(const char *path, char **ret_uri, struct err *err);
