#include "upgrade/rehearsal.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/file.h"
#include "cluster/tested.h"
#include "cluster/upgrade.h"
#include "program/progress.h"
#include "upgrade/hook.h"
#include "upgrade/servers.h"
#include "upgrade/tool.h"
#include "upgrade/twin.h"
#include "json/json.h"

enum { OLDEST_MAJOR = 15, ADVISED_TIMEOUT_S = 7 };
/* What the twin does not show: the poolers' drain, the last WAL file's archiving and the commit. */
enum { COORDINATION_MS = 500 };
enum {
    UNDO_S = 3
}; /* the part of the hold that the sidecar keeps for a return to the old version */
enum { HOOK_ATTEMPTS = 4, HOOK_RETRY_MS = 2000 };

struct rehearsal {
    const struct upgrade_options *options;
    const char *private_dir;
    char old_bin[LIMIT_PATH], new_bin[LIMIT_PATH];
    int to;
    struct survey survey;
    struct findings findings;
    struct inventory inventory;
    struct hook hook;
    double pause_s; /* 0: the twin was not upgraded */
};

/* libpq has no variable for sslpassword, and a command line is public. */
static enum err_code offer_key_password(const char *private_dir, struct err *err)
{
    char path[LIMIT_PATH];
    const char *password = getenv("PGVIGIL_SUPERUSER_SSLPASSWORD");
    if (password == NULL || password[0] == '\0')
        return ERR_OK;
    if (strchr(password, '\n') != NULL || strchr(" \t\r", password[strlen(password) - 1]) != NULL)
        return err_set(err, ERR_INVALID,
                       "the rehearsal cannot use an sslpassword with a line break or a trailing "
                       "space; give the client key another one");
    auto_text struct text service = text_newf(LIMIT_FILE, "[primary]\nsslpassword=%s\n", password);
    (void)setenv("PGSERVICEFILE", path_join(path, private_dir, "service"), 1);
    (void)setenv("PGSERVICE", "primary", 1);
    return file_replace_in_directory(private_dir, "service", &service, err);
}

static enum err_code connect_to_primary(struct rehearsal *rehearsal, struct err *err)
{
    const struct upgrade_options *options = rehearsal->options;
    (void)setenv("PGUSER", options->user, 1);
    (void)setenv("PGDATABASE", "postgres", 0);
    (void)setenv("PGCONNECT_TIMEOUT", "10", 0);
    (void)setenv("PGAPPNAME", "pgvigil-upgrade", 1);
    (void)unsetenv("PGCLIENTENCODING");
    enum err_code code = rehearsal->to != 0
                             ? ERR_OK
                             : postgres_bin_read_major(options->new_bin, &rehearsal->to, err);
    if (code == ERR_OK)
        code = postgres_bin_find(rehearsal->to, options->new_bin, rehearsal->new_bin, err);
    if (code == ERR_OK)
        code = offer_key_password(rehearsal->private_dir, err);
    return code == ERR_OK ? survey_server(&rehearsal->survey, rehearsal->new_bin, err) : code;
}

static void predict_pause(struct rehearsal *rehearsal, int64_t measured_ms)
{
    int hold_s = rehearsal->options->hold_s;
    if (rehearsal->survey.slow_consumer)
        measured_ms += UPGRADE_CONSUMERS_MS;
    rehearsal->pause_s = (double)(measured_ms + COORDINATION_MS) / 1000;
    progress_print("Predicted pause: %.1f s", rehearsal->pause_s);
    if (rehearsal->pause_s > (double)ADVISED_TIMEOUT_S)
        progress_print(
            "Clients with shorter timeouts fail meanwhile, even behind a pooler. That includes "
            "the %d s that are advised for switchovers, so raise them first.",
            ADVISED_TIMEOUT_S);
    if (hold_s > 0 && rehearsal->pause_s > hold_s - UNDO_S)
        findings_note(
            &rehearsal->findings, "pause",
            "The pooler holds clients for only %d s, which is not enough, so transactions may fail.",
            hold_s);
}

static enum err_code upgrade_twin(struct rehearsal *rehearsal, struct twin *twin, const char *dump,
                                  struct err *err)
{
    if (twin_create(twin, dump, err) != ERR_OK)
        return err->code != ERR_REFUSED
                   ? err->code
                   : err_wrap(
                         err,
                         "could not copy the schema, which needs the primary's extensions and locales here, and space in %s",
                         rehearsal->options->scratch);
    if (twin_examine_new_version(twin, err) != ERR_OK)
        return err_wrap(err, "could not examine PostgreSQL %d", rehearsal->to);
    progress_print("Upgrading the copy");
    struct mono began = clock_mono();
    enum err_code code = steps_run(&twin->step, twin->private_dir, err);
    if (code == ERR_OK)
        predict_pause(rehearsal, mono_diff(clock_mono(), began) + twin->restart_ms);
    if (code != ERR_REFUSED)
        return code;
    findings_note(&rehearsal->findings, "obstacle",
                  "%s. Install, change or drop what it names. If that is part of PostgreSQL, use a "
                  "release of version %d that is at least as recent as %s.",
                  err->text, rehearsal->to, rehearsal->survey.version);
    return ERR_OK;
}

static enum err_code rehearse_in_scratch(struct rehearsal *rehearsal, struct err *err)
{
    char scratch[LIMIT_PATH], old_data[LIMIT_PATH], new_data[LIMIT_PATH], dump[LIMIT_PATH];
    path_join(scratch, rehearsal->options->scratch, "pgvigil-rehearsal.XXXXXX");
    if (mkdtemp(scratch) == NULL)
        return err_errno(err, errno, "could not create a directory in %s",
                         rehearsal->options->scratch);
    struct twin twin = {
        .step = { .old_data = path_join(old_data, scratch, "old"),
                  .new_data = path_join(new_data, scratch, "new"),
                  .old_bin = rehearsal->old_bin,
                  .new_bin = rehearsal->new_bin,
                  .user = rehearsal->options->user,
                  .to = rehearsal->to },
        .private_dir = rehearsal->private_dir,
        .survey = &rehearsal->survey,
        .inventory = &rehearsal->inventory,
        .findings = &rehearsal->findings,
    };
    progress_print("Copying the schema (databases: %ld, tables: %ld)", rehearsal->survey.databases,
                   rehearsal->survey.tables);
    enum err_code code =
        survey_dump_schema(rehearsal->old_bin, path_join(dump, scratch, "schema.sql"), err);
    if (code == ERR_OK)
        code = upgrade_twin(rehearsal, &twin, dump, err);
    struct err cleanup;
    if (servers_stop(old_data, new_data, &cleanup) != ERR_OK ||
        dir_remove(scratch, &cleanup) != ERR_OK)
        progress_print("warning: %s was not removed: %s", scratch, cleanup.text);
    return code;
}

static enum err_code rehearse(struct rehearsal *rehearsal, struct err *err)
{
    struct survey *survey = &rehearsal->survey;
    if (survey->major == rehearsal->to) {
        progress_print("The cluster already runs PostgreSQL %s.", survey->version);
        findings_print(&rehearsal->findings);
        return ERR_OK;
    }
    if (survey->major > rehearsal->to || survey->major < OLDEST_MAJOR)
        return err_set(err, ERR_INVALID,
                       "PostgreSQL %d cannot be changed to %d in place; move to a new cluster with "
                       "pg_dump or logical replication",
                       survey->major, rehearsal->to);
    if (rehearsal->to > POSTGRES_NEWEST_TESTED)
        return err_set(
            err, ERR_INVALID,
            "this release of pgvigil supports PostgreSQL up to %d, not %d; upgrade pgvigil first",
            POSTGRES_NEWEST_TESTED, rehearsal->to);
    enum err_code code =
        postgres_bin_find(survey->major, rehearsal->options->old_bin, rehearsal->old_bin, err);
    if (code != ERR_OK)
        return code;
    progress_print("Rehearsing the upgrade from PostgreSQL %s to %d", survey->version,
                   rehearsal->to);
    code = survey_databases(survey, rehearsal->old_bin, rehearsal->to, &rehearsal->findings, err);
    const char *member_slots = rehearsal->hook.active
                                   ? json_string_at(rehearsal->hook.cluster, "member_slots")
                                   : rehearsal->options->member_slots;
    rehearsal->inventory = inventory_new(
        (struct inventory_scope){ INVENTORY_UPGRADE, survey->major, rehearsal->to, member_slots });
    if (code == ERR_OK)
        code = inventory_take_cluster(&rehearsal->inventory, rehearsal->old_bin, err);
    for (char *rest = rehearsal->inventory.warnings.data; rest != NULL && *rest != '\0';)
        findings_note(&rehearsal->findings, "afterwards", "%s", strsep(&rest, "\n"));
    if (code == ERR_OK)
        code = rehearse_in_scratch(rehearsal, err);
    if (rehearsal->pause_s > 0)
        progress_print(
            "All standbys stop serving until they are cloned. Until the first clone, there is one copy of the data and no automatic failover.");
    hook_add_obstacles(&rehearsal->hook, &rehearsal->findings);
    findings_print(&rehearsal->findings);
    return code;
}

static enum err_code rehearse_as_hook(struct rehearsal *rehearsal, struct err *err)
{
    if (!hook_prepare_password()) {
        progress_print("There is no database to upgrade yet.");
        return ERR_OK;
    }
    /* Also after the upgrade, when Helm may have lost a value of the command that began it. */
    hook_check_pgbackrest(&rehearsal->hook, rehearsal->to, &rehearsal->findings);
    enum err_code code = connect_to_primary(rehearsal, err);
    /* A NetworkPolicy can take a moment to admit a new pod. */
    for (int attempt = 1; code == ERR_REFUSED && attempt < HOOK_ATTEMPTS; attempt++) {
        (void)poll(NULL, 0, HOOK_RETRY_MS);
        survey_done(&rehearsal->survey);
        code = connect_to_primary(rehearsal, err);
    }
    if (code != ERR_REFUSED)
        return code == ERR_OK ? rehearse(rehearsal, err) : code;
    if (hook_allows_unrehearsed(&rehearsal->hook)) {
        progress_print("Nothing was rehearsed, and these values may repair the primary: %s",
                       err->text);
        findings_print(&rehearsal->findings);
        return ERR_OK;
    }
    findings_note(
        &rehearsal->findings, "obstacle",
        "The rehearsal %s. Repair the cluster, or allow that login in postgresql.hba. To go on without a "
        "rehearsal, set upgrade.check.enabled=false, or give helm rollback --no-hooks.",
        err->text);
    hook_add_obstacles(&rehearsal->hook, &rehearsal->findings);
    findings_print(&rehearsal->findings);
    return ERR_OK;
}

static enum err_code rehearse_directly(struct rehearsal *rehearsal, struct err *err)
{
    enum err_code code = connect_to_primary(rehearsal, err);
    return code == ERR_OK ? rehearse(rehearsal, err) : code;
}

static enum err_code write_result(const struct rehearsal *rehearsal, int fd, struct err *err)
{
    auto_json json_t *result =
        json_pack("{s:i, s:i, s:f, s:O, s:O}", "from", rehearsal->survey.major, "to", rehearsal->to,
                  "pause", rehearsal->pause_s, "obstacles", rehearsal->findings.obstacles,
                  "afterwards", rehearsal->findings.afterwards);
    if (json_dumpfd(result, fd, JSON_REAL_PRECISION(6)) != 0)
        return err_errno(err, errno, "could not write the result");
    return ERR_OK;
}

enum err_code rehearsal_run(const struct upgrade_options *options, const char *private_dir,
                            struct err *err)
{
    auto_close int result = options->json ? fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0) : -1;
    if (options->json && dup2(STDERR_FILENO, STDOUT_FILENO) < 0)
        return err_errno(err, errno, "could not redirect the report");
    struct rehearsal rehearsal = { options, private_dir, .to = options->to,
                                   .findings = findings_new(options), .hook = hook_read() };
    enum err_code code = rehearsal.hook.active ? rehearse_as_hook(&rehearsal, err)
                                               : rehearse_directly(&rehearsal, err);
    if (code == ERR_OK && options->json)
        code = write_result(&rehearsal, result, err);
    size_t obstacles = json_array_size(rehearsal.findings.obstacles);
    if (code == ERR_OK && obstacles > 0)
        code = err_set(err, ERR_REFUSED, "the rehearsal found %zu obstacle%s; nothing was changed",
                       obstacles, obstacles > 1 ? "s" : "");
    if (code != ERR_OK && rehearsal.hook.active)
        progress_print(
            "To apply other values first, keep the old image and clear upgrade.from and upgrade.check.image.");
    hook_done(&rehearsal.hook);
    findings_done(&rehearsal.findings);
    inventory_done(&rehearsal.inventory);
    survey_done(&rehearsal.survey);
    return code;
}
