#include "ctl/init/site.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/mem.h"
#include "ctl/init/tree.h"
#include "http/certificate.h"
#include "settings/password.h"
#include "settings/yaml.h"
#include "json/json.h"

#define FILE_CA_KEY "ca.key"
#define FOLDER_FORMER INVENTORY_PRIVATE "/former"
#define FILE_INVENTORY "cluster.yml"

struct site *site_new(const char *directory, struct wall now, int days)
{
    struct site *site = mem_struct(struct site);
    site->directory = directory;
    site->now = now;
    site->days = days;
    site->lock = -1;
    site->folders = json_object();
    site->replaced = json_object();
    site->set_aside = json_object();
    return site;
}

struct site *site_free(struct site *site)
{
    if (site == NULL)
        return NULL;
    if (site->lock >= 0)
        close(site->lock);
    pki_pair_done(&site->ca);
    for (size_t i = 0; i < SECRET_COUNT; i++)
        password_free(site->passwords[i]);
    json_decref(site->folders);
    json_decref(site->replaced);
    json_decref(site->set_aside);
    free(site);
    return NULL;
}

/* ---- the CA and the passwords ---- */

enum err_code site_generate(struct site *site, struct err *err)
{
    auto_text struct text name =
        text_newf(LIMIT_PATH, "pgvigil CA of %.48s", site->inventory.scope);
    for (size_t i = 0; i < SECRET_COUNT; i++)
        site->passwords[i] = password_generate();
    return pki_make_ca(text_str(&name), site->now, &site->ca, err);
}

static enum err_code read_text(const struct site *site, const char *name, char **ret_text,
                               struct err *err)
{
    char path[LIMIT_PATH];
    auto_text struct text text = text_new(LIMIT_FILE);
    enum err_code code = file_read(path_join(path, site->directory, name), &text, err);
    if (code == ERR_OK)
        *ret_text = text_take(&text);
    return code;
}

static enum err_code read_inventory(struct site *site, struct err *err)
{
    static const char name[] = INVENTORY_PRIVATE "/" FILE_INVENTORY;
    auto_free char *yaml = NULL;
    auto_json json_t *json = NULL;
    enum err_code code = read_text(site, name, &yaml, err);
    if (code == ERR_OK)
        code = yaml_parse_hand_edited(yaml, strlen(yaml), name, &json, NULL, err);
    if (code == ERR_OK && inventory_from_json(json, &site->inventory, err) != ERR_OK)
        code = err_wrap(err, "%s/%s", site->directory, name);
    return code;
}

static enum err_code lock_directory(struct site *site, struct err *err)
{
    site->lock = open(site->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (site->lock < 0)
        return err_errno(err, errno, "name the directory that init wrote with --directory; %s",
                         site->directory);
    if (flock(site->lock, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        return err_set(err, ERR_CONFLICT, "another init is changing %s; try again",
                       site->directory);
    return ERR_OK;
}

enum err_code site_load(struct site *site, struct err *err)
{
    char private[LIMIT_PATH], path[LIMIT_PATH];
    enum err_code code = lock_directory(site, err);
    if (code == ERR_OK)
        code = read_inventory(site, err);
    if (code == ERR_OK)
        code = read_text(site, INVENTORY_CA, &site->ca.cert, err);
    if (code == ERR_OK)
        code = read_text(site, INVENTORY_PRIVATE "/" FILE_CA_KEY, &site->ca.key, err);
    path_join(private, site->directory, INVENTORY_PRIVATE);
    for (size_t i = 0; i < SECRET_COUNT && code == ERR_OK; i++)
        code = password_read_file(path_join(path, private, secret_file_name((enum secret)i)),
                                  &site->passwords[i], err);
    if (code == ERR_NOT_FOUND)
        return err_wrap(err, "init needs the whole directory that it wrote; restore your copy");
    return code;
}

/* ---- folders ---- */

static json_t *yaml_file(json_t *tree)
{
    auto_json json_t *owned = tree;
    auto_text struct text text = text_new(LIMIT_FILE);
    yaml_write(&text, owned);
    return json_string(text_str(&text));
}

static void add_password(json_t *folder, const struct site *site, enum secret secret)
{
    json_object_set_new(folder, secret_file_name(secret),
                        json_sprintf("%s\n", site->passwords[secret]));
}

static const char *folder_name(const struct machine *machine)
{
    return machine != NULL ? machine->name : INVENTORY_ADMIN;
}

/* `key` is NULL for a new one. A pooler's certificate is of no use as a client of etcd. */
static enum err_code issue(struct site *site, const struct machine *machine, const char *key,
                           struct pki_pair *ret_pair, struct err *err)
{
    auto_text struct text names =
        machine != NULL ? configs_certificate_names(&site->inventory, machine) : text_new(0);
    const struct pki_leaf leaf = { .common_name = folder_name(machine),
                                   .names = names.data,
                                   .server = machine != NULL,
                                   .server_only =
                                       machine != NULL && machine->kind == MACHINE_POOLER,
                                   .days = site->days,
                                   .key = key };
    struct pki_facts ca, facts;
    if (pki_make_leaf(site->ca.cert, site->ca.key, &leaf, site->now, ret_pair, err) != ERR_OK)
        return err_wrap(err, "%s", leaf.common_name);
    const struct http_tls_pem pem = { .ca = site->ca.cert,
                                      .cert = ret_pair->cert,
                                      .key = ret_pair->key };
    const struct certificate_requirements needs = { .server = leaf.server,
                                                    .client = !leaf.server_only };
    if (certificate_check(&pem, &needs, err) != ERR_OK ||
        !pki_read_certificate_info(site->ca.cert, &ca) ||
        !pki_read_certificate_info(ret_pair->cert, &facts)) {
        pki_pair_done(ret_pair);
        return err_set(err, ERR_INVALID,
                       "%s/" INVENTORY_CA " has expired, or " INVENTORY_PRIVATE "/" FILE_CA_KEY
                       " is not its key; restore your copy, or replace the CA",
                       site->directory);
    }
    site->expires = facts.until.ms < ca.until.ms ? facts.until : ca.until;
    return ERR_OK;
}

bool site_has_folder(const struct site *site, const struct machine *machine)
{
    char path[LIMIT_PATH];
    return !file_is_absent(path_join(path, site->directory, folder_name(machine)));
}

enum err_code site_prepare_folder(struct site *site, const struct machine *machine, struct err *err)
{
    struct pki_pair pair;
    enum err_code code = issue(site, machine, NULL, &pair, err);
    if (code != ERR_OK)
        return code;
    json_t *folder = json_pack("{s:s,s:s,s:s}", INVENTORY_CA, site->ca.cert, FILE_CERT, pair.cert,
                               FILE_KEY, pair.key);
    pki_pair_done(&pair);
    if (folder == NULL)
        return err_set(err, ERR_INVALID, "%s/" INVENTORY_CA " is not text", site->directory);
    if (machine == NULL) {
        json_object_set_new(
            folder, FILE_ADMIN_CONFIG,
            yaml_file(configs_for_admin(&site->inventory, site->passwords[SECRET_REST])));
    } else {
        for (size_t i = 0; i < SECRET_COUNT; i++)
            if (machine_needs_secret(machine, (enum secret)i))
                add_password(folder, site, (enum secret)i);
        folder = json_pack("{s:o,s:o}", machine_config_name(machine),
                           yaml_file(configs_for_machine(&site->inventory, machine)),
                           machine_secrets_name(machine), folder);
    }
    json_object_set_new(site->folders, folder_name(machine), folder);
    return ERR_OK;
}

enum err_code site_prepare_renewal(struct site *site, const struct machine *machine,
                                   struct err *err)
{
    char folder[LIMIT_PATH], path[LIMIT_PATH];
    auto_free char *key = NULL;
    struct pki_pair pair;
    path_join(folder, folder_name(machine), machine != NULL ? machine_secrets_name(machine) : ".");
    enum err_code code = read_text(site, path_join(path, folder, FILE_KEY), &key, err);
    if (code == ERR_NOT_FOUND)
        return err_wrap(err, "restore the key, or remove the folder %s to have it written again",
                        folder_name(machine));
    if (code == ERR_OK)
        code = issue(site, machine, key, &pair, err);
    if (code != ERR_OK)
        return code;
    json_object_set_new(site->replaced, path_join(path, folder, FILE_CERT), json_string(pair.cert));
    pki_pair_done(&pair);
    return ERR_OK;
}

enum err_code site_prepare_member(struct site *site, const struct machine *machine, json_t *config,
                                  const char *trusted, json_t **ret_folder, struct err *err)
{
    char path[LIMIT_PATH];
    auto_free char *key = NULL;
    struct pki_pair pair;
    enum err_code code =
        read_text(site, path_join(path, machine->name, MEMBER_SECRETS "/" FILE_KEY), &key, err);
    if (code == ERR_OK || code == ERR_NOT_FOUND)
        code = issue(site, machine, key, &pair, err);
    if (code != ERR_OK)
        return code;
    json_t *secrets = certificate_is_trusted(pair.cert, trusted)
                          ? json_pack("{s:s,s:s,s:s}", INVENTORY_CA, trusted, FILE_CERT, pair.cert,
                                      FILE_KEY, pair.key)
                          : NULL;
    pki_pair_done(&pair);
    if (secrets == NULL)
        return err_set(err, ERR_INVALID,
                       "the member in the copy does not trust the CA in %s; name the directory of "
                       "the cluster's present CA with --directory",
                       site->directory);
    *ret_folder = json_pack("{s:o,s:o}", FILE_MEMBER_CONFIG, yaml_file(json_incref(config)),
                            MEMBER_SECRETS, secrets);
    json_object_set_new(site->folders, machine->name, *ret_folder);
    return ERR_OK;
}

void site_set_aside(struct site *site, const char *name)
{
    char path[LIMIT_PATH];
    if (file_is_absent(path_join(path, site->directory, name)))
        return;
    for (unsigned number = 1;; number++) {
        auto_json json_t *aside = json_sprintf(FOLDER_FORMER "/%s.%u", name, number);
        json_object_set(site->set_aside, name, aside);
        if (!file_exists(path_join(path, site->directory, json_string_value(aside))))
            return;
    }
}

/* ---- writing ---- */

static enum err_code move_aside(const struct site *site, struct err *err)
{
    char folder[LIMIT_PATH], aside[LIMIT_PATH];
    enum err_code code = ERR_OK;
    const char *name;
    json_t *target;
    json_object_foreach (site->set_aside, name, target) {
        if (code == ERR_OK)
            code = dir_make(path_join(aside, site->directory, FOLDER_FORMER), 0700, err);
        if (code == ERR_OK)
            code = dir_rename(path_join(folder, site->directory, name),
                              path_join(aside, site->directory, json_string_value(target)), err);
    }
    return code;
}

static void move_back(const struct site *site)
{
    char folder[LIMIT_PATH], aside[LIMIT_PATH];
    const char *name;
    json_t *target;
    json_object_foreach (site->set_aside, name, target)
        (void)dir_rename(path_join(aside, site->directory, json_string_value(target)),
                         path_join(folder, site->directory, name), NULL);
}

static enum err_code write_new_directory(struct site *site, json_t *inventory, struct err *err)
{
    json_t *private = json_pack("{s:s,s:O}", FILE_CA_KEY, site->ca.key, FILE_INVENTORY, inventory);
    for (size_t i = 0; i < SECRET_COUNT; i++)
        add_password(private, site, (enum secret)i);
    json_object_set_new(site->folders, INVENTORY_PRIVATE, private);
    json_object_set_new(site->folders, INVENTORY_CA, json_string(site->ca.cert));
    return tree_create(site->directory, site->folders, err);
}

enum err_code site_write(struct site *site, struct err *err)
{
    auto_json json_t *inventory = yaml_file(inventory_to_json(&site->inventory));
    if (site->lock < 0)
        return write_new_directory(site, inventory, err);
    json_object_set(site->replaced, INVENTORY_PRIVATE "/" FILE_INVENTORY, inventory);
    enum err_code code = move_aside(site, err);
    if (code == ERR_OK)
        code = tree_update(site->directory, site->folders, site->replaced, err);
    if (code != ERR_OK)
        move_back(site);
    return code;
}
