#include "base/utf8.h"

#include <stddef.h>

uint32_t utf8_next(const char **text)
{
    const unsigned char *at = (const unsigned char *)*text;
    size_t more = at[0] >= 0xf0 ? 3 : at[0] >= 0xe0 ? 2 : at[0] >= 0xc0 ? 1 : 0;
    uint32_t point = more == 0 ? at[0] : at[0] & (0x3fu >> more);

    for (size_t i = 1; i <= more; i++) {
        if ((at[i] & 0xc0) != 0x80) {
            point = at[0];
            more = 0;
            break;
        }
        point = point << 6 | (at[i] & 0x3f);
    }
    *text += more + 1;
    return point;
}
