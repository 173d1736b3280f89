#include "sidecar/state/state_owner.h"

#include <dirent.h>
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "sidecar/guard_client/guard_client_identity.h"
#include "sidecar/postgres/datadir/paths.h"
#include "json/json.h"

/* How strongly a directory's content shows that pgvigil has managed it. */
enum evidence { EVIDENCE_NONE, EVIDENCE_PATRONI_OR_PGVIGIL, EVIDENCE_PGVIGIL };

const char *state_owner_data_dir(const struct config *config)
{
    return config->postgresql.data_dir != NULL ? config->postgresql.data_dir
                                               : config->managed.data_dir;
}

static json_t *read_json(const char *dir, const char *name)
{
    char path[LIMIT_PATH];
    auto_text struct text text = text_new(LIMIT_FILE);
    json_t *json = NULL;
    if (file_read(path_join(path, dir, name), &text, NULL) == ERR_OK)
        (void)json_parse(text_str(&text), text.len, name, &json, NULL);
    return json;
}

static bool same_path(const char *one, const char *other)
{
    char a[LIMIT_PATH] = "", b[LIMIT_PATH] = "";
    if (other == NULL)
        return false;
    guard_canonical_path(one, a);
    guard_canonical_path(other, b);
    return strcmp(a, b) == 0;
}

enum state_owner state_owner_read(const char *dir, const struct config *config)
{
    auto_json json_t *owner = read_json(dir, "owner.json");
    const char *data_dir = json_string_at(owner, "data_dir");
    if (data_dir == NULL)
        return STATE_OWNER_NONE;
    if (same_path(data_dir, state_owner_data_dir(config)))
        return STATE_OWNER_THIS;
    if (!text_equal(json_string_at(owner, "prefix"), config->prefix) ||
        !text_equal(json_string_at(owner, "name"), config->name))
        return STATE_OWNER_OTHER;
    return file_exists(data_dir) ? STATE_OWNER_COPIED : STATE_OWNER_MOVED;
}

enum err_code state_owner_write(const char *dir, const struct config *config, struct err *err)
{
    char path[LIMIT_PATH];
    auto_text struct text text = text_new(LIMIT_FILE);
    auto_json json_t *owner = json_pack("{s:s,s:s,s:s}", "data_dir", state_owner_data_dir(config),
                                        "prefix", config->prefix, "name", config->name);
    json_write(&text, owner);
    text_add(&text, "\n");
    return file_replace(path_join(path, dir, "owner.json"), text_str(&text), text.len, 0600, err);
}

static bool exists_with(const char *base, const char *suffix)
{
    char path[2 * LIMIT_PATH];
    (void)snprintf(path, sizeof(path), "%s%s", base, suffix);
    return file_exists(path);
}

static enum evidence ownership_evidence(const char *data_dir, const char *state_dir)
{
    char path[LIMIT_PATH];
    auto_text struct text conf = text_new(LIMIT_FILE);
    if (data_dir == NULL)
        return EVIDENCE_NONE;
    if (exists_with(data_dir, "/member/wal"))
        return exists_with(state_dir, "/mark.json") ? EVIDENCE_PGVIGIL : EVIDENCE_NONE;
    (void)file_read(path_join(path, data_dir, "postgresql.conf"), &conf, NULL);
    if (strstr(text_str(&conf), "pgvigil") != NULL || exists_with(data_dir, ".new/pgvigil"))
        return EVIDENCE_PGVIGIL;
    return exists_with(data_dir, "/" DATADIR_DYNAMIC) ? EVIDENCE_PATRONI_OR_PGVIGIL : EVIDENCE_NONE;
}

static bool sibling_has_stronger_evidence(const char *dir, enum evidence own)
{
    char parent[LIMIT_PATH], path[LIMIT_PATH];
    (void)snprintf(parent, sizeof(parent), "%.*s", (int)(strrchr(dir, '/') - dir) + 1, dir);
    DIR *siblings = opendir(parent);
    if (siblings == NULL)
        return false;
    bool found = false;
    for (const struct dirent *entry; !found && (entry = readdir(siblings)) != NULL;) {
        char *suffix = strrchr(path_join(path, parent, entry->d_name), '.');
        if (suffix != NULL && strcmp(suffix, ".new") == 0)
            *suffix = '\0';
        found = entry->d_name[0] != '.' && !exists_with(path, ".pgvigil") &&
                ownership_evidence(path, dir) > own;
    }
    closedir(siblings);
    return found;
}

/* True if state.json in `dir` lists this member, and so is not ours: it never lists its owner. */
static bool lists_as_peer(const char *dir, const struct config *config)
{
    auto_json json_t *state = read_json(dir, "state.json");
    return json_string_at(json_object_get(state, "members"), config->name) != NULL;
}

bool state_owner_is_other_instance(const char *dir, const struct config *config)
{
    char path[LIMIT_PATH];
    const char *const own_dirs[] = { config->postgresql.data_dir, config->postgresql.config_dir,
                                     config->managed.data_dir };
    enum evidence own = EVIDENCE_NONE;
    for (size_t i = 0; i < sizeof(own_dirs) / sizeof(own_dirs[0]); i++) {
        enum evidence evidence = ownership_evidence(own_dirs[i], dir);
        own = evidence > own ? evidence : own;
    }
    if (own == EVIDENCE_NONE && (guard_has_sidecar(path_join(path, dir, "guard.sock")) ||
                                 guard_has_sidecar(path_join(path, dir, "etcd-guard.sock"))))
        return true;
    return lists_as_peer(dir, config) || sibling_has_stronger_evidence(dir, own);
}
