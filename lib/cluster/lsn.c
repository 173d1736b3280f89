#include "cluster/lsn.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Parses one to eight hex digits. Returns the rest of the text, or NULL if there are none or
 * more. */
static const char *parse_lsn_half(const char *text, uint32_t *ret_value)
{
    size_t digits = strspn(text, "0123456789ABCDEFabcdef");
    if (digits == 0 || digits > 8)
        return NULL;
    *ret_value = (uint32_t)strtoul(text, NULL, 16);
    return text + digits;
}

bool lsn_parse(const char *text, lsn_t *ret_lsn)
{
    uint32_t high, low;

    text = parse_lsn_half(text, &high);
    if (text == NULL || *text != '/')
        return false;
    text = parse_lsn_half(text + 1, &low);
    if (text == NULL || *text != '\0')
        return false;
    *ret_lsn = (lsn_t)high << 32 | low;
    return true;
}

const char *lsn_format(lsn_t lsn, char buffer[LSN_TEXT_MAX])
{
    snprintf(buffer, LSN_TEXT_MAX, "%" PRIX32 "/%" PRIX32, (uint32_t)(lsn >> 32), (uint32_t)lsn);
    return buffer;
}
