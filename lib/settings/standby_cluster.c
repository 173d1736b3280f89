#include "settings/standby_cluster.h"

#include <string.h>

#include "base/clean.h"
#include "base/text.h"

static bool is_nonempty(const json_t *value)
{
    return json_string_length(value) > 0 || json_array_size(value) > 0 ||
           json_integer_value(value) > 0;
}

bool standby_cluster_is_set(const json_t *config)
{
    const json_t *section = json_object_get(config, "standby_cluster");
    return is_nonempty(json_object_get(section, "host")) ||
           is_nonempty(json_object_get(section, "port")) ||
           is_nonempty(json_object_get(section, "restore_command"));
}

/* True for one host name or address without a port. An IPv6 address has at least two colons. */
static bool is_host(const char *host)
{
    const char *colon = strchr(host, ':');
    for (const char *c = host; *c != '\0'; c++)
        if ((unsigned char)*c <= ' ' || *c == ',')
            return false;
    return host[0] != '\0' && (colon == NULL || strrchr(host, ':') != colon);
}

static enum err_code join_hosts(struct standby_cluster *standby, struct err *err)
{
    auto_text struct text joined = text_new(LIMIT_PATH);
    for (size_t i = 0; i < standby->hosts.n; i++) {
        if (!is_host(standby->hosts.item[i]))
            return err_set(err, ERR_INVALID,
                           "config: standby_cluster.host: expected host names or addresses, "
                           "separated by commas; the port belongs in standby_cluster.port");
        text_addf(&joined, "%s%s", i > 0 ? "," : "", standby->hosts.item[i]);
    }
    if (joined.len == 0 && standby->port != 0)
        text_add(&joined, "localhost");
    if (!text_copy(standby->host, sizeof(standby->host), text_str(&joined)))
        return err_set(err, ERR_INVALID, "config: standby_cluster.host: longer than %d bytes",
                       LIMIT_URL - 1);
    return ERR_OK;
}

enum err_code standby_cluster_complete(struct standby_cluster *standby, struct err *err)
{
    const char *slot = standby->primary_slot_name, *delay = standby->recovery_min_apply_delay;
    int64_t delay_ms = 0;
    if (slot != NULL && (strlen(slot) >= LIMIT_NAME ||
                         slot[strspn(slot, "abcdefghijklmnopqrstuvwxyz0123456789_")] != '\0'))
        return err_set(err, ERR_INVALID,
                       "config: standby_cluster.primary_slot_name: expected at most %d lower-case "
                       "letters, digits and underscores",
                       LIMIT_NAME - 1);
    if (delay != NULL &&
        (!option_parse_unit(delay, "ms", &delay_ms) || delay_ms < 0 || delay_ms > INT32_MAX))
        return err_set(err, ERR_INVALID,
                       "config: standby_cluster.recovery_min_apply_delay: expected a duration of "
                       "up to 24 days, such as 30min");
    enum err_code code = join_hosts(standby, err);
    if (standby->port == 0 && standby->host[0] != '\0')
        standby->port = 5432;
    standby->active = standby->host[0] != '\0' ||
                      (standby->restore_command != NULL && standby->restore_command[0] != '\0');
    return code;
}
