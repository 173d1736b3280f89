#pragma once
/* URLs of members and etcd endpoints, parsed by libcurl. Any scheme is accepted. These functions
 * allocate, so core/ and the guard cannot call them. */

#include "base/limits.h"
#include "base/text.h"

struct url {
    char scheme[LIMIT_NAME];
    char host[LIMIT_URL]; /* an IPv6 address has no brackets and keeps its zone: "fe80::1%eth0" */
    int port;             /* 0: the URL has none */
};

/* Distinguishes "http://h:2379" from "h:2379". The URL may still be malformed. */
bool url_has_scheme(const char *text);

/* False unless `text` is a well-formed URL with a scheme, a host and, if any, a port above 0. */
bool url_parse(const char *text, struct url *ret_url);

/* Appends `base` with `path` in place of its path, query and fragment; a base without a scheme gets
 * "http". `path` starts with a slash and is not encoded. Returns false if the result does not fit
 * or `base` is malformed. A malformed base appends nothing, so a request to the resulting URL
 * fails. */
bool url_with_path(struct text *to, const char *base, const char *path);

/* Appends `url` with the scheme https, and the port that it had or implied. A malformed URL appends
 * nothing and returns false. */
bool url_with_https(struct text *to, const char *url);

/* Appends a host as it is written before a port: a bare IPv6 address gets brackets. */
void url_add_host(struct text *to, const char *host);

/* Appends `value` with every byte but letters, digits and "-._~" percent-encoded. */
void url_add_encoded(struct text *to, const char *value);
