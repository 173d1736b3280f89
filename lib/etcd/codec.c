#include "etcd/codec.h"
#include "base/base64.h"
#include "base/clean.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define ETCD_FAILURE_NAME(name, text) [ETCD_FAIL_##name] = (text),
static const char *const failure_names[] = { ETCD_FAILURES(ETCD_FAILURE_NAME) };
static_assert(sizeof(failure_names) / sizeof(failure_names[0]) == ETCD_FAILURE_MAX,
              "a name for every failure");

const char *etcd_failure_name(enum etcd_failure failure)
{
    return failure_names[failure];
}

/* range_end is the first key after all keys with this prefix: the prefix with its last byte
 * incremented. */
static void add_range_end(struct text *to, const char *prefix)
{
    size_t len = strlen(prefix);
    while (len > 0 && (unsigned char)prefix[len - 1] == 0xff)
        len--;
    text_add(to, ",\"range_end\":\"");
    struct text end = text_new(len + 1);
    if (len == 0) {
        text_add_bytes(&end, "", 1); /* etcd reads "\0" as no upper bound */
    } else {
        text_add_bytes(&end, prefix, len);
        end.data[len - 1] = (char)(unsigned char)((unsigned char)end.data[len - 1] + 1);
    }
    base64_add(to, end.data, end.len);
    text_done(&end);
    text_add(to, "\"");
}

void codec_add_key(struct text *to, const char *key, bool prefix)
{
    text_add(to, "\"key\":\"");
    base64_add(to, key, strlen(key));
    text_add(to, "\"");
    if (prefix)
        add_range_end(to, key);
}

static enum err_code set_not_integer_error(struct json_reader reader, const char *key,
                                           struct err *err)
{
    return err_set(err, ERR_PROTOCOL, "%s: %s: not an integer", reader.name, key);
}

enum err_code codec_read_int(struct json_reader reader, const char *key, int64_t *ret_value,
                             struct err *err)
{
    const json_t *value = json_object_get(reader.object, key);
    if (value == NULL || json_is_null(value)) {
        *ret_value = 0;
        return ERR_OK;
    }
    if (json_is_integer(value)) {
        *ret_value = json_integer_value(value);
        return ERR_OK;
    }
    const char *string = json_string_value(value);
    if (string == NULL || *string == '\0')
        return set_not_integer_error(reader, key, err);
    char *end = NULL;
    errno = 0;
    long long parsed = strtoll(string, &end, 10);
    if (*end != '\0' || errno != 0)
        return set_not_integer_error(reader, key, err);
    *ret_value = parsed;
    return ERR_OK;
}

enum err_code codec_read_uint(struct json_reader reader, const char *key, uint64_t *ret_value,
                              struct err *err)
{
    const char *string = json_string_at(reader.object, key);
    if (string == NULL) {
        int64_t number = 0;
        enum err_code code = codec_read_int(reader, key, &number, err);
        if (code != ERR_OK || number < 0)
            return set_not_integer_error(reader, key, err);
        *ret_value = (uint64_t)number;
        return ERR_OK;
    }
    char *end = NULL;
    errno = 0;
    unsigned long long parsed = strtoull(string, &end, 10);
    if (*string < '0' || *string > '9' || *end != '\0' || errno != 0)
        return set_not_integer_error(reader, key, err);
    *ret_value = parsed;
    return ERR_OK;
}

enum err_code codec_read_header(struct json_reader reader, struct etcd_header *ret_header,
                                struct err *err)
{
    struct json_reader header = { json_object_get(reader.object, "header"), "header" };
    struct etcd_header parsed = { 0 };
    if (header.object == NULL) {
        *ret_header = parsed;
        return ERR_OK;
    }
    enum err_code code = codec_read_uint(header, "cluster_id", &parsed.cluster_id, err);
    if (code == ERR_OK)
        code = codec_read_uint(header, "member_id", &parsed.member_id, err);
    if (code == ERR_OK)
        code = codec_read_int(header, "revision", &parsed.revision, err);
    if (code == ERR_OK)
        code = codec_read_uint(header, "raft_term", &parsed.raft_term, err);
    if (code == ERR_OK)
        *ret_header = parsed;
    return code;
}
