#pragma once
/* Passwords that come from a file or a Secret. Error texts never contain the password. */
#include "base/err.h"

enum { PASSWORD_MAX = 512 }; /* bytes; it must fit into an Authorization header */

/* Validates a password and returns a heap copy without trailing line breaks. ERR_INVALID: empty,
 * too long, not UTF-8, or several lines (which a .pgpass file cannot hold). */
enum err_code password_trim_and_validate(const char *text, char **ret_password, struct err *err);
/* Reads, trims and validates the password in a file. Blocks. Errors name the file. */
enum err_code password_read_file(const char *path, char **ret_password, struct err *err);
/* Returns 32 random letters and digits, which need no quoting anywhere. */
char *password_generate(void);
/* Overwrites and frees the password. Accepts NULL, and returns NULL. */
char *password_free(char *password);
