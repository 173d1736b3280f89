#include "sidecar/replay/replay.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/clean.h"
#include "base/mem.h"
#include "sidecar/replay/view_json.h"
#include "json/json.h"

int replay_file(const char *path)
{
    json_error_t where;
    auto_json json_t *json = json_load_file(path, 0, &where);
    if (json == NULL) {
        fprintf(stderr,
                where.line > 0 ? "pgvigil-sidecar: %s: %s (line %d)\n"
                               : "pgvigil-sidecar: %s: %s\n",
                path, where.text, where.line);
        return EXIT_FAILURE;
    }
    struct view *view = mem_struct(struct view);
    struct err err;
    int status = EXIT_FAILURE;
    if (view_from_json(json, view, &err) != ERR_OK) {
        fprintf(stderr, "pgvigil-sidecar: %s: %s\n", path, err.text);
    } else {
        struct decision decision = decide(view);
        printf("%s (action: %s)\n%s\n", decision.rule, action_name(decision.action),
               decision.reason);
        status = EXIT_SUCCESS;
    }
    free(view);
    return status;
}
