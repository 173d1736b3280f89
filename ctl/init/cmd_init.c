/* pgvigilctl init: writes the files of a cluster on plain machines. It contacts nothing. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/mem.h"
#include "ctl/ctl.h"
#include "ctl/init/configs.h"
#include "ctl/init/next_steps.h"
#include "ctl/init/site.h"

static enum err_code add_machines(struct inventory *inventory, const struct ctl_args *args,
                                  struct err *err)
{
    enum err_code code = ERR_OK;
    for (size_t i = 1; i < args->n_names && code == ERR_OK; i++)
        code = inventory_add(inventory, MACHINE_DATA, args->names[i], err);
    for (size_t i = 0; i < args->witnesses.count && code == ERR_OK; i++)
        code = inventory_add(inventory, MACHINE_WITNESS, args->witnesses.items[i], err);
    for (size_t i = 0; i < args->poolers.count && code == ERR_OK; i++)
        code = inventory_add(inventory, MACHINE_POOLER, args->poolers.items[i], err);
    return code;
}

static enum err_code add_alt_names(struct inventory *inventory, const struct ctl_args *args,
                                   struct err *err)
{
    enum err_code code = ERR_OK;
    for (size_t i = 0; i < args->alt_names.count && code == ERR_OK; i++)
        code = inventory_add_alt_name(inventory, args->alt_names.items[i], err);
    return code;
}

static enum err_code prepare_cluster(struct site *site, const struct ctl_args *args,
                                     struct err *err)
{
    struct inventory *inventory = &site->inventory;
    if (inventory_start(inventory, args->names[0], err) != ERR_OK ||
        add_machines(inventory, args, err) != ERR_OK ||
        add_alt_names(inventory, args, err) != ERR_OK ||
        inventory_assign_votes(inventory, err) != ERR_OK)
        return ERR_INVALID;
    if (!file_is_absent(site->directory))
        return err_set(
            err, ERR_CONFLICT,
            "%s exists, and init overwrites nothing; use --from, --add or --renew for that "
            "cluster, or --directory for a new one. To correct a cluster that has "
            "never formed, stop its members, remove %s and their files in " INSTALL_DIR
            ", and repeat the command",
            site->directory, site->directory);
    enum err_code code = site_generate(site, err);
    for (size_t i = 0; i < inventory->n && code == ERR_OK; i++)
        code = site_prepare_folder(site, &inventory->machines[i], err);
    return code == ERR_OK ? site_prepare_folder(site, NULL, err) : code;
}

/* The new machines are the last ones, even if a witness has replaced another. */
static enum err_code prepare_additions(struct site *site, const struct ctl_args *args,
                                       struct err *err)
{
    struct inventory *inventory = &site->inventory;
    size_t added = args->n_names - 1 + args->witnesses.count + args->poolers.count;
    enum err_code code = add_machines(inventory, args, err);
    for (size_t i = inventory->n - added; code == ERR_OK && i < inventory->n; i++)
        code = site_has_folder(site, &inventory->machines[i])
                   ? err_set(err, ERR_CONFLICT,
                             "%s/%s exists, and init overwrites nothing; remove it, or choose "
                             "another name",
                             site->directory, inventory->machines[i].name)
                   : site_prepare_folder(site, &inventory->machines[i], err);
    return code;
}

static enum err_code renew(struct site *site, const struct machine *machine, struct err *err)
{
    return site_has_folder(site, machine) ? site_prepare_renewal(site, machine, err)
                                          : site_prepare_folder(site, machine, err);
}

static enum err_code renew_by_name(struct site *site, const char *name, struct err *err)
{
    const struct machine *machine = inventory_find(&site->inventory, name);
    if (machine == NULL && !text_equal(name, INVENTORY_ADMIN))
        return err_set(
            err, ERR_NOT_FOUND,
            "cluster %s has no machine \"%s\"; give the names of folders, or none for all",
            site->inventory.scope, name);
    return renew(site, machine, err);
}

static enum err_code prepare_renewals(struct site *site, const struct ctl_args *args,
                                      struct err *err)
{
    enum err_code code = add_alt_names(&site->inventory, args, err);
    for (size_t i = 1; i < args->n_names && code == ERR_OK; i++)
        code = renew_by_name(site, args->names[i], err);
    if (args->n_names > 1)
        return code;
    for (size_t i = 0; i < site->inventory.n && code == ERR_OK; i++)
        code = renew(site, &site->inventory.machines[i], err);
    return code == ERR_OK ? renew(site, NULL, err) : code;
}

static enum err_code load(struct site *site, const char *scope, struct err *err)
{
    enum err_code code = site_load(site, err);
    if (code == ERR_OK && !text_equal(site->inventory.scope, scope))
        return err_set(err, ERR_INVALID, "%s has the files of cluster %s, not of %s",
                       site->directory, site->inventory.scope, scope);
    return code;
}

static enum err_code write_successor(struct site *site, const struct ctl_args *args,
                                     struct err *err)
{
    const struct successor_request request = { args->from, args->names[1], args->replace };
    struct successor successor;
    auto_text struct text steps = text_new(LIMIT_FILE);
    enum err_code code = load(site, args->names[0], err);
    if (code != ERR_OK)
        return code;
    code = successor_prepare(&successor, site, &request, err);
    if (code == ERR_OK)
        code = site_write(site, err);
    if (code == ERR_OK)
        next_steps_write_for_successor(&steps, site, &successor);
    fputs(text_str(&steps), stdout);
    successor_done(&successor);
    return code;
}

static enum err_code run(struct site *site, const struct ctl_args *args, struct err *err)
{
    bool exists = args->add || args->renew;
    enum err_code code = exists ? load(site, args->names[0], err) : ERR_OK;
    bool first_pooler = args->add && args->poolers.count > 0 &&
                        inventory_count(&site->inventory, MACHINE_POOLER) == 0;
    if (code == ERR_OK)
        code = args->add     ? prepare_additions(site, args, err)
               : args->renew ? prepare_renewals(site, args, err)
                             : prepare_cluster(site, args, err);
    if (code == ERR_OK)
        code = site_write(site, err);
    if (code != ERR_OK)
        return code;
    auto_text struct text steps = text_new(LIMIT_FILE);
    next_steps_write(&steps, site, args->renew, first_pooler);
    fputs(text_str(&steps), stdout);
    return ERR_OK;
}

int ctl_cmd_init(struct ctl *ctl)
{
    const struct ctl_args *args = &ctl->args;
    auto_free char *directory =
        mem_strdup(args->directory != NULL ? args->directory : args->names[0]);
    for (size_t len = strlen(directory); len > 1 && directory[len - 1] == '/'; len--)
        directory[len - 1] = '\0';
    /* Nothing renews these certificates, and a renewal would keep the keys. */
    int days = args->days != NULL ? (int)strtol(args->days, NULL, 10) : PKI_DAYS_OF_CA;
    struct site *site = site_new(directory, clock_wall(), days);
    struct err err;
    enum err_code code =
        args->from != NULL ? write_successor(site, args, &err) : run(site, args, &err);
    site_free(site);
    if (code == ERR_OK)
        return CTL_OK;
    text_make_printable(err.text);
    return ctl_fail("%s", err.text);
}
