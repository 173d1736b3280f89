#include "ctl/init/successor.h"

#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/mem.h"
#include "ctl/init/derive.h"
#include "json/json.h"

/* A repeated command finds its predecessor gone from the inventory, but still among the voters. */
static enum err_code find_predecessor(struct successor *successor,
                                      const struct inventory *inventory, const char *name,
                                      const char *replaces, struct err *err)
{
    const struct machine *namesake = inventory_find(inventory, name);
    const struct machine *former =
        replaces != NULL ? inventory_find(inventory, replaces) : namesake;
    if (former != NULL && former->kind == MACHINE_POOLER)
        return err_set(err, ERR_INVALID, "%s is a pooler, and --from writes only members",
                       former->name);
    if (former != NULL && namesake != NULL && former != namesake)
        return err_set(err, ERR_INVALID, "the cluster already has %s; choose another name", name);
    if (former != NULL) {
        successor->predecessor = *former;
    } else if (replaces != NULL) {
        if (namesake == NULL || !namesake->votes ||
            derive_find_voter(successor->model.config, replaces) == NULL)
            return err_set(err, ERR_NOT_FOUND, "--replace: cluster %s has no member \"%.80s\"",
                           inventory->scope, replaces);
        successor->predecessor = *namesake;
        (void)text_copy(successor->predecessor.name, LIMIT_NAME, replaces);
    }
    return ERR_OK;
}

/* The model's file is in force, whereas the inventory may have missed a change. */
static enum err_code check_vote(const struct successor *successor, const char *name,
                                bool has_address, struct err *err)
{
    const json_t *model = successor->model.config;
    const struct machine *former = &successor->predecessor;
    const json_t *own = derive_find_voter(model, name),
                 *inherited = derive_find_voter(model, former->name);
    bool managed = json_at_path(model, "pgvigil.etcd.members") != NULL;
    if (former->kind == MACHINE_WITNESS && !managed)
        return err_set(err, ERR_INVALID, "this cluster has an external etcd, and needs no witness");
    if (former->votes && managed && own == NULL && inherited == NULL)
        return err_set(err, ERR_INVALID,
                       "%s has a vote in " INVENTORY_PRIVATE "/cluster.yml, but the copy's "
                       "pgvigil.etcd.members lacks it; name the voter that it succeeds with "
                       "--replace, or correct that file",
                       former->name);
    if (own != NULL && inherited != NULL && own != inherited)
        return err_set(err, ERR_INVALID, "%s has a vote already, and cannot take that of %s too",
                       name, former->name);
    if (!has_address && own != NULL && !derive_voter_is_at(own, former->host))
        return err_set(err, ERR_INVALID,
                       "init knows %s at %s, but the copy has another address; give %s=ADDRESS",
                       name, former->host, name);
    return ERR_OK;
}

/* A copy from before another voter's replacement would give the new member a wrong list. */
static enum err_code check_other_voters(const struct successor *successor,
                                        const struct inventory *inventory, const char *name,
                                        struct err *err)
{
    const json_t *model = successor->model.config;
    for (size_t i = 0; i < inventory->n && json_at_path(model, "pgvigil.etcd.members") != NULL;
         i++) {
        const struct machine *other = &inventory->machines[i];
        if (other->votes && !text_equal(other->name, name) &&
            !text_equal(other->name, successor->predecessor.name) &&
            !derive_voter_is_at(derive_find_voter(model, other->name), other->host))
            return err_set(
                err, ERR_INVALID,
                "init knows the voter %s at %s, but the copy's pgvigil.etcd.members does not. Give the members "
                "that entry and fetch the copy again, or correct " INVENTORY_PRIVATE "/cluster.yml",
                other->name, other->host);
    }
    return ERR_OK;
}

static enum err_code place_machine(struct successor *successor, struct inventory *inventory,
                                   const struct successor_request *request, struct err *err)
{
    const struct machine *former = &successor->predecessor;
    const json_t *model = successor->model.config;
    const char *equals = strchr(request->argument, '=');
    auto_free char *name = mem_strndup(request->argument, strcspn(request->argument, "="));
    if (find_predecessor(successor, inventory, name, request->replaces, err) != ERR_OK)
        return ERR_INVALID;
    if (equals == NULL && former->name[0] == '\0')
        return err_set(err, ERR_NOT_FOUND,
                       "cluster %s has no member \"%.80s\"; to add one, give NAME=ADDRESS",
                       inventory->scope, name);
    if (check_vote(successor, name, equals != NULL, err) != ERR_OK ||
        check_other_voters(successor, inventory, name, err) != ERR_OK)
        return ERR_INVALID;
    const struct machine kind = { .kind = former->kind,
                                  .votes = former->votes ||
                                           derive_find_voter(model, name) != NULL ||
                                           derive_find_voter(model, former->name) != NULL };
    inventory_remove(inventory, former->name);
    inventory_remove(inventory, name);
    if (inventory_append(inventory, kind, name, equals != NULL ? equals + 1 : former->host, err) !=
        ERR_OK)
        return ERR_INVALID;
    successor->machine = inventory_find(inventory, name);
    return ERR_OK;
}

static enum err_code check_is_copy(const struct site *site, const char *from, struct err *err)
{
    char folder[LIMIT_PATH];
    for (size_t i = 0; i < site->inventory.n; i++)
        if (file_is_same(from,
                         path_join(folder, site->directory, site->inventory.machines[i].name)))
            return err_set(err, ERR_INVALID,
                           "%s is init's own folder, which lacks your later changes; copy "
                           "/etc/pgvigil from a data member, and name that copy",
                           from);
    return ERR_OK;
}

enum err_code successor_prepare(struct successor *successor, struct site *site,
                                const struct successor_request *request, struct err *err)
{
    json_t *folder;
    *successor = (struct successor){ .lacking = json_object() };
    enum err_code code = check_is_copy(site, request->from, err);
    if (code == ERR_OK)
        code = model_load(&successor->model, request->from, site->inventory.scope, err);
    if (code == ERR_OK)
        code = place_machine(successor, &site->inventory, request, err);
    if (code != ERR_OK)
        return code;
    const char *predecessor = successor->predecessor.name;
    if (predecessor[0] == '\0' && site_has_folder(site, successor->machine))
        return err_set(err, ERR_CONFLICT, "%s/%s exists; remove it, or choose another name",
                       site->directory, successor->machine->name);
    successor->config = derive_config(successor->model.config, successor->machine, predecessor);
    code = site_prepare_member(site, successor->machine, successor->config, successor->model.ca,
                               &folder, err);
    if (code != ERR_OK)
        return code;
    if (predecessor[0] != '\0')
        site_set_aside(site, predecessor);
    site_set_aside(site, successor->machine->name);
    return model_copy_files(&successor->model, successor->config, folder, successor->lacking, err);
}

void successor_done(struct successor *successor)
{
    model_done(&successor->model);
    json_decref(successor->config);
    json_decref(successor->lacking);
}
