#include "yaml_limits.h"

#include <yaml.h>

enum { ANCHORS_MAX = 1000, TAG_BYTES_MAX = 1024 };

struct counts {
    size_t flow, block; /* open collections */
    size_t anchors, aliases, tag_bytes;
};

static void count_token(struct counts *counts, const yaml_token_t *token)
{
    yaml_token_type_t type = token->type;
    if (type == YAML_FLOW_SEQUENCE_START_TOKEN || type == YAML_FLOW_MAPPING_START_TOKEN)
        counts->flow++;
    else if (type == YAML_FLOW_SEQUENCE_END_TOKEN || type == YAML_FLOW_MAPPING_END_TOKEN)
        counts->flow -= counts->flow > 0;
    else if (type == YAML_BLOCK_SEQUENCE_START_TOKEN || type == YAML_BLOCK_MAPPING_START_TOKEN)
        counts->block++;
    else if (type == YAML_BLOCK_END_TOKEN)
        counts->block--;
    else if (type == YAML_ANCHOR_TOKEN)
        counts->anchors++;
    else if (type == YAML_ALIAS_TOKEN)
        counts->aliases++;
    else if (type == YAML_TAG_DIRECTIVE_TOKEN)
        counts->tag_bytes += token->end_mark.index - token->start_mark.index;
}

static enum err_code check_counts(const struct counts *counts, struct err *err)
{
    if (counts->flow + counts->block > YAML_DEPTH + 1) /* the root has depth 0 */
        return err_set(err, ERR_LIMIT, "nested too deeply; the limit is %d levels", YAML_DEPTH);
    if (counts->anchors > ANCHORS_MAX)
        return err_set(err, ERR_LIMIT, "too many anchors; the limit is %d", ANCHORS_MAX);
    if (counts->aliases > YAML_NODES)
        return err_set(err, ERR_LIMIT, "too many aliases; the limit is %d", YAML_NODES);
    if (counts->tag_bytes > TAG_BYTES_MAX)
        return err_set(err, ERR_LIMIT, "%%TAG directives exceed %d bytes", TAG_BYTES_MAX);
    return ERR_OK;
}

enum err_code yaml_check_limits(const char *bytes, size_t len, const char *name, struct err *err)
{
    yaml_parser_t parser;
    yaml_token_t token;
    struct counts counts = { 0 };
    enum err_code code = ERR_OK;
    bool more = true;

    if (!yaml_parser_initialize(&parser))
        return err_set(err, ERR_SYSTEM, "%s: could not initialize libyaml", name);
    yaml_parser_set_input_string(&parser, (const unsigned char *)bytes, len);
    while (more && yaml_parser_scan(&parser, &token)) {
        count_token(&counts, &token);
        code = check_counts(&counts, err);
        if (code != ERR_OK)
            err_wrap(err, "%s: line %zu, column %zu", name, token.start_mark.line + 1,
                     token.start_mark.column + 1);
        more = code == ERR_OK && token.type != YAML_STREAM_END_TOKEN;
        yaml_token_delete(&token);
    }
    yaml_parser_delete(&parser);
    return code;
}
