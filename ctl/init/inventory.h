#pragma once
/* The machines of a cluster that "pgvigilctl init" writes files for: their names, addresses and
 * etcd votes. Every name and host in an inventory has been checked, so it is safe as a file name,
 * in a URL, in a certificate and in a shell command. No I/O. */
#include <jansson.h>
#include <stddef.h>

#include "base/err.h"
#include "base/limits.h"

/* Folders beside those of the machines. */
#define INVENTORY_PRIVATE "private"
#define INVENTORY_ADMIN "admin"
#define INVENTORY_CA "ca.crt"

enum { INVENTORY_MACHINES_MAX = 48, INVENTORY_ALT_NAMES_MAX = 16, INVENTORY_HOST_MAX = 201 };

enum machine_kind { MACHINE_DATA, MACHINE_WITNESS, MACHINE_POOLER };

struct machine {
    enum machine_kind kind;
    char name[LIMIT_NAME];
    char host[INVENTORY_HOST_MAX]; /* an IPv6 address has no brackets */
    bool votes;
};

struct inventory {
    char scope[LIMIT_NAME];
    size_t n;
    struct machine machines[INVENTORY_MACHINES_MAX];
    size_t n_alt_names; /* further hosts by which clients reach the database */
    char alt_names[INVENTORY_ALT_NAMES_MAX][INVENTORY_HOST_MAX];
};

/* These fail with ERR_INVALID, and a message that has the remedy. */
enum err_code inventory_start(struct inventory *inventory, const char *scope, struct err *err);
/* `argument` is NAME=HOST. A witness takes the place of the former one. */
enum err_code inventory_add(struct inventory *inventory, enum machine_kind kind,
                            const char *argument, struct err *err);
/* Takes the kind and the vote from `machine`. */
enum err_code inventory_append(struct inventory *inventory, struct machine machine,
                               const char *name, const char *host, struct err *err);
enum err_code inventory_add_alt_name(struct inventory *inventory, const char *host,
                                     struct err *err);
/* For a new cluster: the witness, if there is one, and the first data members vote, three in all, or a single one. */
enum err_code inventory_assign_votes(struct inventory *inventory, struct err *err);

/* `name` must not point into the inventory. */
void inventory_remove(struct inventory *inventory, const char *name);

bool inventory_is_loopback(const char *host);
const struct machine *inventory_find(const struct inventory *inventory, const char *name);
size_t inventory_count(const struct inventory *inventory, enum machine_kind kind);

json_t *inventory_to_json(const struct inventory *inventory);
/* Checks everything again, because the file may have been edited. */
enum err_code inventory_from_json(const json_t *json, struct inventory *inventory, struct err *err);
