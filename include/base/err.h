#pragma once
/* Error reporting.
 *
 * A function that can fail returns `enum err_code` (ERR_OK is 0) and takes `struct err *err`, which
 * may be NULL, as its last parameter. The ret_ parameters are set only on success, and `err` only
 * on failure. The code tells the caller how to react; the text is a human-readable message. Nothing
 * is allocated. */

#define ERR_CODES(X)                                                                               \
    X(OK, "ok")                                                                                    \
    X(TIMEOUT, "timeout")         /* no response: the operation may have taken effect */           \
    X(UNREACHABLE, "unreachable") /* not reached: the operation had no effect */                   \
    X(CONFLICT, "conflict")       /* a comparison failed or another owner holds it */              \
    X(NOT_FOUND, "not found")                                                                      \
    X(REFUSED, "refused")   /* understood and denied; a retry does not help */                     \
    X(PROTOCOL, "protocol") /* malformed response */                                               \
    X(LIMIT, "limit")       /* see base/limits.h */                                                \
    X(INVALID, "invalid")   /* invalid user input or file */                                       \
    X(CANCELLED, "cancelled")                                                                      \
    X(SYSTEM, "system") /* a system call failed */

#define ERR_CODE_ENUM(name, text) ERR_##name,
enum err_code { ERR_CODES(ERR_CODE_ENUM) ERR_MAX };
#undef ERR_CODE_ENUM

enum { ERR_TEXT_MAX = 512 };

struct err {
    enum err_code code;
    char text[ERR_TEXT_MAX];
};

/* Sets the code and the text. Returns the code, so that a caller can return the result directly. */
enum err_code err_set(struct err *err, enum err_code code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* As err_set with ERR_SYSTEM, and appends ": " and the text of `errnum`. */
enum err_code err_errno(struct err *err, int errnum, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Prepends the formatted text and ": " to the error's text. Returns the error's existing code. */
enum err_code err_wrap(struct err *err, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Returns the name of the code for log messages, such as "timeout". */
const char *err_code_name(enum err_code code);
