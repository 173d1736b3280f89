#include "sidecar/postgres/version.h"

#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int version_parse(const char *text)
{
    static const char before[] = "(PostgreSQL) ";
    const char *at = strstr(text, before);
    char *end;
    if (at == NULL)
        return 0;
    long major = strtol(at + strlen(before), &end, 10);
    if (major < 10 || major > 99)
        return 0;
    long minor = *end == '.' ? strtol(end + 1, NULL, 10) : 0;
    return (int)(major * 10000 + (minor > 0 && minor < 10000 ? minor : 0));
}

bool version_has_sync_startup_fix(int version)
{
    static const int fixed[] = { 130021, 140018, 150013, 160009, 170005 };
    for (size_t i = 0; i < sizeof(fixed) / sizeof(fixed[0]); i++)
        if (version / 10000 == fixed[i] / 10000)
            return version >= fixed[i];
    return version >= 180000;
}

/* Minor releases before 2025 could truncate a relation before they had flushed that record. */
bool version_has_known_leftovers(int version)
{
    return version >= 150000 && version < 190000 && version_has_sync_startup_fix(version);
}

bool version_decodes_at_replica_level(int version)
{
    return version >= 190000;
}

bool version_retries_slot_sync(int version)
{
    return version >= 190000;
}

bool version_promotes_with_barrier(int version)
{
    return version >= 190000;
}

static bool parse_line(const char *line, size_t len, struct installation *ret)
{
    char banner[128];
    const char *end = line + len;
    const char *dir = memchr(line, '\t', len);
    const char *rest = dir != NULL ? memchr(dir + 1, '\t', (size_t)(end - dir - 1)) : NULL;
    if (rest == NULL || dir[1] != '/' || (size_t)(rest - dir) > sizeof(ret->bin_dir))
        return false;
    (void)snprintf(ret->bin_dir, sizeof(ret->bin_dir), "%.*s", (int)(rest - dir - 1), dir + 1);
    (void)snprintf(banner, sizeof(banner), "%.*s", (int)(end - rest), rest);
    ret->version = version_parse(banner);
    return true;
}

/* Ranks an installation; higher is better. Those in PATH rank equally, so the first one wins. */
static int installation_rank(const struct installation *found, bool in_path, int major)
{
    enum { IN_PATH = 1000000, WANTED = 2 * IN_PATH }; /* above every version number */
    bool wanted = major != 0 && version_major(found->version) == major;
    return (wanted ? WANTED : 0) + (in_path ? IN_PATH : found->version);
}

bool version_choose(const char *listing, int major, struct installation *ret)
{
    int best = -1;
    for (const char *line = listing; *line != '\0';) {
        struct installation found;
        size_t len = strcspn(line, "\n");
        bool in_path = strncmp(line, "path\t", 5) == 0;
        if (parse_line(line, len, &found) && installation_rank(&found, in_path, major) > best) {
            best = installation_rank(&found, in_path, major);
            *ret = found;
        }
        line += len + (line[len] == '\n');
    }
    return best >= 0;
}
