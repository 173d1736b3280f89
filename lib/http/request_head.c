#include "http/request_head.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "base/text.h"

/* Decodes in place. An invalid escape and %00 stay as they are. */
static char *percent_decode(char *text, bool plus_is_space)
{
    char *to = text;
    for (const char *from = text; *from != '\0'; from++) {
        bool escape =
            *from == '%' && isxdigit((unsigned char)from[1]) && isxdigit((unsigned char)from[2]);
        long byte = escape ? strtol((const char[]){ from[1], from[2], '\0' }, NULL, 16) : 0;
        if (byte != 0) {
            *to++ = (char)byte;
            from += 2;
        } else {
            *to++ = (char)(plus_is_space && *from == '+' ? ' ' : *from);
        }
    }
    *to = '\0';
    return text;
}

char *request_head_next_argument(struct request_head *head)
{
    for (char *argument; (argument = strsep(&head->query, "&;")) != NULL;)
        if (argument[0] != '\0')
            return percent_decode(argument, true);
    return NULL;
}

static void parse_target(char *target, struct request_head *head)
{
    head->query = target;
    char *path = strsep(&head->query, "?");
    char *authority = path[0] != '/' ? strstr(path, "://") : NULL;
    if (authority != NULL)
        path = strchrnul(authority + strlen("://"), '/');
    while (text_starts_with(path, "//")) /* vip-manager requests "//leader" */
        path++;
    head->path = path[0] != '\0' ? percent_decode(path, false) : "/";
}

static bool parse_content_length(const char *value, struct request_head *head)
{
    size_t length = strtoul(value, NULL, 10); /* saturates */
    if (value[0] == '\0' || value[strspn(value, "0123456789")] != '\0' ||
        (head->has_length && head->content_length != length))
        return false;
    head->has_length = true;
    head->content_length = length;
    return true;
}

/* Fields that are not named here, including Upgrade, are ignored. */
static bool parse_field(char *line, bool http_1_0, struct request_head *head)
{
    const char *name = strsep(&line, ":");
    if (line == NULL || name[0] == '\0' || strpbrk(name, " \t") != NULL)
        return false;
    char *value = line + strspn(line, " \t");
    if (strcasecmp(name, "Content-Length") == 0)
        return parse_content_length(value, head);
    if (strcasecmp(name, "Transfer-Encoding") == 0)
        head->chunked = true;
    else if (strcasecmp(name, "Authorization") == 0)
        head->authorization = value;
    else if (strcasecmp(name, HEADER_MEMBER) == 0)
        head->member = percent_decode(value, false);
    else if (strcasecmp(name, HEADER_SCOPE) == 0)
        head->scope = percent_decode(value, false);
    else if (strcasecmp(name, "Expect") == 0)
        head->expects_continue = !http_1_0 && strcasecmp(value, "100-continue") == 0;
    else if (strcasecmp(name, "Connection") == 0)
        head->close |= strcasestr(value, "close") != NULL;
    return true;
}

/* Returns the next line without the white space at its end. */
static char *next_line(char **rest)
{
    char *line = strsep(rest, "\n");
    for (size_t len = strlen(line); len > 0 && isspace((unsigned char)line[len - 1]); len--)
        line[len - 1] = '\0';
    return line;
}

static bool parse_lines(struct request_head *head)
{
    char *rest = head->text, *words;
    head->method = strtok_r(next_line(&rest), " ", &words);
    char *target = strtok_r(NULL, " ", &words);
    const char *version = strtok_r(NULL, " ", &words);
    bool http_1_0 = text_equal(version, "HTTP/1.0");
    if (target == NULL || !(http_1_0 || text_equal(version, "HTTP/1.1")))
        return false;
    head->close = http_1_0;
    parse_target(target, head);
    while (rest != NULL)
        if (!parse_field(next_line(&rest), http_1_0, head))
            return false;
    return true;
}

/* Returns the line feed that precedes the first empty line, or NULL. */
static const char *find_empty_line(const char *at, const char *end)
{
    for (; (at = memchr(at, '\n', (size_t)(end - at))) != NULL; at++)
        if ((end - at > 1 && at[1] == '\n') || (end - at > 2 && at[1] == '\r' && at[2] == '\n'))
            return at;
    return NULL;
}

enum head_result request_head_parse(const char *bytes, size_t len, struct request_head *ret_head)
{
    const char *begin = bytes, *end = bytes + (len < LIMIT_HTTP_HEADER ? len : LIMIT_HTTP_HEADER);
    while (begin < end && (*begin == '\r' || *begin == '\n'))
        begin++;
    if (begin < end && !isalpha((unsigned char)*begin)) /* such as a TLS handshake */
        return HEAD_MALFORMED;
    const char *last = find_empty_line(begin, end);
    if (last == NULL)
        return len < LIMIT_HTTP_HEADER ? HEAD_INCOMPLETE : HEAD_TOO_LARGE;
    if (memchr(begin, '\0', (size_t)(last - begin)) != NULL)
        return HEAD_MALFORMED;
    struct request_head head = { .len = (size_t)(last - bytes) + (last[1] == '\r' ? 3 : 2),
                                 .text = mem_strndup(begin, (size_t)(last - begin)) };
    if (!parse_lines(&head)) {
        request_head_done(&head);
        return HEAD_MALFORMED;
    }
    *ret_head = head;
    return HEAD_COMPLETE;
}

void request_head_done(struct request_head *head)
{
    free(head->text);
    *head = (struct request_head){ .len = 0 };
}

const char *http_status_phrase(int status)
{
    static const struct {
        int status;
        const char *phrase;
    } phrases[] = {
        { 200, "OK" },
        { 202, "Accepted" },
        { 400, "Bad Request" },
        { 401, "Unauthorized" },
        { 403, "Forbidden" },
        { 404, "Not Found" },
        { 409, "Conflict" },
        { 411, "Length Required" },
        { 412, "Precondition Failed" },
        { 413, "Request Entity Too Large" },
        { 421, "Misdirected Request" },
        { 422, "Unprocessable Entity" },
        { 431, "Request Header Fields Too Large" },
        { 500, "Internal Server Error" },
        { 501, "Not Implemented" },
        { 502, "Bad Gateway" },
        { 503, "Service Unavailable" },
    };
    for (size_t i = 0; i < sizeof(phrases) / sizeof(phrases[0]); i++)
        if (phrases[i].status == status)
            return phrases[i].phrase;
    return "Unknown";
}
