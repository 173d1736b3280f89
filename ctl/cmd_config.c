/* show-config and edit-config: the dynamic settings as YAML, changed by compare and swap. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/mem.h"
#include "cluster/keys.h"
#include "cluster/rest.h"
#include "ctl/ctl.h"
#include "etcd/kv.h"
#include "settings/parameters.h"
#include "settings/repair.h"
#include "settings/yaml.h"

enum { WRITE_TIMEOUT_MS = 10000 };

static int fail_config_denied(void)
{
    return ctl_fail(
        "GET /config was refused; use -c FILE with the credentials in ctl.authentication");
}

static bool is_config_unreadable(const struct ctl_cluster *cluster)
{
    return cluster->config_revision != 0 && !json_is_object(cluster->config);
}

static int fail_config_unreadable(void)
{
    return ctl_fail("the config key is not a JSON object; run \"pgvigilctl edit-config --replace "
                    "FILE\". Each member has its last valid settings in patroni.dynamic.json in "
                    "the data directory");
}

int ctl_cmd_show_config(struct ctl *ctl)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    if (!ctl_cluster_load_or_report(ctl, &cluster))
        return CTL_FAILED;
    if (cluster.config_denied)
        return fail_config_denied();
    if (is_config_unreadable(&cluster))
        return fail_config_unreadable();
    if (cluster.config == NULL)
        return ctl_fail("the cluster has no dynamic configuration yet");
    auto_text struct text text = text_new(LIMIT_HTTP_BODY);
    if (ctl->args.format == CTL_JSON)
        json_write_python(&text, cluster.config);
    else
        yaml_write(&text, cluster.config);
    puts(text_str(&text));
    return CTL_OK;
}

/* ---- the editor ------------------------------------------------------------------------------ */

static bool read_stream(FILE *file, struct text *to)
{
    char buffer[4096];
    size_t n;
    while ((n = fread(buffer, 1, sizeof(buffer), file)) > 0)
        text_add_bytes(to, buffer, n);
    return ferror(file) == 0 && !to->overflow;
}

/* Appends the content of the file, or of standard input if `path` is "-". */
static enum err_code read_file(const char *path, struct text *to, struct err *err)
{
    bool standard = strcmp(path, "-") == 0;
    FILE *file = standard ? stdin : fopen(path, "re");
    if (file == NULL)
        return err_errno(err, errno, "%s", path);
    bool good = read_stream(file, to);
    if (!standard)
        fclose(file);
    return good ? ERR_OK : err_set(err, ERR_LIMIT, "%s: cannot be read, or is too long", path);
}

static const char *pick_editor(void)
{
    static const char *const usual[] = { "/usr/bin/editor", "/usr/bin/vi", "/bin/vi" };
    const char *editor = getenv("EDITOR");
    if (editor != NULL && editor[0] != '\0')
        return editor;
    for (size_t i = 0; i < sizeof(usual) / sizeof(usual[0]); i++)
        if (access(usual[i], X_OK) == 0)
            return usual[i];
    return NULL;
}

/* Runs the user's editor on the terminal. EDITOR may contain arguments. */
static enum err_code run_editor(const char *path, struct err *err)
{
    const char *editor = pick_editor();
    if (editor == NULL)
        return err_set(err, ERR_NOT_FOUND, "no editor: set EDITOR, or use -s KEY=VALUE");
    auto_free char *words = mem_strdup(editor);
    const char *argv[LIMIT_ARGV];
    size_t n = 0;
    char *save = NULL;
    for (char *word = strtok_r(words, " ", &save); word != NULL && n < LIMIT_ARGV - 2;
         word = strtok_r(NULL, " ", &save))
        argv[n++] = word;
    argv[n++] = path;
    argv[n] = NULL;
    pid_t pid = fork();
    if (pid == 0) {
        execvp(argv[0], (char *const *)(uintptr_t)argv);
        _exit(127);
    }
    int status = 0;
    if (pid < 0 || waitpid(pid, &status, 0) != pid)
        return err_errno(err, errno, "editor %s", editor);
    if (!WIFEXITED(status) || WEXITSTATUS(status) != 0)
        return err_set(err, ERR_SYSTEM, "editor %s failed", editor);
    return ERR_OK;
}

static enum err_code edit_text(struct text *text, struct err *err)
{
    char path[] = "/tmp/pgvigilctl-config-XXXXXX.yaml";
    auto_close int fd = mkstemps(path, 5);
    if (fd < 0)
        return err_errno(err, errno, "%s", path);
    enum err_code code = ERR_OK;
    if (write(fd, text_str(text), text->len) != (ssize_t)text->len)
        code = err_errno(err, errno, "%s", path);
    if (code == ERR_OK)
        code = run_editor(path, err);
    if (code == ERR_OK) {
        text_clear(text);
        code = read_file(path, text, err);
    }
    unlink(path);
    return code;
}

/* ---- building the new settings --------------------------------------------------------------- */

static enum err_code read_settings_file(const char *path, bool whole, json_t **ret_tree,
                                        struct err *err)
{
    auto_text struct text text = text_new(LIMIT_FILE);
    enum err_code code = read_file(path, &text, err);
    if (code != ERR_OK)
        return code;
    return whole ? ctl_parse_full_settings(path, &text, ret_tree, err)
                 : ctl_parse_yaml(path, &text, ret_tree, err);
}

/* Merges as PATCH /config does: null deletes a key, and objects are merged recursively. */
static void apply_merge_patch(json_t *tree, const json_t *changes)
{
    const char *key;
    json_t *value;
    json_object_foreach ((json_t *)(uintptr_t)changes, key, value) {
        json_t *old = json_object_get(tree, key);
        if (json_is_null(value))
            json_object_del(tree, key);
        else if (json_is_object(old) && json_is_object(value))
            apply_merge_patch(old, value);
        else
            json_object_set(tree, key, value);
    }
}

static enum err_code apply_options(const struct ctl_args *args, json_t **tree, struct err *err)
{
    enum err_code code = ERR_OK;
    if (args->replace != NULL) {
        json_t *other = NULL;
        code = read_settings_file(args->replace, true, &other, err);
        if (code != ERR_OK)
            return code;
        json_decref(*tree);
        *tree = other;
    }
    if (args->apply != NULL) {
        auto_json json_t *changes = NULL;
        code = read_settings_file(args->apply, false, &changes, err);
        if (code != ERR_OK)
            return code;
        apply_merge_patch(*tree, changes);
    }
    for (size_t i = 0; i < args->n_set && code == ERR_OK; i++)
        code = ctl_apply_assignment(*tree, args->set[i].key,
                                    args->set[i].parameter ? "postgresql.parameters." : "", err);
    return code;
}

/* Builds the new settings from the options, or else with the editor. Sets a new reference. */
static enum err_code build_new_settings(const struct ctl_args *args, const json_t *before,
                                        json_t **ret_after, struct err *err)
{
    json_t *tree = json_deep_copy(before);
    enum err_code code;
    if (args->replace != NULL || args->apply != NULL || args->n_set > 0) {
        code = apply_options(args, &tree, err);
    } else {
        auto_text struct text text = text_new(LIMIT_FILE);
        yaml_write(&text, tree);
        json_decref(tree);
        tree = NULL;
        code = edit_text(&text, err);
        if (code == ERR_OK)
            code = ctl_parse_full_settings("config", &text, &tree, err);
    }
    if (code == ERR_OK && !json_is_object(tree))
        code = err_set(err, ERR_INVALID, "settings must be a mapping");
    if (code == ERR_OK)
        *ret_after = tree;
    else
        json_decref(tree);
    return code;
}

/* ---- writing the settings -------------------------------------------------------------------- */

static enum err_code write_config_to_etcd(struct ctl *ctl, const struct ctl_cluster *cluster,
                                          const json_t *after, struct err *err)
{
    auto_text struct text key = text_newf(LIMIT_PATH, "%s" KEY_CONFIG, ctl->prefix);
    auto_text struct text value = json_to_text(after, LIMIT_HTTP_BODY);
    struct etcd_txn *txn = etcd_txn_new();
    etcd_txn_compare(txn, text_str(&key), ETCD_MOD_REVISION, ETCD_EQUAL, cluster->config_revision);
    struct etcd_put put = { .key = text_str(&key),
                            .value = text_str(&value),
                            .value_len = value.len };
    etcd_txn_put(txn, ETCD_THEN, &put);
    bool succeeded;
    if (ctl_etcd_txn(ctl, txn, WRITE_TIMEOUT_MS, &succeeded, err) != ERR_OK)
        return err_wrap(err, "cannot write config");
    if (!succeeded)
        return err_set(err, ERR_CONFLICT, "Config modification aborted due to concurrent changes");
    return ERR_OK;
}

/* Sends a merge patch, which preserves concurrent changes to other keys. */
static enum err_code patch_config_via_rest(struct ctl *ctl, const struct ctl_cluster *cluster,
                                           const json_t *after, struct err *err)
{
    auto_json json_t *patch = ctl_merge_patch(cluster->config, after);
    auto_answer struct ctl_answer answer =
        ctl_rest_request(ctl, "PATCH", ctl->args.rest, REST_CONFIG, patch, WRITE_TIMEOUT_MS);
    if (answer.code != ERR_OK)
        return err_set(err, answer.code, "%s: %s", answer.url, answer.error);
    if (answer.status != 200)
        return err_set(err, ERR_REFUSED, "status %d: %s", answer.status, answer.body);
    return ERR_OK;
}

/* Rejects new invalid entries, and warns about entries that the members would ignore. */
static enum err_code validate_change(const struct ctl *ctl, const json_t *before,
                                     const json_t *after, struct err *err)
{
    static const struct config none;
    struct settings *settings = NULL;
    struct settings_repair repair;
    auto_text struct text warnings = text_new(LIMIT_FILE), repeated = text_new(LIMIT_LOG_LINE);
    const struct config *config = ctl->config != NULL ? ctl->config : &none;
    enum err_code code = settings_check_change(before, after, config, &warnings, err);
    if (code != ERR_OK)
        return code;
    settings_repair(after, NULL, &repair);
    if (settings_new(repair.usable, config, &settings, &repeated, err) == ERR_OK) {
        struct parameters parameters;
        const struct parameter_node node = { .primary = true };
        parameters_build(settings, config, &node, &parameters, &warnings);
        parameters_done(&parameters);
    }
    settings_free(settings);
    settings_repair_done(&repair);
    fputs(text_str(&warnings), stderr);
    return ERR_OK;
}

static int confirm_and_write_config(struct ctl *ctl, const struct ctl_cluster *cluster,
                                    const json_t *after)
{
    struct err err;
    if (json_equal(cluster->config, after)) {
        puts("Not changed");
        return CTL_OK;
    }
    if (validate_change(ctl, cluster->config, after, &err) != ERR_OK)
        return ctl_fail("%s", err.text);
    if (!ctl->args.quiet) {
        auto_text struct text before_text = text_new(LIMIT_HTTP_BODY);
        auto_text struct text after_text = text_new(LIMIT_HTTP_BODY);
        auto_text struct text diff = text_new(LIMIT_HTTP_BODY);
        yaml_write(&before_text, cluster->config);
        yaml_write(&after_text, after);
        ctl_diff(&diff, text_str(&before_text), text_str(&after_text));
        puts(text_str(&diff));
    }
    if (!ctl_confirm(ctl, "Apply these changes?"))
        return CTL_OK;
    enum err_code code = ctl->etcd != NULL ? write_config_to_etcd(ctl, cluster, after, &err)
                                           : patch_config_via_rest(ctl, cluster, after, &err);
    if (code != ERR_OK)
        return ctl_fail("%s", err.text);
    puts("Configuration changed");
    return CTL_OK;
}

int ctl_cmd_edit_config(struct ctl *ctl)
{
    struct err err;
    auto_cluster struct ctl_cluster cluster = { 0 };
    if (!ctl_cluster_load_or_report(ctl, &cluster))
        return CTL_FAILED;
    if (is_config_unreadable(&cluster) && ctl->args.replace == NULL)
        return fail_config_unreadable();
    if (is_config_unreadable(&cluster)) {
        json_decref(cluster.config);
        cluster.config = json_null();
    }
    if (cluster.config == NULL && cluster.config_denied)
        return fail_config_denied();
    if (cluster.config == NULL)
        return ctl_fail("The config key does not exist in the cluster %s", ctl->scope);
    auto_json json_t *after = NULL;
    if (build_new_settings(&ctl->args, cluster.config, &after, &err) != ERR_OK)
        return ctl_fail("%s", err.text);
    return confirm_and_write_config(ctl, &cluster, after);
}
