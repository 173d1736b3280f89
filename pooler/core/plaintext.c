#include "pooler/core/plaintext.h"

#include <inttypes.h>
#include <stdio.h>

static bool is_local(const char *address)
{
    return strcmp(address, "unix") == 0 || strcmp(address, "::1") == 0 ||
           strncmp(address, "127.", strlen("127.")) == 0;
}

void plaintext_count(struct plaintext_clients *clients, const char *user, const char *address,
                     const char *tls)
{
    if (tls[0] != '\0' || is_local(address) || clients->n++ > 0)
        return;
    (void)snprintf(clients->user, sizeof(clients->user), "%s", user);
    (void)snprintf(clients->address, sizeof(clients->address), "%s", address);
}

void plaintext_describe(const struct plaintext_clients *clients,
                        char ret_text[POOLER_PLAINTEXT_MAX])
{
    char others[sizeof(" and -9223372036854775808 more")] = "";
    ret_text[0] = '\0';
    if (clients->n > 1)
        (void)snprintf(others, sizeof(others), " and %" PRId64 " more", clients->n - 1);
    if (clients->n > 0)
        (void)snprintf(ret_text, POOLER_PLAINTEXT_MAX, "%.63s at %.45s%s", clients->user,
                       clients->address, others);
}
