#include "base/url.h"

#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"

/* The path of a conn_url is a database name as configured, which may contain spaces. */
enum { PARSE_FLAGS = CURLU_NON_SUPPORT_SCHEME | CURLU_ALLOW_SPACE };

bool url_has_scheme(const char *text)
{
    return strstr(text, "://") != NULL;
}

/* Returns NULL for a malformed URL. The caller frees the result with curl_url_cleanup. */
static CURLU *parse_with_curl(const char *text)
{
    CURLU *parsed = curl_url();
    if (parsed != NULL && curl_url_set(parsed, CURLUPART_URL, text, PARSE_FLAGS) == CURLUE_OK)
        return parsed;
    curl_url_cleanup(parsed);
    return NULL;
}

/* Copies one part of a URL, or "" if it is absent. False if it does not fit or libcurl fails. */
static bool copy_url_part(CURLU *parsed, CURLUPart part, char *to, size_t size)
{
    char *value = NULL;
    CURLUcode code = curl_url_get(parsed, part, &value, 0);
    bool ok = code != CURLUE_OUT_OF_MEMORY && text_copy(to, size, code == CURLUE_OK ? value : "");
    curl_free(value);
    return ok;
}

static bool copy_url_host(CURLU *parsed, char ret_host[LIMIT_URL])
{
    char host[LIMIT_URL], zone[LIMIT_NAME];
    if (!copy_url_part(parsed, CURLUPART_HOST, host, sizeof(host)) || host[0] == '\0' ||
        !copy_url_part(parsed, CURLUPART_ZONEID, zone, sizeof(zone)))
        return false;
    const char *bare = host + (host[0] == '[' ? 1 : 0);
    int len = snprintf(ret_host, LIMIT_URL, "%.*s%s%s", (int)strcspn(bare, "]"), bare,
                       zone[0] != '\0' ? "%" : "", zone);
    return len < LIMIT_URL;
}

bool url_parse(const char *text, struct url *ret_url)
{
    struct url url = { 0 };
    char port[sizeof("65535")] = "";
    CURLU *parsed = url_has_scheme(text) ? parse_with_curl(text) : NULL;
    bool ok = parsed != NULL &&
              copy_url_part(parsed, CURLUPART_SCHEME, url.scheme, sizeof(url.scheme)) &&
              copy_url_host(parsed, url.host) &&
              copy_url_part(parsed, CURLUPART_PORT, port, sizeof(port));
    curl_url_cleanup(parsed);
    url.port = (int)strtol(port, NULL, 10);
    if (!ok || (port[0] != '\0' && url.port == 0))
        return false;
    *ret_url = url;
    return true;
}

bool url_with_path(struct text *to, const char *base, const char *path)
{
    char root[LIMIT_PATH];
    auto_text struct text whole = text_new(LIMIT_PATH);
    /* libcurl would guess the scheme from host names such as "ftp.example.org". */
    text_addf(&whole, "%s%s", url_has_scheme(base) ? "" : "http://", base);
    CURLU *parsed = whole.overflow ? NULL : parse_with_curl(text_str(&whole));
    bool ok = parsed != NULL && curl_url_set(parsed, CURLUPART_PATH, "/", 0) == CURLUE_OK &&
              curl_url_set(parsed, CURLUPART_QUERY, NULL, 0) == CURLUE_OK &&
              curl_url_set(parsed, CURLUPART_FRAGMENT, NULL, 0) == CURLUE_OK &&
              copy_url_part(parsed, CURLUPART_URL, root, sizeof(root)) && root[0] != '\0';
    curl_url_cleanup(parsed);
    if (ok)
        text_addf(to, "%.*s%s", (int)strlen(root) - 1, root, path);
    return ok && !to->overflow;
}

bool url_with_https(struct text *to, const char *url)
{
    char *port = NULL, *whole = NULL;
    CURLU *parsed = parse_with_curl(url);
    bool ok = parsed != NULL &&
              curl_url_get(parsed, CURLUPART_PORT, &port, CURLU_DEFAULT_PORT) == CURLUE_OK &&
              curl_url_set(parsed, CURLUPART_PORT, port, 0) == CURLUE_OK &&
              curl_url_set(parsed, CURLUPART_SCHEME, "https", 0) == CURLUE_OK &&
              curl_url_get(parsed, CURLUPART_URL, &whole, 0) == CURLUE_OK;
    if (ok)
        text_add(to, whole);
    curl_free(port);
    curl_free(whole);
    curl_url_cleanup(parsed);
    return ok && !to->overflow;
}

void url_add_host(struct text *to, const char *host)
{
    bool bare_ipv6 = strchr(host, ':') != NULL && host[0] != '[';
    text_addf(to, bare_ipv6 ? "[%s]" : "%s", host);
}

void url_add_encoded(struct text *to, const char *value)
{
    char *encoded = curl_easy_escape(NULL, value, 0);
    if (encoded != NULL)
        text_add(to, encoded);
    curl_free(encoded);
}
