/* Checks the allow-list, the client certificate and basic authentication, in Patroni's order. Where
 * none of them applies, the client's address decides. */
#include "sidecar/api/access.h"

#include <arpa/inet.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/base64.h"
#include "base/url.h"
#include "json/json.h"

/* Parses an IP address into 16 bytes, using the IPv4-mapped form for IPv4. */
static bool parse_address(const char *text, size_t len, unsigned char ret_bytes[16], bool *ret_v4)
{
    char copy[INET6_ADDRSTRLEN];
    if (len >= sizeof(copy))
        return false;
    memcpy(copy, text, len);
    copy[len] = '\0';
    static const unsigned char mapped[12] = { [10] = 0xff, [11] = 0xff };
    memcpy(ret_bytes, mapped, sizeof(mapped));
    *ret_v4 = inet_pton(AF_INET, copy, ret_bytes + 12) == 1;
    if (*ret_v4)
        return true;
    return inet_pton(AF_INET6, copy, ret_bytes) == 1;
}

static bool same_prefix_bits(const unsigned char *a, const unsigned char *b, unsigned bits)
{
    unsigned whole = bits / 8;
    if (memcmp(a, b, whole) != 0)
        return false;
    if (bits % 8 == 0)
        return true;
    unsigned char mask = (unsigned char)(0xff << (8 - bits % 8));
    return ((a[whole] ^ b[whole]) & mask) == 0;
}

bool access_matches(const char *pattern, const char *address)
{
    unsigned char want[16], have[16];
    bool want_v4, have_v4;
    size_t len = strcspn(pattern, "/");
    unsigned bits = 128;
    if (!parse_address(pattern, len, want, &want_v4) ||
        !parse_address(address, strlen(address), have, &have_v4))
        return false;
    if (pattern[len] == '/') {
        char end;
        if (sscanf(pattern + len + 1, "%u%c", &bits, &end) != 1)
            return false;
        bits += want_v4 ? 96 : 0;
        if (bits > 128)
            return false;
    }
    return same_prefix_bits(want, have, bits);
}

bool access_is_address(const char *pattern)
{
    unsigned char bytes[16];
    bool v4;
    return parse_address(pattern, strcspn(pattern, "/"), bytes, &v4);
}

bool access_member_host(const struct api_key *member, char ret_host[LIMIT_URL])
{
    auto_json json_t *json = json_loads(member->json, JSON_DECODE_ANY, NULL);
    const char *url = json_string_at(json, "api_url");
    struct url parts;
    return url != NULL && url_parse(url, &parts) && text_copy(ret_host, LIMIT_URL, parts.host);
}

static bool client_matches_host(const struct origin *origin, const char *host)
{
    const json_t *address;
    size_t i;
    if (access_matches(host, origin->address))
        return true;
    json_array_foreach (json_object_get(origin->hosts, host), i, address)
        if (access_matches(json_string_value(address), origin->address))
            return true;
    return false;
}

static bool client_is_member(const struct origin *origin, const struct api_state *state)
{
    char host[LIMIT_URL];
    for (size_t i = 0; i < state->dcs.n_members; i++)
        if (access_member_host(&state->dcs.members[i], host) && client_matches_host(origin, host))
            return true;
    return false;
}

static bool is_allowlisted(const struct api_settings *settings, const struct api_state *state,
                           const struct origin *origin, bool open_to_peers)
{
    bool members = open_to_peers && settings->allowlist_include_members;
    if (settings->n_allowlist == 0 && !members)
        return true;
    for (size_t i = 0; i < settings->n_allowlist; i++)
        if (client_matches_host(origin, settings->allowlist[i]))
            return true;
    return members && client_is_member(origin, state);
}

static bool is_loopback(const struct origin *origin)
{
    return access_matches("127.0.0.0/8", origin->address) || access_matches("::1", origin->address);
}

static bool requires_certificate(const struct api_settings *settings)
{
    return settings->certfile != NULL && settings->verify_client != API_VERIFY_NONE;
}

bool access_rests_on_members(const struct api_settings *settings, bool open_to_peers)
{
    return settings->username == NULL && !requires_certificate(settings) &&
           settings->n_allowlist == 0 && !(open_to_peers && settings->allowlist_include_members);
}

static bool is_known_member(const struct origin *origin)
{
    size_t i;
    const json_t *host;
    json_array_foreach (origin->members, i, host)
        if (client_matches_host(origin, json_string_value(host)))
            return true;
    return false;
}

/* Compares two secrets in constant time. Only the length can leak. */
static bool same_secret(const char *a, size_t a_len, const char *b)
{
    size_t b_len = strlen(b);
    return a_len == b_len && CRYPTO_memcmp(a, b, a_len) == 0;
}

static bool is_authenticated(const struct api_settings *settings, const char *header,
                             struct mono now)
{
    static const char scheme[] = "Basic ";
    char user[768 + 1]; /* and, after a colon, the password */
    if (strncasecmp(header, scheme, sizeof(scheme) - 1) != 0)
        return false;
    const char *code = header + sizeof(scheme) - 1;
    size_t len = strlen(code), n;
    if (len / 4 * 3 >= sizeof(user) || base64_decode(code, len, user, &n, NULL) != ERR_OK)
        return false;
    const char *colon = memchr(user, ':', n);
    if (colon == NULL)
        return false;
    size_t user_len = (size_t)(colon - user);
    bool user_ok = same_secret(user, user_len, settings->username);
    const char *password = settings->password != NULL ? settings->password : "";
    size_t password_len = n - user_len - 1;
    bool previous = settings->previous_password != NULL &&
                    mono_before(now, settings->previous_until) &&
                    same_secret(colon + 1, password_len, settings->previous_password);
    return (same_secret(colon + 1, password_len, password) || previous) && user_ok;
}

static struct reply refuse_login(const char *text)
{
    struct reply reply = reply_text(401, text);
    reply.header = "WWW-Authenticate";
    text_copy(reply.header_value, sizeof(reply.header_value), "Basic realm=\"Patroni\"");
    return reply;
}

bool access_granted(const struct api_settings *settings, const struct api_state *state,
                    const struct origin *origin, bool open_to_peers, struct reply *ret_reply)
{
    if (!is_allowlisted(settings, state, origin, open_to_peers)) {
        *ret_reply = reply_text(403, "Access is denied");
        return false;
    }
    if (access_rests_on_members(settings, open_to_peers) && !is_loopback(origin) &&
        !is_known_member(origin)) {
        *ret_reply = reply_textf(
            403,
            "Access is denied: without a REST password, only members may use this route, and %s is "
            "not one. Run the command on a member, or set restapi.authentication or "
            "restapi.allowlist on all members and reload them",
            origin->address);
        return false;
    }
    if (state->https_only && !origin->encrypted && !is_loopback(origin)) {
        *ret_reply = reply_text(
            403, "HTTPS is required: use https:// on the same port, with the cluster's CA. If this "
                 "request had the password, it was sent in clear. For a program that cannot use "
                 "HTTPS, run \"pgvigilctl edit-config -s require_https=false\"");
        return false;
    }
    if (requires_certificate(settings) && !origin->client_certificate) {
        *ret_reply = reply_text(403, "client certificate required");
        return false;
    }
    if (settings->username == NULL)
        return true;
    if (origin->authorization == NULL) {
        *ret_reply = refuse_login("no auth header received");
        return false;
    }
    if (!is_authenticated(settings, origin->authorization, origin->now)) {
        *ret_reply = refuse_login("not authenticated");
        return false;
    }
    return true;
}
