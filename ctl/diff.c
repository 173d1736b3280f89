/* A unified diff based on the longest common subsequence. */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "ctl/ctl.h"

enum { LCS_MAX_LINES = 4096, DIFF_AROUND = 3 };

struct line {
    const char *at;
    size_t len;
};

struct lines {
    size_t n;
    struct line *line;
};

static struct lines split_lines(const char *text)
{
    size_t most = 1;
    for (const char *c = text; *c != '\0'; c++)
        most += *c == '\n' ? 1 : 0;
    struct lines lines = { .line = mem_array(most, sizeof(struct line)) };
    while (*text != '\0') {
        size_t len = strcspn(text, "\n");
        lines.line[lines.n++] = (struct line){ text, len };
        text += len + (text[len] == '\n' ? 1 : 0);
    }
    return lines;
}

static bool lines_equal(const struct lines *a, size_t i, const struct lines *b, size_t j)
{
    return a->line[i].len == b->line[j].len &&
           memcmp(a->line[i].at, b->line[j].at, a->line[i].len) == 0;
}

/* One line of the merged text. */
struct edit {
    char sign; /* ' ', '-', '+' */
    struct line line;
};

/* Returns a table in which [i][j] is the length of the longest common subsequence of a[i..] and
 * b[j..]. */
static uint16_t *build_lcs_table(const struct lines *a, const struct lines *b)
{
    size_t width = b->n + 1;
    uint16_t *length = mem_array((a->n + 1) * width, sizeof(length[0]));
    for (size_t i = a->n; i-- > 0;)
        for (size_t j = b->n; j-- > 0;) {
            uint16_t down = length[(i + 1) * width + j], right = length[i * width + j + 1];
            length[i * width + j] = lines_equal(a, i, b, j)
                                        ? (uint16_t)(length[(i + 1) * width + j + 1] + 1)
                                    : down > right ? down
                                                   : right;
        }
    return length;
}

static size_t build_minimal_edits(const struct lines *a, const struct lines *b, struct edit *edits)
{
    uint16_t *length = build_lcs_table(a, b);
    size_t width = b->n + 1, i = 0, j = 0, n = 0;
    while (i < a->n || j < b->n) {
        if (i < a->n && j < b->n && lines_equal(a, i, b, j)) {
            edits[n++] = (struct edit){ ' ', a->line[i] };
            i++;
            j++;
        } else if (j == b->n ||
                   (i < a->n && length[(i + 1) * width + j] >= length[i * width + j + 1])) {
            edits[n++] = (struct edit){ '-', a->line[i] };
            i++;
        } else {
            edits[n++] = (struct edit){ '+', b->line[j] };
            j++;
        }
    }
    free(length);
    return n;
}

static size_t add_edits(struct edit *edits, char sign, const struct line *line, size_t n)
{
    for (size_t i = 0; i < n; i++)
        edits[i] = (struct edit){ sign, line[i] };
    return n;
}

/* Computes the edits from `a` to `b`, and returns their number. If too many lines lie between the
 * first and the last change, they are all shown as replaced. */
static size_t build_edits(const struct lines *a, const struct lines *b, struct edit *edits)
{
    size_t shorter = a->n < b->n ? a->n : b->n, head = 0, tail = 0;
    while (head < shorter && lines_equal(a, head, b, head))
        head++;
    while (head + tail < shorter && lines_equal(a, a->n - 1 - tail, b, b->n - 1 - tail))
        tail++;
    const struct lines from = { a->n - head - tail, a->line + head };
    const struct lines to = { b->n - head - tail, b->line + head };
    size_t n = add_edits(edits, ' ', a->line, head);
    if (from.n <= LCS_MAX_LINES && to.n <= LCS_MAX_LINES) {
        n += build_minimal_edits(&from, &to, edits + n);
    } else {
        n += add_edits(edits + n, '-', from.line, from.n);
        n += add_edits(edits + n, '+', to.line, to.n);
    }
    return n + add_edits(edits + n, ' ', a->line + a->n - tail, tail);
}

static bool near_change(const struct edit *edits, size_t n, size_t at)
{
    size_t from = at > DIFF_AROUND ? at - DIFF_AROUND : 0;
    for (size_t i = from; i < n && i <= at + DIFF_AROUND; i++)
        if (edits[i].sign != ' ')
            return true;
    return false;
}

void ctl_diff(struct text *to, const char *before, const char *after)
{
    struct lines a = split_lines(before), b = split_lines(after);
    struct edit *edits = mem_array(a.n + b.n + 1, sizeof(edits[0]));
    size_t n = build_edits(&a, &b, edits);
    bool shown = false;
    text_add(to, "--- \n+++ \n");
    for (size_t i = 0; i < n; i++) {
        bool now = near_change(edits, n, i);
        if (now && !shown)
            text_add(to, "@@\n");
        shown = now;
        if (!now)
            continue;
        text_add_bytes(to, &edits[i].sign, 1);
        text_add_bytes(to, edits[i].line.at, edits[i].line.len);
        text_add(to, "\n");
    }
    free(edits);
    free(a.line);
    free(b.line);
}
