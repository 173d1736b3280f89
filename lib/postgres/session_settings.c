#include "postgres/session_settings.h"

static const char commit_level[] = "synchronous_commit=local";

static const struct {
    const char *setting;
    enum session_level level;
    int since;
} settings[] = {
    /* These cancel a statement or close the session. */
    { "statement_timeout=0", SESSION_STREAMING, 0 },
    { "idle_session_timeout=0", SESSION_STREAMING, 0 },
    { "idle_in_transaction_session_timeout=0", SESSION_SCRIPT, 0 },
    { "lock_timeout=0", SESSION_SCRIPT, 0 },
    { "transaction_timeout=0", SESSION_SCRIPT, 170000 },
    { "exit_on_error=off", SESSION_SCRIPT, 0 },
    { "tcp_user_timeout=0", SESSION_TOOL, 0 },
    { "temp_file_limit=-1", SESSION_LOGIN_TEST, 0 },

    /* These refuse or block a statement. */
    { "default_transaction_isolation=read\\ committed", SESSION_SCRIPT, 0 },
    { "default_transaction_read_only=off", SESSION_SCRIPT, 0 },
    { "default_transaction_deferrable=off", SESSION_SCRIPT, 0 },
    { commit_level, SESSION_SCRIPT, 0 },
    { "role=none", SESSION_TOOL, 0 },

    /* These run a user's code. */
    { "search_path=pg_catalog", SESSION_TOOL, 0 },
    { "local_preload_libraries=", SESSION_TOOL, 0 },
    { "session_preload_libraries=", SESSION_SUPERUSER, 0 },
    { "event_triggers=off", SESSION_LOGIN_TEST, 170000 },

    /* These change how SQL is parsed or output is formatted. SQL_ASCII leaves file names
     * unconverted. */
    { "client_encoding=SQL_ASCII", SESSION_TOOL, 0 },
    { "standard_conforming_strings=on", SESSION_TOOL, 0 },
    { "array_nulls=on", SESSION_TOOL, 0 },
    { "transform_null_equals=off", SESSION_TOOL, 0 },
    { "quote_all_identifiers=off", SESSION_TOOL, 0 },
    { "DateStyle=ISO,MDY", SESSION_TOOL, 0 },
    { "IntervalStyle=postgres", SESSION_TOOL, 0 },
    { "extra_float_digits=1", SESSION_TOOL, 0 },
    { "bytea_output=hex", SESSION_TOOL, 0 },
    { "client_min_messages=error", SESSION_TOOL, 0 },
    { "lc_messages=C", SESSION_LOGIN_TEST, 0 },

    /* These can make a catalog query slow. */
    { "jit=off", SESSION_TOOL, 0 },
    { "max_parallel_workers_per_gather=0", SESSION_TOOL, 0 },
    { "work_mem=4MB", SESSION_TOOL, 0 },

    /* These would log every probe, and password verifiers. */
    { "debug_print_parse=off", SESSION_LOGIN_TEST, 0 },
    { "debug_print_rewritten=off", SESSION_LOGIN_TEST, 0 },
    { "debug_print_plan=off", SESSION_LOGIN_TEST, 0 },
    { "log_statement=none", SESSION_LOGIN_TEST, 0 },
    { "log_duration=off", SESSION_LOGIN_TEST, 0 },
    { "log_min_duration_statement=-1", SESSION_LOGIN_TEST, 0 },
    { "log_min_duration_sample=-1", SESSION_LOGIN_TEST, 0 },
    { "log_transaction_sample_rate=0", SESSION_LOGIN_TEST, 0 },
    { "log_min_error_statement=panic", SESSION_LOGIN_TEST, 0 },
    { "log_replication_commands=off", SESSION_LOGIN_TEST, 0 },
    { "log_statement_stats=off", SESSION_LOGIN_TEST, 0 },
    { "log_parser_stats=off", SESSION_LOGIN_TEST, 0 },
    { "log_planner_stats=off", SESSION_LOGIN_TEST, 0 },
    { "log_executor_stats=off", SESSION_LOGIN_TEST, 0 },

    /* So would these extensions. A server without them accepts the parameters too. */
    { "auto_explain.log_min_duration=-1", SESSION_LOGIN_TEST, 0 },
    { "pg_qualstats.enabled=off", SESSION_LOGIN_TEST, 0 },
    { "pg_stat_statements.track=none", SESSION_LOGIN_TEST, 0 },
};

enum { N_SETTINGS = sizeof(settings) / sizeof(settings[0]) };

static void add_settings(enum session_level level, int version, const char *except,
                         struct text *options)
{
    const char *separator = "";
    for (size_t i = 0; i < N_SETTINGS; i++) {
        if (settings[i].level > level || settings[i].since > version ||
            settings[i].setting == except)
            continue;
        text_addf(options, "%s-c %s", separator, settings[i].setting);
        separator = " ";
    }
}

void session_settings(enum session_level level, int version, struct text *options)
{
    add_settings(level, version, NULL, options);
}

void session_settings_of_observer(enum session_level level, int version, struct text *options)
{
    add_settings(level, version, commit_level, options);
}

bool session_settings_differ(int assumed, int version)
{
    for (size_t i = 0; i < N_SETTINGS; i++)
        if ((settings[i].since > assumed) != (settings[i].since > version))
            return true;
    return false;
}
