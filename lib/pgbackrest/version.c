#include "pgbackrest/version.h"

#include <stdlib.h>
#include <string.h>

/* Release 2.59 names version 19, but has the WAL's magic number of a beta. */
enum { MAJOR = 19, NEEDED_SERIES = 2, NEEDED_RELEASE = 60, NUMBER_MAX = 16 };

bool pgbackrest_needs_check(int major)
{
    return major >= MAJOR;
}

enum err_code pgbackrest_check_version(const char *output, int major, struct err *err)
{
    static const char name[] = "pgBackRest ";
    const char *number = strstr(output, name);
    char *end;
    if (number == NULL || !pgbackrest_needs_check(major))
        return ERR_OK;
    number += strlen(name);
    long series = strtol(number, &end, 10);
    if (end == number || *end != '.' || series > NEEDED_SERIES ||
        (series == NEEDED_SERIES && strtol(end + 1, NULL, 10) >= NEEDED_RELEASE))
        return ERR_OK;
    size_t len = strspn(number, "0123456789.");
    return err_set(err, ERR_REFUSED, "PostgreSQL %d needs pgBackRest %d.%d or later, not %.*s",
                   major, NEEDED_SERIES, NEEDED_RELEASE, len < NUMBER_MAX ? (int)len : NUMBER_MAX,
                   number);
}
