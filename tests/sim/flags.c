#include "tests/sim/flags.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "sidecar/replay/view_fields.h"

enum { PATH_BYTES = 128 };

/* What the models do not provide, by the keys of a recorded view. README.md names the tests instead. */
static const char *const excused[] = {
    "",
};

typedef int flag_fn(struct flags *flags, const char *path, size_t offset);

// NOLINTNEXTLINE(misc-no-recursion): the depth is that of the view's structs
static int each_flag(const struct field *fields, const char *prefix, size_t base,
                     struct flags *flags, flag_fn *fn)
{
    int sum = 0;
    for (const struct field *field = fields; field->key != NULL; field++) {
        char path[PATH_BYTES];
        bool joins = prefix[0] != '\0' && field->key[0] != '\0';
        (void)snprintf(path, sizeof(path), "%s%s%s", prefix, joins ? "." : "", field->key);
        if (field->type->kind == FIELD_BOOL)
            sum += fn(flags, path, base + field->offset);
        else if (field->type->kind == FIELD_STRUCT)
            sum += each_flag(field->type->fields, path, base + field->offset, flags, fn);
    }
    return sum;
}

static int list_flag(struct flags *flags, const char *path, size_t offset)
{
    (void)path;
    assert(flags->n_unseen < FLAGS_MAX);
    flags->unseen[flags->n_unseen++] = offset;
    return 0;
}

void flags_note(struct flags *flags, const struct view *view)
{
    if (!flags->listed)
        (void)each_flag(view_type->fields, "", 0, flags, list_flag);
    flags->listed = true;
    for (size_t i = flags->n_unseen; i-- > 0;)
        if (((const char *)view)[flags->unseen[i]] != 0)
            flags->unseen[i] = flags->unseen[--flags->n_unseen];
}

static int judge_flag(struct flags *flags, const char *path, size_t offset)
{
    bool unseen = false, has_excuse = false;
    for (size_t i = 0; i < flags->n_unseen; i++)
        unseen |= flags->unseen[i] == offset;
    for (size_t i = 0; i < sizeof(excused) / sizeof(excused[0]); i++)
        has_excuse |= strcmp(excused[i], path) == 0;
    if (unseen != has_excuse)
        (void)printf("FAIL %s: %s\n", unseen ? "true in no view" : "needlessly excused", path);
    return unseen != has_excuse;
}

int flags_print_missing(const struct flags *flags)
{
    struct flags copy = *flags;
    return each_flag(view_type->fields, "", 0, &copy, judge_flag);
}
