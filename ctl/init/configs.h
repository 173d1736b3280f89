#pragma once
/* What "pgvigilctl init" puts into the configuration files and certificates. No I/O.
 *
 * A machine's folder mirrors /etc/pgvigil. Its secrets are in a subfolder, so that a pooler can
 * share a machine with a member, and its unit can hide the member's. */
#include "base/text.h"
#include "ctl/init/inventory.h"

#define INSTALL_DIR "/etc/pgvigil"
#define MEMBER_SECRETS "member"
#define MEMBER_FILE(name) INSTALL_DIR "/" MEMBER_SECRETS "/" name
#define FILE_MEMBER_CONFIG "pgvigil.yml"
#define FILE_CERT "tls.crt"
#define FILE_KEY "tls.key"
#define FILE_ADMIN_CONFIG "ctl.yml"

enum secret { SECRET_REST, SECRET_SUPERUSER, SECRET_REPLICATION, SECRET_REWIND, SECRET_POOLER };
enum { SECRET_COUNT = SECRET_POOLER + 1 };
const char *secret_file_name(enum secret secret);
bool machine_needs_secret(const struct machine *machine, enum secret secret);

/* Names within the machine's folder. */
const char *machine_config_name(const struct machine *machine);
const char *machine_secrets_name(const struct machine *machine);

/* The host in `listen` for all of the machine's addresses. */
const char *machine_wildcard(const struct machine *machine);

/* These return new references. */
json_t *configs_pooler_members(const struct inventory *inventory);
json_t *configs_for_machine(const struct inventory *inventory, const struct machine *machine);
/* For pgvigilctl and patronictl. Its paths are relative, so that the folder can be moved. */
json_t *configs_for_admin(const struct inventory *inventory, const char *rest_password);

/* The subjectAltName of the machine's certificate, as struct pki_leaf takes it. */
struct text configs_certificate_names(const struct inventory *inventory,
                                      const struct machine *machine);
