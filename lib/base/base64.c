#include "base/base64.h"

#include <openssl/evp.h>
#include <stdint.h>

#include "base/clean.h"
#include "base/mem.h"

void base64_add(struct text *to, const void *bytes, size_t len)
{
    auto_free unsigned char *encoded = mem_new((len + 2) / 3 * 4 + 1);
    text_add_bytes(to, encoded, (size_t)EVP_EncodeBlock(encoded, bytes, (int)len));
}

static int digit_value(char c)
{
    if (c >= 'A' && c <= 'Z')
        return c - 'A';
    if (c >= 'a' && c <= 'z')
        return c - 'a' + 26;
    if (c >= '0' && c <= '9')
        return c - '0' + 52;
    if (c == '+')
        return 62;
    return c == '/' ? 63 : -1;
}

/* Returns the number of base64 digits in a group: 4, or 3 or 2 in a last group padded with '='. */
static size_t group_digits(const char *group, bool last)
{
    if (!last || group[3] != '=')
        return 4;
    return group[2] == '=' ? 2 : 3;
}

enum err_code base64_decode(const char *from, size_t len, char *to, size_t *ret_len,
                            struct err *err)
{
    if (len % 4 != 0)
        return err_set(err, ERR_PROTOCOL, "base64 of %zu characters", len);
    size_t out = 0;
    for (size_t at = 0; at < len; at += 4) {
        size_t digits = group_digits(from + at, at + 4 == len);
        uint32_t bits = 0;
        for (size_t i = 0; i < 4; i++) {
            int digit = i < digits ? digit_value(from[at + i]) : 0;
            if (digit < 0)
                return err_set(err, ERR_PROTOCOL, "not base64 at %zu", at + i);
            bits = (bits << 6) | (uint32_t)digit;
        }
        for (size_t i = 0; i + 1 < digits; i++)
            to[out++] = (char)(unsigned char)(bits >> (16 - 8 * i));
    }
    to[out] = '\0';
    *ret_len = out;
    return ERR_OK;
}
