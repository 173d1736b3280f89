#include "sidecar/state/state_dir_fallback.h"

#include <openssl/sha.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "base/text.h"
#include "settings/data_dir.h"
#include "sidecar/guard_client/guard_client_identity.h"

enum { CANDIDATES = 3 };

bool state_dir_is_inside_data_dir(const char *dir, const char *data_dir)
{
    char inner[LIMIT_PATH] = "", outer[LIMIT_PATH] = "";
    guard_canonical_path(dir, inner);
    guard_canonical_path(data_dir, outer);
    return text_starts_with(inner, outer) &&
           (inner[strlen(outer)] == '/' || inner[strlen(outer)] == '\0');
}

/* Builds the path under /var/lib/pgvigil (index 0), the account's home (1) or $HOME (2). */
static bool format_candidate_dir(const char *data_dir, int index, char ret_dir[LIMIT_PATH])
{
    char buffer[4 * LIMIT_PATH];
    unsigned char hash[SHA256_DIGEST_LENGTH];
    struct passwd entry, *account = NULL;
    const char *base = "/var/lib/pgvigil";
    if (index == 1) {
        (void)getpwuid_r(geteuid(), &entry, buffer, sizeof(buffer), &account);
        base = account != NULL ? account->pw_dir : NULL;
    } else if (index == 2) {
        base = getenv("HOME");
    }
    if (base == NULL || base[0] != '/')
        return false;
    SHA256((const unsigned char *)data_dir, strlen(data_dir), hash);
    (void)snprintf(ret_dir, LIMIT_PATH, "%.512s%s/%.16s-%02x%02x%02x%02x", base,
                   index == 0 ? "" : "/.pgvigil", strrchr(data_dir, '/') + 1, hash[0], hash[1],
                   hash[2], hash[3]);
    return !state_dir_is_inside_data_dir(ret_dir, data_dir);
}

static bool find_candidate_dir(const char *data_dir, bool (*fits)(const char *),
                               char ret_dir[LIMIT_PATH])
{
    for (int i = 0; i < CANDIDATES; i++)
        if (format_candidate_dir(data_dir, i, ret_dir) && fits(ret_dir))
            return true;
    return false;
}

bool state_dir_fallback_exists(const char *data_dir)
{
    char dir[LIMIT_PATH];
    return find_candidate_dir(data_dir, file_exists, dir);
}

enum err_code state_dir_fallback(const char *data_dir, char ret_dir[LIMIT_PATH], struct err *err)
{
    if (find_candidate_dir(data_dir, file_exists, ret_dir))
        return ERR_OK;
    if (!find_candidate_dir(data_dir, path_has_writable_parent, ret_dir))
        return err_set(err, ERR_INVALID,
                       "cannot create a state directory beside %s, in /var/lib/pgvigil or in the "
                       "home directory; set pgvigil.state_dir to a writable, persistent "
                       "directory outside the data directory",
                       data_dir);
    log_warn("state: the parent of %s is not writable, so the state is kept in %s; it must be as "
             "persistent as the data, or set pgvigil.state_dir",
             data_dir, ret_dir);
    return ERR_OK;
}
