#pragma once
/* The request line and header fields of HTTP/1 (RFC 9112), for pgvigil's servers. No I/O. */
#include <stddef.h>

#include "base/limits.h"

/* The intended recipient of a request, percent-encoded. */
#define HEADER_MEMBER "Pgvigil-Member"
#define HEADER_SCOPE "Pgvigil-Scope"

struct request_head {
    size_t len; /* bytes up to the body */
    char *text; /* owns the strings below */
    const char *method;
    const char *path;           /* decoded, with one leading slash */
    char *query;                /* for request_head_next_argument */
    const char *authorization;  /* NULL: none */
    const char *member, *scope; /* decoded; NULL: any */
    bool has_length;
    size_t content_length; /* SIZE_MAX: more than that */
    bool chunked;          /* has any Transfer-Encoding */
    bool close;            /* the client does not keep the connection */
    bool expects_continue;
};

enum head_result { HEAD_INCOMPLETE, HEAD_COMPLETE, HEAD_MALFORMED, HEAD_TOO_LARGE };

/* Parses the start of `bytes`, up to LIMIT_HTTP_HEADER. Sets *ret_head only with HEAD_COMPLETE. */
enum head_result request_head_parse(const char *bytes, size_t len, struct request_head *ret_head);
void request_head_done(struct request_head *head);
/* Returns the query's next "name=value", decoded, or NULL. It lives as long as `head`. */
char *request_head_next_argument(struct request_head *head);

const char *http_status_phrase(int status);
