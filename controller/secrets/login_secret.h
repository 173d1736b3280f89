#pragma once
/* The content of a Secret with which an application logs in: host, port, user, password, dbname,
 * ca.crt, and uri, libpq-uri and jdbc-uri, which also exist with the prefixes read- and pooler-. */
#include "controller/core/view.h"
#include "controller/status/warnings.h"
#include "json/json.h"

#define LOGIN_READS_HOST "%s-reads.%s.svc" /* the release and its namespace */

/* What the controller has learned so far. A new key is not written until what it needs is known,
 * because an application reads it only once, at its start. */
struct login_facts {
    bool address_known;
    char address[LIMIT_ADDRESS]; /* of the Service <release>-primary; "": it has none */
    int64_t timeout_ms;          /* see core/client_timeout.h; 0: unknown */
    enum login_reads {
        LOGIN_READS_UNKNOWN,
        LOGIN_READS_SERVICE,   /* <release>-reads */
        LOGIN_READS_TWO_HOSTS, /* <release>-replicas, and then <release>-primary */
    } reads;
    bool binds_channel; /* see core/channel_binding.h; known with timeout_ms */
};

struct login_defaults {
    const char *release, *ns;
    int port;
    const char *user, *dbname;
    const char *password; /* replaces the Secret's; NULL: keep it, or generate one */
    const char *ca;       /* replaces the Secret's; NULL: keep what is there */
    bool pooler;          /* adds pooler-host and its URIs */
    struct login_facts facts;
    int pooler_hold_s; /* how long the pooler may hold a client */
};

/* Generates a password of 32 random letters and digits. Returns a new reference. */
json_t *login_secret_generate_password(void);
/* Returns true for a login Secret of this release, or for a part of one that was prepared or
 * restored for the controller to complete. A password alone could be anybody's. */
bool login_secret_is_recognized(const json_t *data, const char *release, const char *user);
/* The keys to write, given those in `data` (NULL: no Secret); new reference, possibly empty.
 * Existing values stay, except that the password in the URIs follows the key `password`,
 * ca.crt follows the servers', and the libpq URIs follow the other keys and the facts. */
json_t *login_secret_updates(const json_t *data, const struct login_defaults *defaults);
/* Warns if `updates` change the Service's address, which running applications still have. */
void login_secret_report_move(struct warnings *warnings, const char *name, const json_t *data,
                              const json_t *updates);
