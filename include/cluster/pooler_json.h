#pragma once
/* The body of GET /pgvigil/pooler, and the credential that goes with the request. */
#include <stddef.h>

#include "base/err.h"
#include "cluster/pooler.h"
#include "json/json.h"

struct pooler_member {
    char name[LIMIT_NAME];
    char api_url[LIMIT_URL];
    char address[LIMIT_NAME]; /* its replication address as the primary sees it; "" if not known */
};

struct pooler_answer {
    char tag[LIMIT_NAME]; /* like an ETag: a poll that sends it waits until the answer changes */
    char scope[LIMIT_URL];
    char name[LIMIT_NAME];
    char api_url[LIMIT_URL];
    char conn_url[LIMIT_URL];
    char database[LIMIT_NAME]; /* the database that contains POOLER_LOOKUP */
    bool login_ready;          /* this primary has set up POOLER_ROLE */
    bool verified_tls;         /* the members verify PostgreSQL's certificate */
    bool takes_https;          /* the member serves HTTPS, whatever its api_url says */
    int major;                 /* of PostgreSQL; 0: not known */
    bool require_client_tls;   /* that setting is in effect */
    bool track_parameters;     /* the setting pooler_track_parameters */
    struct pooler_report report;
    size_t n_members; /* the other data members */
    struct pooler_member members[LIMIT_MEMBERS];
};

json_t *pooler_answer_to_json(const struct pooler_answer *answer); /* new reference */
/* Parses the body of GET /pgvigil/pooler. Errors: ERR_PROTOCOL, ERR_LIMIT. */
enum err_code pooler_answer_from_json(const json_t *json, struct pooler_answer *ret_answer,
                                      struct err *err);

/* The Authorization header's value. It is derived from the password of POOLER_ROLE, so that a REST
 * API without TLS does not disclose a database password. */
enum { POOLER_AUTHORIZATION_MAX = sizeof("Bearer ") + 64 };
void pooler_authorization_header(const char *password, char ret_value[POOLER_AUTHORIZATION_MAX]);
