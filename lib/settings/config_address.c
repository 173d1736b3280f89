/* Parsing of the host:port values of the configuration. */
#include <stdlib.h>
#include <string.h>

#include "settings/config.h"

static bool parse_port(const char *text, int *ret_port)
{
    char *end;
    long port = strtol(text, &end, 10);
    if (end == text || *end != '\0' || port < 1 || port > 65535)
        return false;
    *ret_port = (int)port;
    return true;
}

bool config_split_address(const char *address, int default_port, char ret_host[LIMIT_URL],
                          int *ret_port)
{
    const char *comma = strrchr(address, ',');
    const char *last = comma != NULL ? comma + 1 : address;
    const char *colon = strrchr(last, ':');
    const char *bracket = strrchr(last, ']');
    int port = default_port;

    if (colon != NULL && bracket != NULL && colon < bracket)
        colon = NULL; /* "[::1]" alone */
    else if (colon != NULL && bracket == NULL && strchr(last, ':') != colon)
        colon = NULL; /* "::1" alone */
    if (colon != NULL && !parse_port(colon + 1, &port))
        return false;
    size_t len = colon != NULL ? (size_t)(colon - address) : strlen(address);
    if (len >= LIMIT_URL)
        return false;
    for (size_t i = 0; i < len; i++)
        if (address[i] != '[' && address[i] != ']')
            *ret_host++ = address[i];
    *ret_host = '\0';
    *ret_port = port;
    return true;
}

/* Returns the loopback address of a server that listens on `host`, or NULL if it has none. */
static const char *loopback_address_for(const char *host)
{
    static const char *const includes_loopback[] = { "*", "0.0.0.0", "localhost" };
    for (size_t i = 0; i < sizeof(includes_loopback) / sizeof(includes_loopback[0]); i++)
        if (strcasecmp(host, includes_loopback[i]) == 0)
            return "127.0.0.1";
    return text_starts_with(host, "127.") ? host : NULL;
}

bool config_local_address(const char *hosts, char ret_host[LIMIT_URL])
{
    char list[LIMIT_URL];
    char *rest = NULL;
    text_copy(list, sizeof(list), hosts[0] != '\0' ? hosts : "*");
    ret_host[0] = '\0';
    for (const char *host = strtok_r(list, ", ", &rest); host != NULL;
         host = strtok_r(NULL, ", ", &rest)) {
        const char *loopback = loopback_address_for(host);
        if (loopback != NULL) {
            text_copy(ret_host, LIMIT_URL, loopback);
            return true;
        }
        if (ret_host[0] == '\0' && text_is_address(host))
            text_copy(ret_host, LIMIT_URL, strcmp(host, "::") == 0 ? "::1" : host);
    }
    return ret_host[0] != '\0';
}

bool config_listen_host_name(const char *listen, char ret_name[LIMIT_URL])
{
    char hosts[LIMIT_URL];
    int port;
    if (listen == NULL || !config_split_address(listen, 5432, hosts, &port) ||
        config_local_address(hosts, ret_name))
        return false;
    char *first = hosts + strspn(hosts, ", ");
    first[strcspn(first, ", ")] = '\0';
    return text_copy(ret_name, LIMIT_URL, first) && first[0] != '\0';
}
