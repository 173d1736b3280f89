#include "cluster/claims_json.h"

#include <inttypes.h>
#include <string.h>

#include "base/text.h"
#include "cluster/keys.h"
#include "json_kind.h"
#include "json/json.h"

static bool parse_timeline_entry(const json_t *pair, struct timeline_entry *ret)
{
    const json_t *tli = json_array_get(pair, 0); /* NULL if `pair` is not an array */
    const json_t *lsn = json_array_get(pair, 1);
    if (json_array_size(pair) != 2 || !is_json_nonnegative_int(tli) ||
        !is_json_nonnegative_int(lsn))
        return false;
    json_int_t number = json_integer_value(tli);
    if (number == 0 || number > UINT32_MAX)
        return false;
    ret->tli = (uint32_t)number;
    ret->switch_at = (lsn_t)json_integer_value(lsn);
    return true;
}

/* Timeline IDs must increase and stay below the timeline's own; switch points must not decrease. */
static bool history_is_ordered(const struct timeline *timeline)
{
    for (uint32_t i = 0; i < timeline->n; i++) {
        const struct timeline_entry *entry = &timeline->entries[i];
        if (entry->tli >= timeline->tli)
            return false;
        if (i > 0 && (entry->tli <= entry[-1].tli || entry->switch_at < entry[-1].switch_at))
            return false;
    }
    return true;
}

static enum err_code read_timeline(struct json_reader reader, struct timeline *timeline,
                                   struct err *err)
{
    const json_t *history;
    int64_t tli;
    enum err_code code = json_get_int(reader, "timeline", &tli, err);
    if (code == ERR_OK)
        code = json_get_array(reader, "history", &history, err);
    if (code != ERR_OK)
        return code;
    if (tli <= 0 || tli > UINT32_MAX)
        return err_set(err, ERR_PROTOCOL, "%s: timeline: out of range", reader.name);
    timeline->tli = (uint32_t)tli;
    size_t n = json_array_size(history);
    for (size_t i = n > LIMIT_TIMELINES ? n - LIMIT_TIMELINES : 0; i < n; i++) {
        if (!parse_timeline_entry(json_array_get(history, i), &timeline->entries[timeline->n]))
            return err_set(err, ERR_PROTOCOL, "%s: history: not [timeline, lsn]", reader.name);
        timeline->n++;
    }
    if (!history_is_ordered(timeline))
        return err_set(err, ERR_PROTOCOL, "%s: history: out of order", reader.name);
    return ERR_OK;
}

enum err_code confirmed_lsn_from_json(const char *bytes, size_t len, struct timeline *ret_timeline,
                                      lsn_t *ret_lsn, struct err *err)
{
    static const char name[] = KEY_CONFIRMED;
    struct timeline timeline = { .n = 0 };
    auto_json json_t *object = NULL;
    int64_t lsn;
    enum err_code code = json_parse(bytes, len, name, &object, err);
    struct json_reader reader = { .object = object, .name = name };
    if (code == ERR_OK)
        code = json_get_int(reader, "lsn", &lsn, err);
    if (code == ERR_OK)
        code = read_timeline(reader, &timeline, err);
    if (code != ERR_OK)
        return code;
    if (lsn < 0)
        return err_set(err, ERR_PROTOCOL, "%s: lsn: negative", name);
    *ret_timeline = timeline;
    *ret_lsn = (lsn_t)lsn;
    return ERR_OK;
}

void confirmed_lsn_write(struct text *to, const struct timeline *timeline, lsn_t lsn)
{
    json_t *history = json_array();
    for (uint32_t i = 0; i < timeline->n; i++)
        json_array_append_new(history, json_pack("[I,I]", (json_int_t)timeline->entries[i].tli,
                                                 (json_int_t)timeline->entries[i].switch_at));
    auto_json json_t *object = json_pack("{s:I,s:o,s:I}", "timeline", (json_int_t)timeline->tli,
                                         "history", history, "lsn", (json_int_t)lsn);
    json_write(to, object);
}

enum err_code lease_holder_from_json(const char *bytes, size_t len, int64_t mod_revision,
                                     struct lease_holder *ret_holder, struct err *err)
{
    static const char name[] = KEY_RELEASE;
    struct lease_holder holder = { .exists = true, .mod_revision = mod_revision };
    const char *holder_name = "";
    auto_json json_t *object = NULL;
    enum err_code code = json_parse(bytes, len, name, &object, err);
    struct json_reader reader = { .object = object, .name = name };
    if (code == ERR_OK)
        code = json_get_int(reader, "lease", &holder.lease_id, err);
    if (code == ERR_OK)
        code = json_opt_bool(reader, "released", false, &holder.released, err);
    if (code == ERR_OK)
        code = json_opt_bool(reader, "lifted", false, &holder.fencing_suspended, err);
    if (code == ERR_OK)
        code = json_opt_bool(reader, "crashed", false, &holder.crashed, err);
    if (code == ERR_OK)
        code = json_opt_string(reader, "name", "", &holder_name, err);
    if (code == ERR_OK) {
        (void)text_copy(holder.name, sizeof(holder.name), holder_name);
        (void)text_copy(holder.wal_token, sizeof(holder.wal_token),
                        json_string_or_empty(object, "wal_token"));
        holder.race =
            (struct race){ race_basis_from_name(json_string_or_empty(object, "basis")),
                           json_int_at(object, "request"), json_true_at(object, "accepts_loss") };
        *ret_holder = holder;
    }
    return code;
}

void lease_holder_write(struct text *to, const struct lease_holder *holder)
{
    auto_json json_t *object = json_object();
    json_object_set_new(object, "lease", json_integer(holder->lease_id));
    json_object_set_new(object, "released", json_boolean(holder->released));
    json_object_set_new(object, "name", json_string(holder->name));
    if (holder->fencing_suspended)
        json_object_set_new(object, "lifted", json_true());
    if (holder->crashed)
        json_object_set_new(object, "crashed", json_true());
    if (holder->wal_token[0] != '\0')
        json_object_set_new(object, "wal_token", json_string(holder->wal_token));
    if (holder->race.basis != BASIS_UNKNOWN)
        json_object_set_new(object, "basis", json_string(race_basis_name(holder->race.basis)));
    if (holder->race.request != 0)
        json_object_set_new(object, "request", json_integer(holder->race.request));
    if (holder->race.accepts_loss)
        json_object_set_new(object, "accepts_loss", json_true());
    json_write(to, object);
}

void lease_renewal_record_write(struct text *to, const struct lease *lease, struct mono now)
{
    text_addf(to, "{\"lease\":%" PRId64 ",\"ttl\":%d}", lease->id,
              (int)lease_renewal_record_ttl_s(lease, now));
}
