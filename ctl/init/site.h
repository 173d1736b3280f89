#pragma once
/* The directory that "pgvigilctl init" keeps for a cluster:
 *
 *   ca.crt      for clients
 *   private/    the CA's key, the passwords and the inventory; no machine gets it
 *   private/former/   the folders of replaced members
 *   admin/      for pgvigilctl and patronictl
 *   NAME/       for each machine, see configs.h
 *
 * New files are collected in memory, so that an error in any of them leaves the disk as it was. */
#include "base/instant.h"
#include "ctl/init/configs.h"
#include "pki/pki.h"

struct site {
    const char *directory; /* borrowed */
    struct wall now;
    int days; /* lifetime of new certificates, as in struct pki_leaf */
    struct inventory inventory;
    struct pki_pair ca;
    char *passwords[SECRET_COUNT];
    int lock;            /* the locked directory, or -1 for a new one */
    json_t *folders;     /* to be created: {name: {file: content, subfolder: {…}}} */
    json_t *replaced;    /* {path: content} */
    json_t *set_aside;   /* {name of a folder: the path that it gets} */
    struct wall expires; /* of the last certificate that was issued */
};

struct site *site_new(const char *directory, struct wall now, int days);
struct site *site_free(struct site *site);

/* Generates the CA and the passwords for the inventory. */
enum err_code site_generate(struct site *site, struct err *err);
/* Locks an existing directory, and reads the inventory, the CA and the passwords. */
enum err_code site_load(struct site *site, struct err *err);

/* In these, a NULL machine stands for the folder admin. */
bool site_has_folder(const struct site *site, const struct machine *machine);
enum err_code site_prepare_folder(struct site *site, const struct machine *machine,
                                  struct err *err);
/* The key is kept, so that a running member never sees a certificate with the wrong key. */
enum err_code site_prepare_renewal(struct site *site, const struct machine *machine,
                                   struct err *err);

/* Prepares a member's folder with this configuration and these trusted CAs, and with no password.
 * `ret_folder` is borrowed. The key of an existing folder is kept, because a machine may have it,
 * and --renew certifies the folder's key. */
enum err_code site_prepare_member(struct site *site, const struct machine *machine, json_t *config,
                                  const char *trusted, json_t **ret_folder, struct err *err);
/* If that folder exists, site_write moves it to private/former first. */
void site_set_aside(struct site *site, const char *name);

/* Writes what was prepared, and the inventory. A new directory or folder appears whole, or not at all. */
enum err_code site_write(struct site *site, struct err *err);
