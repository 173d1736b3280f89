#pragma once
/* Access control for protected routes, such as those that change state. Pure functions. */
#include <jansson.h>

#include "sidecar/api/routes.h"
#include "sidecar/api/server.h"

struct origin {
    const char *address;       /* of the client, as text: "10.0.0.7", "::1" */
    bool encrypted;            /* the request came by HTTPS */
    bool client_certificate;   /* the client presented a certificate, and it was verified */
    const char *authorization; /* the header; NULL: none */
    const json_t *hosts;       /* maps host names to arrays of addresses; NULL: none resolved */
    const json_t *members;     /* hosts of all known members, if access_rests_on_members */
    struct mono now;
};

/* Checks the allow-list, the client certificate and basic authentication, in this order. If it
 * returns false, `ret_reply` is the refusal. */
bool access_granted(const struct api_settings *settings, const struct api_state *state,
                    const struct origin *origin, bool open_to_peers, struct reply *ret_reply);

/* True if no setting protects the route, so that only loopback and the members may use it. */
bool access_rests_on_members(const struct api_settings *settings, bool open_to_peers);

/* True if `address` matches a pattern such as "a.b.c.d", "a.b.c.d/n", "::1" or "fd00::/8". The
 * comparison is numeric, and an IPv4 address that came over an IPv6 socket counts as IPv4. */
bool access_matches(const char *pattern, const char *address);
/* True for an IP address or network, false for a host name. */
bool access_is_address(const char *pattern);
/* The host of the member's api_url, without brackets. False: it has none. */
bool access_member_host(const struct api_key *member, char ret_host[LIMIT_URL]);
