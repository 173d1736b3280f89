#include "ctl/init/inventory.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "cluster/member.h"
#include "cluster/sync_state.h"
#include "json/json.h"

#define DIGITS "0123456789"
#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS

enum { VOTERS = 3, LABEL_MAX = 63 };

static const char *const kind_names[] = {
    [MACHINE_DATA] = "data", [MACHINE_WITNESS] = "witness", [MACHINE_POOLER] = "pooler"
};

/* ---- names and hosts ---- */

static enum err_code check_name(const char *name, struct err *err)
{
    if (strspn(name, ALPHANUMERIC) == 0 || name[strspn(name, ALPHANUMERIC "-_.")] != '\0' ||
        strlen(name) >= LIMIT_NAME)
        return err_set(err, ERR_INVALID,
                       "\"%.80s\" is not a valid name; use up to %d letters, digits, \"-\", \"_\" "
                       "and \".\", and begin with a letter or digit",
                       name, LIMIT_NAME - 1);
    if (sync_names_is_reserved(name))
        return err_set(err, ERR_INVALID, "the name %s is reserved; choose another", name);
    return ERR_OK;
}

/* A last label of digits is a mistyped IPv4 address. */
static bool is_host_name(const char *host)
{
    for (size_t len;; host += len + 1) {
        len = strspn(host, ALPHANUMERIC "-_");
        if (len == 0 || len > LABEL_MAX || host[0] == '-' || host[len - 1] == '-')
            return false;
        if (host[len] != '.')
            return host[len] == '\0' && strspn(host, DIGITS) < len;
    }
}

static bool copy_ip_address(const char *text, char ret_host[INVENTORY_HOST_MAX])
{
    struct in6_addr bytes;
    size_t len = strlen(text);
    bool brackets = len > 2 && text[0] == '[' && text[len - 1] == ']';
    auto_free char *bare = brackets ? mem_strndup(text + 1, len - 2) : mem_strdup(text);
    int family = strchr(bare, ':') != NULL ? AF_INET6 : AF_INET;
    return inet_pton(family, bare, &bytes) == 1 &&
           inet_ntop(family, &bytes, ret_host, INVENTORY_HOST_MAX) != NULL;
}

/* Gives each host one spelling, so that duplicates can be found. */
static enum err_code parse_host(const char *text, char ret_host[INVENTORY_HOST_MAX],
                                struct err *err)
{
    if (copy_ip_address(text, ret_host))
        return text_equal(ret_host, "0.0.0.0") || text_equal(ret_host, "::")
                   ? err_set(err, ERR_INVALID, "%s is not an address that others can connect to",
                             text)
                   : ERR_OK;
    if (!is_host_name(text) || !text_copy(ret_host, INVENTORY_HOST_MAX, text))
        return err_set(err, ERR_INVALID,
                       "\"%.80s\" is not an IP address or a host name; give one, without a port",
                       text);
    for (char *c = ret_host; *c != '\0'; c++)
        *c = (char)tolower((unsigned char)*c);
    return ERR_OK;
}

bool inventory_is_loopback(const char *host)
{
    return text_equal(host, "localhost") || text_equal(host, "::1") ||
           (text_starts_with(host, "127.") && text_is_address(host));
}

/* ---- machines ---- */

static enum err_code check_pair(const struct machine *old, const struct machine *new,
                                struct err *err)
{
    char old_slot[LIMIT_NAME], new_slot[LIMIT_NAME];
    member_slot_name(old->name, old_slot);
    member_slot_name(new->name, new_slot);
    if (text_equal(old->name, new->name))
        return err_set(err, ERR_INVALID, "the cluster already has %s; choose another name",
                       old->name);
    if (text_equal(old_slot, new_slot))
        return err_set(err, ERR_INVALID,
                       "PostgreSQL cannot tell the names %s and %s apart; choose another",
                       old->name, new->name);
    if ((old->kind == MACHINE_POOLER) != (new->kind == MACHINE_POOLER))
        return ERR_OK;
    if (text_equal(old->host, new->host))
        return err_set(err, ERR_INVALID,
                       "%s and %s both have the address %s; each needs a machine of its own",
                       old->name, new->name, new->host);
    if (new->kind != MACHINE_POOLER &&
        (inventory_is_loopback(old->host) || inventory_is_loopback(new->host)))
        return err_set(err, ERR_INVALID,
                       "%s and %s cannot reach each other by a loopback address; give addresses "
                       "of their network",
                       old->name, new->name);
    return ERR_OK;
}

enum err_code inventory_append(struct inventory *inventory, struct machine machine,
                               const char *name, const char *host, struct err *err)
{
    if (check_name(name, err) != ERR_OK || parse_host(host, machine.host, err) != ERR_OK)
        return ERR_INVALID;
    if (text_equal(name, INVENTORY_PRIVATE) || text_equal(name, INVENTORY_ADMIN) ||
        text_equal(name, INVENTORY_CA))
        return err_set(err, ERR_INVALID, "init uses the name %s itself; choose another", name);
    text_copy(machine.name, sizeof(machine.name), name);
    for (size_t i = 0; i < inventory->n; i++)
        if (check_pair(&inventory->machines[i], &machine, err) != ERR_OK)
            return ERR_INVALID;
    size_t members = inventory->n - inventory_count(inventory, MACHINE_POOLER);
    if (inventory->n == INVENTORY_MACHINES_MAX ||
        (machine.kind != MACHINE_POOLER && members == LIMIT_MEMBERS))
        return err_set(err, ERR_INVALID, "a cluster has at most %d members and %d machines",
                       LIMIT_MEMBERS, INVENTORY_MACHINES_MAX);
    inventory->machines[inventory->n++] = machine;
    return ERR_OK;
}

void inventory_remove(struct inventory *inventory, const char *name)
{
    size_t kept = 0;
    for (size_t i = 0; i < inventory->n; i++)
        if (!text_equal(inventory->machines[i].name, name))
            inventory->machines[kept++] = inventory->machines[i];
    inventory->n = kept;
}

/* Returns whether it had a vote. */
static bool remove_witness(struct inventory *inventory)
{
    size_t kept = 0;
    bool voted = false;
    for (size_t i = 0; i < inventory->n; i++)
        if (inventory->machines[i].kind == MACHINE_WITNESS)
            voted |= inventory->machines[i].votes;
        else
            inventory->machines[kept++] = inventory->machines[i];
    inventory->n = kept;
    return voted;
}

static size_t count_votes(const struct inventory *inventory)
{
    size_t votes = 0;
    for (size_t i = 0; i < inventory->n; i++)
        votes += inventory->machines[i].votes;
    return votes;
}

enum err_code inventory_start(struct inventory *inventory, const char *scope, struct err *err)
{
    *inventory = (struct inventory){ .n = 0 };
    text_copy(inventory->scope, sizeof(inventory->scope), scope);
    if (strchr(scope, '=') != NULL)
        return err_set(err, ERR_INVALID, "give the cluster's name before the members");
    return check_name(scope, err);
}

enum err_code inventory_add(struct inventory *inventory, enum machine_kind kind,
                            const char *argument, struct err *err)
{
    const char *equals = strchr(argument, '=');
    struct machine machine = { .kind = kind };
    if (equals == NULL)
        return err_set(err, ERR_INVALID, "\"%.80s\": expected NAME=ADDRESS, such as n1=10.0.0.11",
                       argument);
    if (kind == MACHINE_WITNESS && count_votes(inventory) > 0) {
        machine.votes = remove_witness(inventory);
        if (!machine.votes)
            return err_set(err, ERR_INVALID,
                           "this cluster has no witness that a new one could replace");
    }
    auto_free char *name = mem_strndup(argument, (size_t)(equals - argument));
    return inventory_append(inventory, machine, name, equals + 1, err);
}

enum err_code inventory_add_alt_name(struct inventory *inventory, const char *text, struct err *err)
{
    char host[INVENTORY_HOST_MAX];
    if (parse_host(text, host, err) != ERR_OK)
        return ERR_INVALID;
    for (size_t i = 0; i < inventory->n_alt_names; i++)
        if (text_equal(inventory->alt_names[i], host))
            return ERR_OK;
    if (inventory->n_alt_names == INVENTORY_ALT_NAMES_MAX)
        return err_set(err, ERR_INVALID, "a cluster has at most %d further host names",
                       INVENTORY_ALT_NAMES_MAX);
    text_copy(inventory->alt_names[inventory->n_alt_names++], INVENTORY_HOST_MAX, host);
    return ERR_OK;
}

enum err_code inventory_assign_votes(struct inventory *inventory, struct err *err)
{
    size_t data = inventory_count(inventory, MACHINE_DATA);
    size_t witnesses = inventory_count(inventory, MACHINE_WITNESS);
    if (data == 0)
        return err_set(err, ERR_INVALID, "name the data members, such as n1=10.0.0.11");
    if (data + witnesses == 2)
        return err_set(err, ERR_INVALID, "two members lose etcd's quorum when either fails; add %s",
                       witnesses == 0 ? "--witness NAME=ADDRESS" : "a second data member");
    size_t left = VOTERS - witnesses;
    for (size_t i = 0; i < inventory->n; i++) {
        struct machine *machine = &inventory->machines[i];
        bool takes_vote = machine->kind == MACHINE_DATA && left > 0;
        machine->votes = takes_vote || machine->kind == MACHINE_WITNESS;
        left -= takes_vote;
    }
    return ERR_OK;
}

const struct machine *inventory_find(const struct inventory *inventory, const char *name)
{
    for (size_t i = 0; i < inventory->n; i++)
        if (text_equal(inventory->machines[i].name, name))
            return &inventory->machines[i];
    return NULL;
}

size_t inventory_count(const struct inventory *inventory, enum machine_kind kind)
{
    size_t count = 0;
    for (size_t i = 0; i < inventory->n; i++)
        count += inventory->machines[i].kind == kind;
    return count;
}

/* ---- the file ---- */

json_t *inventory_to_json(const struct inventory *inventory)
{
    json_t *machines = json_array(), *alt_names = json_array();
    for (size_t i = 0; i < inventory->n; i++) {
        const struct machine *machine = &inventory->machines[i];
        json_array_append_new(machines, json_pack("{s:s,s:s,s:s,s:b}", "name", machine->name,
                                                  "kind", kind_names[machine->kind], "address",
                                                  machine->host, "votes", machine->votes));
    }
    for (size_t i = 0; i < inventory->n_alt_names; i++)
        json_array_append_new(alt_names, json_string(inventory->alt_names[i]));
    return json_pack("{s:s,s:o,s:o}", "scope", inventory->scope, "machines", machines, "alt_names",
                     alt_names);
}

static enum err_code read_machine(struct inventory *inventory, const json_t *json, struct err *err)
{
    for (size_t kind = 0; kind < sizeof(kind_names) / sizeof(kind_names[0]); kind++)
        if (text_equal(json_string_at(json, "kind"), kind_names[kind]))
            return inventory_append(
                inventory,
                (struct machine){ .kind = (enum machine_kind)kind,
                                  .votes = kind != MACHINE_POOLER && json_true_at(json, "votes") },
                json_string_or_empty(json, "name"), json_string_or_empty(json, "address"), err);
    return err_set(err, ERR_INVALID, "each machine needs the kind data, witness or pooler");
}

enum err_code inventory_from_json(const json_t *json, struct inventory *inventory, struct err *err)
{
    const json_t *item;
    size_t i;
    if (inventory_start(inventory, json_string_or_empty(json, "scope"), err) != ERR_OK)
        return ERR_INVALID;
    json_array_foreach (json_object_get(json, "machines"), i, item)
        if (read_machine(inventory, item, err) != ERR_OK)
            return ERR_INVALID;
    json_array_foreach (json_object_get(json, "alt_names"), i, item)
        if (inventory_add_alt_name(inventory, json_is_string(item) ? json_string_value(item) : "",
                                   err) != ERR_OK)
            return ERR_INVALID;
    return count_votes(inventory) > 0
               ? ERR_OK
               : err_set(err, ERR_INVALID, "no machine has \"votes: true\"; mark etcd's members");
}
