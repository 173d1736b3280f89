#pragma once
/* Authenticates and encrypts the messages that carry a crashed primary's unsent WAL (W1). The key
 * is derived from the replication password and the token that the primary has left in etcd. */
#include "base/text.h"
#include "cluster/lsn.h"
#include "settings/config.h"

struct seal_secret {
    bool valid; /* otherwise it seals and opens nothing */
    unsigned char bytes[32];
    unsigned char source[32]; /* a digest of the token and the password */
};

/* Takes some milliseconds, unless `secret` is valid and has the same source already. `password` may be NULL; an empty token gives no valid secret. */
void seal_derive_secret(const char *token, const char *password, struct seal_secret *secret);

/* A message opens only with the very context in which it was sealed. */
struct seal_context {
    const struct seal_secret *secret;
    bool reply;
    uint32_t timeline;
    lsn_t lsn;
};

/* Appends the sealed `plain` to `to`, in base64. */
bool seal_message(const struct seal_context *context, const struct text *plain, struct text *to);
/* Appends the content of `sealed` to `to`, if it is authentic. */
bool seal_open(const struct seal_context *context, const char *sealed, struct text *to);

/* Must the messages travel over HTTPS, to match the TLS that replication requires? */
bool seal_needs_https(const struct config *config);
/* Does the transfer authenticate both members at least as strongly as replication does? */
bool seal_is_sufficient(const struct config *config);
