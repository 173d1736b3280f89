#include "sidecar/postgres/context.h"

#include "base/text.h"

void postgres_notify_changed(struct postgres *postgres)
{
    source_trigger(postgres->stale);
}

void postgres_probe_now(struct postgres *postgres)
{
    probe_run_now(postgres->probe);
}

void postgres_set_activity(struct postgres *postgres, enum member_state activity)
{
    postgres->activity = activity;
    if (activity == MEMBER_STATE_UNKNOWN) {
        postgres->progress[0] = '\0';
        postgres->clone_percent = -1;
    }
    postgres_notify_changed(postgres);
}

void postgres_set_progress(struct postgres *postgres, const char *line, int percent)
{
    text_copy(postgres->progress, sizeof(postgres->progress), line);
    postgres->clone_percent = percent;
}

void postgres_set_last_error(struct postgres *postgres, const char *text)
{
    text_copy(postgres->last_error, sizeof(postgres->last_error), text);
}

int postgres_version(const struct postgres *postgres)
{
    int running = probe_state(postgres->probe)->facts.server_version;
    if (postgres->state == PG_DOWN && postgres->binary_version != 0)
        return postgres
            ->binary_version; /* the server that ran last may have been another version */
    return running != 0 ? running : postgres->binary_version;
}

struct session *maintenance_session_to(struct postgres *postgres, const char *database,
                                       bool replication, const char *settings)
{
    const struct session_options options = {
        .host = postgres->paths.local_host,
        .port = &postgres->paths.port,
        .config = &postgres->parts.config,
        .database = database,
        .application_name = "pgvigil_sweep",
        .settings = settings,
        .replication = replication,
    };
    return session_new(postgres->parts.loop, &options, NULL, NULL);
}

struct session *maintenance_session(struct postgres *postgres, const char *settings)
{
    return maintenance_session_to(postgres, NULL, false, settings);
}

void postgres_conninfo(const struct postgres *postgres, const char *peer,
                       const struct conf_target *target, struct text *ret_conninfo)
{
    struct conf_target adapted = *target;
    struct config_login login;
    if (postgres->parts.settings->standby.active)
        conf_use_remote(&postgres->parts.config->postgresql, peer, &adapted, &login);
    conf_conninfo(&postgres->paths, &adapted, ret_conninfo);
}
