/* The name and type of each Secret, and the SecretInvalid Event. */
#include "base/clean.h"
#include "base/log.h"
#include "controller/secrets_internal.h"

static const struct {
    const char *suffix;
    const char *type;
} kinds[KIND_MAX] = {
    [KIND_EXISTING] = { "", "Opaque" },
    [KIND_CREDENTIALS] = { "credentials", "Opaque" },
    [KIND_APP] = { "app", "Opaque" },
    [KIND_CA] = { "ca", "kubernetes.io/tls" },
    [KIND_SERVER] = { "server", "kubernetes.io/tls" },
    [KIND_CLIENT] = { "client", "kubernetes.io/tls" },
    [KIND_POOLER] = { "pooler", "Opaque" },
    [KIND_POOLER_TLS] = { "pooler-tls", "kubernetes.io/tls" },
};

const char *secrets_type_of(enum kind kind)
{
    return kinds[kind].type;
}

const char *secrets_suffix_of(enum kind kind)
{
    return kinds[kind].suffix;
}

void secrets_name_of(const struct secrets *secrets, enum kind kind, struct text *to)
{
    if (kind == KIND_EXISTING)
        text_add(to, secrets->spec.options->existing_secret);
    else
        text_addf(to, "%s-%s", secrets->spec.options->release, kinds[kind].suffix);
}

void secrets_report_invalid(struct secrets *secrets, enum kind kind, const char *problem)
{
    auto_text struct text line = text_new(LIMIT_LOG_LINE);
    text_add(&line, kind == KIND_EXISTING ? "existingSecret " : "Secret ");
    secrets_name_of(secrets, kind, &line);
    text_addf(&line, ": %s", problem);
    log_with(LOG_LEVEL_WARN, (struct log_fields){ .event = "SecretInvalid" }, "secrets: %s",
             text_str(&line));
    secrets->spec.write_event(secrets->spec.arg, "SecretInvalid", true, text_str(&line));
}
