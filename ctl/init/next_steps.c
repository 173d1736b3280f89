#include "ctl/init/next_steps.h"

#include <string.h>

#include "base/clean.h"
#include "ctl/ctl.h"

/* With -k, tar overwrites no file of a member that exists already, and fails. */
static void add_installation(struct text *to, const struct machine *machine)
{
    static const char *const units[] = { [MACHINE_DATA] = "pgvigil",
                                         [MACHINE_WITNESS] = "pgvigil-witness",
                                         [MACHINE_POOLER] = "pgvigil-pooler" };
    const char *config = machine_config_name(machine), *secrets = machine_secrets_name(machine);
    text_addf(to,
              "  tar -cC %s %s %s | ssh root@%s 'cd " INSTALL_DIR
              " && tar -xk && chown -R %s: %s %s && systemctl enable --now %s'\n",
              machine->name, config, secrets, machine->host,
              machine->kind == MACHINE_WITNESS ? "etcd" : "postgres", config, secrets,
              units[machine->kind]);
}

static void add_copy(struct text *to, const struct machine *machine, const char *file)
{
    const char *secrets = machine_secrets_name(machine);
    text_addf(to,
              strchr(machine->host, ':') != NULL
                  ? "  scp -p %s/%s/%s 'root@[%s]:" INSTALL_DIR "/%s/%s'\n"
                  : "  scp -p %s/%s/%s root@%s:" INSTALL_DIR "/%s/%s\n",
              machine->name, secrets, file, machine->host, secrets, file);
}

/* A folder that had to be written again has a new key. Its other files must not replace the machine's. */
static void add_renewal(struct text *to, const struct site *site, const struct machine *machine)
{
    auto_text struct text certificate =
        text_newf(LIMIT_PATH, "%s/%s/" FILE_CERT, machine->name, machine_secrets_name(machine));
    bool has_new_key = json_object_get(site->folders, machine->name) != NULL;
    if (has_new_key)
        add_copy(to, machine, FILE_KEY);
    if (has_new_key || json_object_get(site->replaced, text_str(&certificate)) != NULL)
        add_copy(to, machine, FILE_CERT);
}

static void add_commands(struct text *to, const struct site *site, bool renews)
{
    auto_text struct text commands = text_new(LIMIT_FILE);
    for (size_t i = 0; i < site->inventory.n; i++) {
        const struct machine *machine = &site->inventory.machines[i];
        if (renews)
            add_renewal(&commands, site, machine);
        else if (json_object_get(site->folders, machine->name) != NULL)
            add_installation(&commands, machine);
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

void next_steps_write(struct text *to, const struct site *site, bool renews, bool first_pooler)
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
    if (!is_new && !renews && has_new_witness(site))
        text_add(to, "\nIf the witness has a new name or address, first follow \"Move an etcd vote "
                     "to a new machine\" in the manual.\n");
    add_commands(to, site, renews);
    if (is_new)
        text_addf(to,
                  "\nClients verify the servers with " INVENTORY_CA
                  ". The password of postgres is in " INVENTORY_PRIVATE "/%s.\n"
                  "In " INVENTORY_ADMIN "/, \"pgvigilctl -c " FILE_ADMIN_CONFIG
                  " list\" shows the cluster.\n"
                  "Keep the directory secret, and keep a copy: --add and --renew need it.\n",
                  secret_file_name(SECRET_SUPERUSER));
}
