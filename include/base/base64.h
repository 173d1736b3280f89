#pragma once
/* Base64 as in RFC 4648, with padding. */
#include "base/err.h"
#include "base/text.h"

void base64_add(struct text *to, const void *bytes, size_t len);

/* Decodes into `to`, which must hold len / 4 * 3 + 1 bytes, and NUL-terminates it. Unlike OpenSSL's
 * decoder, it refuses white space, and padding before the end. Errors: ERR_PROTOCOL. */
enum err_code base64_decode(const char *from, size_t len, char *to, size_t *ret_len,
                            struct err *err);
