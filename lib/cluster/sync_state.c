#include "cluster/sync_state.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Folds only ASCII, regardless of the locale, as PostgreSQL and Patroni do for member names. */
static int fold_case(char c)
{
    return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : (unsigned char)c;
}

static bool same_name(const char *a, const char *b)
{
    for (; *a != '\0' && fold_case(*a) == fold_case(*b); a++, b++)
        ;
    return fold_case(*a) == fold_case(*b);
}

static size_t find_name(const struct names *names, const char *name)
{
    size_t i = 0;
    while (i < names->n && !same_name(names->name[i], name))
        i++;
    return i;
}

void names_add(struct names *names, const char *name)
{
    size_t len = strlen(name);
    /* A truncated name could match another member, so a name that is too long is ignored. */
    if (len == 0 || len >= LIMIT_NAME || names_full(names) || names_has(names, name))
        return;

    size_t at = names->n;
    while (at > 0 && strcmp(names->name[at - 1], name) > 0) {
        memcpy(names->name[at], names->name[at - 1], LIMIT_NAME);
        at--;
    }
    memset(names->name[at], 0, LIMIT_NAME);
    memcpy(names->name[at], name, len);
    names->n++;
}

void names_remove(struct names *names, const char *name)
{
    size_t at = find_name(names, name);
    if (at == names->n)
        return;
    memmove(names->name[at], names->name[at + 1], (names->n - at - 1) * LIMIT_NAME);
    names->n--;
    memset(names->name[names->n], 0, LIMIT_NAME);
}

bool names_has(const struct names *names, const char *name)
{
    return find_name(names, name) < names->n;
}

bool names_contains_all(const struct names *set, const struct names *subset)
{
    for (size_t i = 0; i < subset->n; i++)
        if (!names_has(set, subset->name[i]))
            return false;
    return true;
}

bool names_equal(const struct names *a, const struct names *b)
{
    return a->n == b->n && names_contains_all(a, b);
}

bool names_full(const struct names *names)
{
    return names->n == LIMIT_MEMBERS;
}

const char *names_join(const struct names *names, char *buffer, size_t size)
{
    size_t used = 0;
    assert(size > 0);
    buffer[0] = '\0';
    for (size_t i = 0; i < names->n; i++) {
        const char *comma = i == 0 ? "" : ",";
        size_t needed = strlen(comma) + strlen(names->name[i]);
        if (needed >= size - used)
            break; /* whole names only */
        snprintf(buffer + used, size - used, "%s%s", comma, names->name[i]);
        used += needed;
    }
    return buffer;
}

bool sync_mode_is_active(const struct sync_state *sync)
{
    return sync->exists && sync->leader[0] != '\0';
}

bool sync_lists_member(const struct sync_state *sync, const char *member)
{
    return sync_mode_is_active(sync) &&
           (same_name(sync->leader, member) || names_has(&sync->standbys, member));
}

struct commit_rule sync_state_commit_rule(const struct sync_state *sync)
{
    int needed = (int)sync->standbys.n - sync->quorum;
    return (struct commit_rule){ sync->standbys, needed > 0 ? needed : 0 };
}

struct commit_rule sync_names_commit_rule(const struct names *names, int any)
{
    return (struct commit_rule){ *names, any > 0 ? any : (int)names->n };
}

bool commit_rule_equal(const struct commit_rule *a, const struct commit_rule *b)
{
    return a->needed == b->needed && names_equal(&a->names, &b->names);
}

/* Counts the confirming standbys that must be in `other`, assuming the worst case: all standbys
 * that `other` omits are among those that confirmed the commit. */
bool commit_rule_implies(const struct commit_rule *rule, const struct commit_rule *other)
{
    int certain = rule->needed;
    for (size_t i = 0; i < rule->names.n && certain > 0; i++)
        certain -= !names_has(&other->names, rule->names.name[i]);
    return certain >= other->needed;
}

/* ---- synchronous_standby_names ------------------------------------------------------ */

static bool is_identifier_start(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
}

static bool is_identifier_char(char c)
{
    return is_identifier_start(c) || (c >= '0' && c <= '9') || c == '$';
}

/* As in Patroni, a name is unquoted only if it is an identifier and not a keyword. */
static bool needs_quotes(const char *name)
{
    if (!is_identifier_start(name[0]) || same_name(name, "first") || same_name(name, "any"))
        return true;
    for (; *name != '\0'; name++)
        if (!is_identifier_char(*name))
            return true;
    return false;
}

static size_t append_char(char *value, size_t used, char c)
{
    assert(used + 1 < LIMIT_SYNC_NAMES);
    value[used] = c;
    return used + 1;
}

static size_t append_standby_name(char *value, size_t used, const char *name)
{
    bool quoted = needs_quotes(name);
    if (quoted)
        used = append_char(value, used, '"');
    for (; *name != '\0'; name++) {
        if (*name == '"')
            used = append_char(value, used, '"');
        used = append_char(value, used, *name);
    }
    return quoted ? append_char(value, used, '"') : used;
}

void sync_names_format(const struct names *names, int any, char ret_value[LIMIT_SYNC_NAMES])
{
    size_t used = 0;
    bool several = names->n > 1 || any > 0;

    if (any > 0)
        used = (size_t)snprintf(ret_value, LIMIT_SYNC_NAMES, "ANY %d (", any);
    else if (several) /* commits wait for every listed standby (S1) */
        used = (size_t)snprintf(ret_value, LIMIT_SYNC_NAMES, "%zu (", names->n);
    for (size_t i = 0; i < names->n; i++) {
        if (i > 0)
            used = append_char(ret_value, used, ',');
        used = append_standby_name(ret_value, used, names->name[i]);
    }
    if (several)
        used = append_char(ret_value, used, ')');
    ret_value[used] = '\0';
}

/* Parses one name and advances `*text`. Returns false if the name is empty or too long. */
static bool parse_standby_name(const char **text, char ret_name[LIMIT_NAME])
{
    const char *at = *text;
    bool quoted = *at == '"';
    size_t len = 0;

    if (quoted)
        at++;
    for (; quoted ? *at != '\0' : is_identifier_char(*at); at++) {
        if (quoted && *at == '"' && *++at != '"')
            break;
        if (len + 1 == LIMIT_NAME)
            return false;
        ret_name[len++] = *at;
    }
    ret_name[len] = '\0';
    *text = at;
    return len > 0;
}

static bool parse_standby_names(const char *text, struct names *names)
{
    char name[LIMIT_NAME];
    do {
        if (!parse_standby_name(&text, name))
            return false;
        names_add(names, name);
    } while (*text++ == ',');
    return true;
}

bool sync_names_is_reserved(const char *name)
{
    /* "*" matches every standby, even if it is quoted. */
    return same_name(name, "*") || same_name(name, SYNC_PLACEHOLDER_NAME) ||
           same_name(name, SYNC_QUORUM_PLACEHOLDER_NAME);
}

enum sync_names_kind sync_names_parse(const char *value, struct names *ret_names, int *ret_any)
{
    static const char any_keyword[] = "ANY ";
    struct names names = { .n = 0 };
    char reformatted[LIMIT_SYNC_NAMES];

    *ret_any = 0;
    if (value[strspn(value, " \t\r\n")] == '\0')
        return SYNC_NAMES_EMPTY;
    if (strcmp(value, SYNC_PLACEHOLDER_NAME) == 0 || strcmp(value, SYNC_QUORUM_PLACEHOLDER) == 0)
        return SYNC_NAMES_PLACEHOLDER;

    const char *list = strchr(value, '(');
    if (!parse_standby_names(list == NULL || value[0] == '"' ? value : list + 1, &names))
        return SYNC_NAMES_FOREIGN;
    long any = 0;
    if (strncmp(value, any_keyword, sizeof(any_keyword) - 1) == 0)
        any = strtol(value + sizeof(any_keyword) - 1, NULL, 10);
    if (any < 0 || any > (long)names.n)
        return SYNC_NAMES_FOREIGN;
    /* Accept only a value that pgvigil would write itself. With a smaller count or a repeated name,
     * commits would wait for fewer standbys than assumed (S1). */
    sync_names_format(&names, (int)any, reformatted);
    if (strcmp(reformatted, value) != 0)
        return SYNC_NAMES_FOREIGN;
    for (size_t i = 0; i < names.n; i++)
        if (sync_names_is_reserved(names.name[i]))
            return SYNC_NAMES_FOREIGN;
    *ret_names = names;
    *ret_any = (int)any;
    return SYNC_NAMES_LIST;
}
