#include "sidecar/relocation/rename.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/clean.h"
#include "base/mem.h"
#include "sidecar/postgres/datadir/datadir.h"
#include "sidecar/postgres/datadir/standby_signal.h"
#include "sidecar/postgres/storage/tree.h"
#include "sidecar/relocation/address_record.h"
#include "sidecar/relocation/confirm_address.h"
#include "sidecar/relocation/json_file.h"

/* With a configured guard, the postmaster may be in another PID namespace. */
static bool primary_may_run(const struct config *config)
{
    auto_free struct pg_paths *paths = mem_struct(struct pg_paths);
    if (pg_paths_init(config, paths, NULL) != ERR_OK ||
        standby_signal_read(paths->data) != STANDBY_SIGNAL_ABSENT)
        return false;
    return config->postgres_socket != NULL ? file_exists_in(paths->data, "postmaster.pid")
                                           : datadir_check_unused(paths, NULL) == ERR_CONFLICT;
}

/* /sync would vouch for this member's data in place of the other's (S1). The state file can also
 * list this member's own former name, with its own address. */
static enum err_code check_name_is_free(const struct config *config, const struct addresses *former,
                                        struct err *err)
{
    char owner[LIMIT_URL];
    auto_json json_t *state = json_file_read(config->state_dir, "state.json");
    address_format(json_string_at(json_object_get(state, "members"), config->name), owner);
    if (owner[0] == '\0' || strcasecmp(owner, former->rest) == 0)
        return ERR_OK;
    return err_set(
        err, ERR_CONFLICT,
        "name: %s is the name of the member at %s, and this data belongs to %s. Set name "
        "to %s again, or to an unused name",
        config->name, owner, former->name, former->name);
}

enum err_code rename_check(const struct config *config, char ret_former[LIMIT_NAME],
                           struct err *err)
{
    struct addresses former, now;
    const char *data = config->postgresql.data_dir;
    ret_former[0] = '\0';
    addresses_of_config(config, &now);
    if (data == NULL || !file_exists_in(data, "PG_VERSION") ||
        !address_record_read(config->state_dir, &former) || former.name[0] == '\0' ||
        strcmp(former.name, now.name) == 0 || strcmp(former.prefix, now.prefix) != 0)
        return ERR_OK;
    if (relocation_address_has_changed(&former, &now, false) &&
        !confirm_address_is_needless(config))
        return ERR_OK; /* a copy or a move */
    if (primary_may_run(config))
        return err_set(
            err, ERR_CONFLICT,
            "name: this member is the primary under the name %s, and cannot be renamed to "
            "%s while it runs. Set name to %s again and start the sidecar; to rename it, "
            "run \"pgvigilctl switchover\" first",
            former.name, now.name, former.name);
    memcpy(ret_former, former.name, LIMIT_NAME);
    return check_name_is_free(config, &former, err);
}
