#pragma once
/* Sums up the clients that are connected to PgBouncer without TLS, for doctor. */
#include "cluster/pooler.h"

struct plaintext_clients {
    int64_t n;
    char user[LIMIT_NAME], address[LIMIT_NAME]; /* of the first */
};

/* Takes the columns of a row of SHOW CLIENTS. Clients on the same machine do not count. */
void plaintext_count(struct plaintext_clients *clients, const char *user, const char *address,
                     const char *tls);
/* Writes "" if there is none. */
void plaintext_describe(const struct plaintext_clients *clients,
                        char ret_text[POOLER_PLAINTEXT_MAX]);
