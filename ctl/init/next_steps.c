#include "ctl/init/next_steps.h"

#include <string.h>

#include "base/clean.h"
#include "ctl/ctl.h"

static void add_copy(struct text *to, const struct machine *machine, const char *from,
                     const char *into)
{
    text_addf(to,
              strchr(machine->host, ':') != NULL ? "  scp -rp %s 'root@[%s]:" INSTALL_DIR "/%s'\n"
                                                 : "  scp -rp %s root@%s:" INSTALL_DIR "/%s\n",
              from, machine->host, into);
}

static void add_installation(struct text *to, const struct machine *machine)
{
    static const char *const units[] = { [MACHINE_DATA] = "pgvigil",
                                         [MACHINE_WITNESS] = "pgvigil-witness",
                                         [MACHINE_POOLER] = "pgvigil-pooler" };
    auto_text struct text from = text_newf(LIMIT_PATH, "%s/*", machine->name);
    add_copy(to, machine, text_str(&from), "");
    text_addf(to,
              "  ssh root@%s 'cd " INSTALL_DIR
              " && chown -R %s: %s %s && systemctl enable --now %s'\n",
              machine->host, machine->kind == MACHINE_WITNESS ? "etcd" : "postgres",
              machine_config_name(machine), machine_secrets_name(machine), units[machine->kind]);
}

static void add_renewal(struct text *to, const struct site *site, const struct machine *machine)
{
    auto_text struct text into =
        text_newf(LIMIT_PATH, "%s/" FILE_CERT, machine_secrets_name(machine));
    auto_text struct text from = text_newf(LIMIT_PATH, "%s/%s", machine->name, text_str(&into));
    if (json_object_get(site->replaced, text_str(&from)) != NULL)
        add_copy(to, machine, text_str(&from), text_str(&into));
}

static void add_commands(struct text *to, const struct site *site)
{
    auto_text struct text commands = text_new(LIMIT_FILE);
    for (size_t i = 0; i < site->inventory.n; i++) {
        const struct machine *machine = &site->inventory.machines[i];
        if (json_object_get(site->folders, machine->name) != NULL)
            add_installation(&commands, machine);
        else
            add_renewal(&commands, site, machine);
    }
    if (commands.len > 0)
        text_addf(to, "\nWith pgvigil's package on each machine, run this in %s:\n\n%s",
                  site->directory, text_str(&commands));
}

static bool has_new_witness(const struct site *site)
{
    for (size_t i = 0; i < site->inventory.n; i++)
        if (site->inventory.machines[i].kind == MACHINE_WITNESS &&
            json_object_get(site->folders, site->inventory.machines[i].name) != NULL)
            return true;
    return false;
}

void next_steps_write(struct text *to, const struct site *site, bool first_pooler)
{
    char time[CTL_UTC_MAX];
    bool is_new = site->lock < 0;
    text_addf(to, "Wrote the files of cluster %s to %s. The new certificates expire on %.10s.\n",
              site->inventory.scope, site->directory,
              ctl_format_utc(site->expires.ms / 1000, time));
    if (first_pooler)
        text_addf(to,
                  "\nFirst add this to pgvigil.yml on each data member, and run \"systemctl reload "
                  "pgvigil\" there:\n\n  pooler: {password_file: " INSTALL_DIR "/member/%s}\n",
                  secret_file_name(SECRET_POOLER));
    if (!is_new && has_new_witness(site))
        text_add(to, "\nIf the witness has a new name or address, first follow \"Move an etcd vote "
                     "to a new machine\" in the manual.\n");
    add_commands(to, site);
    if (is_new)
        text_addf(to,
                  "\nClients verify the servers with " INVENTORY_CA
                  ". The password of postgres is in " INVENTORY_PRIVATE "/%s.\n"
                  "In " INVENTORY_ADMIN "/, \"pgvigilctl -c " FILE_ADMIN_CONFIG
                  " list\" shows the cluster.\n"
                  "Keep the directory secret, and keep a copy: --add and --renew need it.\n",
                  secret_file_name(SECRET_SUPERUSER));
}
