#include "sidecar/postgres/declared/file.h"

#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/mem.h"
#include "settings/password.h"
#include "settings/yaml.h"

enum { FINGERPRINT_ROUNDS = 4096 }; /* as costly to guess as a SCRAM verifier */

struct declared_file *declared_file_new(const struct config *config, const char *marker,
                                        const json_t *stamps)
{
    const struct config_postgresql *pg = &config->postgresql;
    const char *const own[] = { "postgres", pg->superuser.username, pg->replication.username,
                                pg->rewind.username };
    struct declared_file *file = mem_struct(struct declared_file);
    file->path = mem_strdup(config->roles_file);
    file->bootstrap_marker = mem_strdup(marker);
    file->stamps = json_deep_copy(stamps);
    size_t n = 0;
    for (size_t i = 0; i < sizeof(own) / sizeof(own[0]); i++)
        if (own[i] != NULL)
            file->reserved[n++] = mem_strdup(own[i]);
    return file;
}

struct declared_file *declared_file_free(struct declared_file *file)
{
    if (file == NULL)
        return NULL;
    for (size_t i = 0; file->reserved[i] != NULL; i++)
        free(file->reserved[i]);
    declared_spec_free(file->spec);
    json_decref(file->stamps);
    free(file->path);
    free(file->bootstrap_marker);
    free(file);
    return NULL;
}

/* New reference; JSON null for a missing file. */
static json_t *stamp_of(const char *path)
{
    struct stat status;
    if (stat(path, &status) != 0)
        return json_null();
    return json_sprintf("%ju %jd %jd.%ld", (uintmax_t)status.st_ino, (intmax_t)status.st_size,
                        (intmax_t)status.st_ctim.tv_sec, status.st_ctim.tv_nsec);
}

/* Records the file's stamp. Call it before reading the file, so that a write in between is seen as
 * a change. False if the file is missing. */
static bool record_stamp(struct declared_file *file, const char *path)
{
    json_t *stamp = stamp_of(path);
    bool exists = !json_is_null(stamp);
    json_object_set_new_nocheck(file->stamps, path, stamp);
    return exists;
}

static bool is_unchanged(const struct declared_file *file)
{
    const char *path;
    const json_t *stamp;
    json_object_foreach (file->stamps, path, stamp) {
        auto_json json_t *now = stamp_of(path);
        if (!json_equal(now, stamp))
            return false;
    }
    return file->stamps != NULL;
}

static enum err_code read_password(struct declared_file *file, struct task *task, struct err *err)
{
    const char *path = task_text(task, "password_file");
    if (path != NULL)
        (void)record_stamp(file, path);
    enum err_code code = path != NULL
                             ? password_read_file(path, &task->password, err)
                             : password_clean(task_text(task, "password"), &task->password, err);
    if (code != ERR_OK)
        return code;
    unsigned char hash[TASK_FINGERPRINT_SIZE / 2];
    if (PKCS5_PBKDF2_HMAC(task->password, -1, (const unsigned char *)task->name,
                          (int)strlen(task->name), FINGERPRINT_ROUNDS, EVP_sha256(), sizeof(hash),
                          hash) != 1)
        return err_set(err, ERR_SYSTEM, "OpenSSL could not hash it");
    for (size_t i = 0; i < sizeof(hash); i++)
        (void)snprintf(task->fingerprint + 2 * i, 3, "%02x", hash[i]);
    return ERR_OK;
}

static enum err_code read_spec(struct declared_file *file, struct err *err)
{
    auto_text struct text text = text_new(LIMIT_FILE);
    auto_json json_t *tree = NULL;
    enum err_code code = file_read(file->path, &text, err);
    /* Try JSON first, because libyaml rejects JSON's surrogate pairs. JSON errors quote the input,
     * so they are discarded. */
    if (code == ERR_OK && json_parse(text_str(&text), text.len, file->path, &tree, NULL) != ERR_OK)
        code = yaml_parse_hand_edited(text_str(&text), text.len, file->path, &tree, NULL, err);
    if (code != ERR_OK)
        return code;
    code = declared_spec_new(tree, (const char *const *)file->reserved, &file->spec, err);
    return code == ERR_OK ? code : err_wrap(err, "%s", file->path);
}

void declared_file_load(struct declared_file *file)
{
    if (is_unchanged(file))
        return;
    json_decref(file->stamps);
    file->stamps = json_object();
    file->loaded = true;
    file->bootstrap = record_stamp(file, file->bootstrap_marker);
    (void)record_stamp(file, file->path);
    if (read_spec(file, &file->err) != ERR_OK)
        return;
    for (size_t i = 0; i < file->spec->n; i++) {
        struct task *task = &file->spec->tasks[i];
        struct err err;
        if (task->kind == TASK_PASSWORD && task->problem == NULL &&
            read_password(file, task, &err) != ERR_OK)
            task->problem = mem_strdup(err.text);
    }
}
