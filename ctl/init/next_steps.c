#include "ctl/init/next_steps.h"

#include <string.h>

#include "base/clean.h"
#include "ctl/ctl.h"
#include "ctl/init/derive.h"
#include "settings/option.h"

/* With -k, tar overwrites no file of a member that exists already, and fails. */
static void add_installation(struct text *to, const struct site *site,
                             const struct machine *machine)
{
    static const char *const units[] = { [MACHINE_DATA] = "pgvigil",
                                         [MACHINE_WITNESS] = "pgvigil-witness",
                                         [MACHINE_POOLER] = "pgvigil-pooler" };
    auto_text struct text entries = text_new(LIMIT_FILE);
    const char *name;
    json_t *entry;
    json_object_foreach (json_object_get(site->folders, machine->name), name, entry)
        text_addf(&entries, " %s", name);
    text_addf(to,
              "  tar -cC %s%s | ssh root@%s 'cd " INSTALL_DIR
              " && tar -xk && chown -R %s:%s && systemctl enable --now %s'\n",
              machine->name, text_str(&entries), machine->host,
              machine->kind == MACHINE_WITNESS ? "etcd" : "postgres", text_str(&entries),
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
            add_installation(&commands, site, machine);
    }
    if (commands.len > 0)
        text_addf(to, "\nWith pgvigil's package on each machine, run this in %s:\n\n%s",
                  site->directory, text_str(&commands));
}

static bool has_new_member(const struct site *site)
{
    for (size_t i = 0; i < site->inventory.n; i++)
        if (site->inventory.machines[i].kind != MACHINE_POOLER &&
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
    if (!is_new && !renews && has_new_member(site))
        text_add(to,
                 "\nWarning: these files lack every change that was made on the members, such as "
                 "backups and new passwords. Use --from instead of --add; see "
                 "docs/operate/members.md.\n");
    add_commands(to, site, renews);
    if (is_new)
        text_addf(
            to,
            "\nClients verify the servers with " INVENTORY_CA
            ". The password of postgres is in " INVENTORY_PRIVATE "/%s.\n"
            "In " INVENTORY_ADMIN "/, \"pgvigilctl -c " FILE_ADMIN_CONFIG
            " list\" shows the cluster.\n"
            "Keep the directory secret, and keep a copy: --from, --add and --renew need it.\n",
            secret_file_name(SECRET_SUPERUSER));
}

/* ---- a member that is modeled on another ---- */

static void add_list(struct text *to, const char *heading, const struct text *items)
{
    if (items->len > 0)
        text_addf(to, "\n%s\n\n%s", heading, text_str(items));
}

static bool has_backups(const struct successor *successor)
{
    bool enabled;
    return option_read_bool(json_at_path(successor->config, "backup.enabled"), &enabled) && enabled;
}

static void add_preparations(struct text *to, const struct site *site,
                             const struct successor *successor)
{
    auto_text struct text items = text_new(LIMIT_FILE), keys = text_new(LIMIT_FILE);
    const char *name = successor->machine->name, *path;
    const char *model = json_string_or_empty(successor->model.config, "name");
    json_t *key;
    if (successor->predecessor.name[0] != '\0' && text_equal(successor->predecessor.name, name))
        text_addf(&items, "- Make sure that the former %s is off, and stays off.\n", name);
    if (successor->machine->kind == MACHINE_DATA && !text_equal(model, name))
        text_addf(
            &items,
            "- If %s needs tags, a site or a replay delay, add them to %s/%s/" FILE_MEMBER_CONFIG
            ". It does not get those of %s.\n",
            name, site->directory, name, model);
    derive_list_models_addresses(successor->config, successor->model.config, &keys);
    if (keys.len > 0)
        text_addf(&items, "- Check these keys, which have the address of %s: %s.\n", model,
                  text_str(&keys));
    json_object_foreach (successor->lacking, path, key)
        text_addf(&items, "- Provide %s on the machine, for %s.\n", path, json_string_value(key));
    if (has_backups(successor)) {
        const char *folder = json_text_at_path(successor->config, "backup.config_path");
        text_addf(&items,
                  "- Install pgBackRest on the machine, and copy %s/pgbackrest.conf from %s, "
                  "readable only by postgres. If the repository is a directory, mount it.\n",
                  folder[0] != '\0' ? folder : "/etc/pgbackrest", model);
    }
    add_list(to, "First:", &items);
}

static void add_voter_steps(struct text *to, const struct successor *successor)
{
    const char *name = successor->machine->name, *former = successor->predecessor.name;
    const json_t *voter = derive_find_voter(successor->config, name);
    if (voter != NULL && !json_equal(voter, derive_find_voter(successor->model.config, name)))
        text_addf(
            to,
            "- On the other members and the witness, but not on the machine that is replaced, put this entry in place "
            "of %s in pgvigil.etcd.members:\n"
            "    - {name: \"%s\", peer_url: \"%s\", client_url: \"%s\", api_url: \"%s\"}\n"
            "  Then, on one at a time, run \"systemctl reload pgvigil && pkill -KILL -x pgvigil-sidecar\", with "
            "pgvigil-witness as the witness's unit. That checks the file, and keeps PostgreSQL and etcd running.\n"
            "- Correct its address in " INVENTORY_ADMIN "/" FILE_ADMIN_CONFIG ".\n",
            former[0] != '\0' ? former : name, name, json_string_or_empty(voter, "peer_url"),
            json_string_or_empty(voter, "client_url"), json_string_or_empty(voter, "api_url"));
    if (former[0] != '\0' && !text_equal(former, name))
        text_addf(
            to,
            "- If %s still runs, stop it permanently once %s is up. Then run \"pgvigilctl remove-member %s\" on a member.\n",
            former, name, former);
}

static void add_routing_steps(struct text *to, const struct site *site,
                              const struct successor *successor)
{
    const struct machine *machine = successor->machine, *former = &successor->predecessor;
    const json_t *voter = derive_find_voter(successor->model.config, machine->name);
    if (text_equal(machine->name, former->name) && text_equal(machine->host, former->host) &&
        (voter == NULL || derive_voter_is_at(voter, machine->host)))
        return;
    if (json_object_get(successor->config, "pooler") != NULL) {
        auto_json json_t *members = configs_pooler_members(&site->inventory);
        text_add(to, "- Set this in each pooler's " INSTALL_DIR "/pooler.yml:\n    members: ");
        json_write_python(to, members);
        text_add(to, "\n");
    }
    text_addf(
        to, "- Name %s in %s.\n", machine->host,
        machine->kind == MACHINE_DATA
            ? "HAProxy's configuration, in the applications' lists of hosts, and in Prometheus"
            : "Prometheus");
}

void next_steps_write_for_successor(struct text *to, const struct site *site,
                                    const struct successor *successor)
{
    auto_text struct text items = text_new(LIMIT_FILE);
    char time[CTL_UTC_MAX];
    const char *name;
    json_t *aside;
    text_addf(to, "Wrote %s/%s, with the present files of %s. Its certificate expires on %.10s.\n",
              site->directory, successor->machine->name,
              json_string_or_empty(successor->model.config, "name"),
              ctl_format_utc(site->expires.ms / 1000, time));
    json_object_foreach (site->set_aside, name, aside)
        text_addf(to, "The former folder %s is now %s.\n", name, json_string_value(aside));
    add_preparations(to, site, successor);
    add_commands(to, site, false);
    add_voter_steps(&items, successor);
    if (has_backups(successor))
        text_addf(&items,
                  "- On %s, run \"systemctl enable --now pgvigil-backup.timer\". Enable "
                  "pgvigil-verify.timer too if it is to verify the backups.\n",
                  successor->machine->name);
    add_routing_steps(&items, site, successor);
    text_addf(&items, "- Run \"pgvigilctl doctor\", and delete %s, which has passwords.\n",
              successor->model.directory);
    add_list(to, "Then:", &items);
}
