#pragma once
/* The setting require_client_tls. It turns the pg_hba lines that end in CLIENT_TLS_MARK from host
 * into hostssl. The chart marks its own lines so; the user's stay as they are. Earlier releases take
 * the mark for the comment that it is. */
#include "base/text.h"
#include "settings/config.h"
#include "settings/settings.h"

#define CLIENT_TLS_SETTING "require_client_tls"
#define CLIENT_TLS_MARK "# hostssl with " CLIENT_TLS_SETTING

bool client_tls_line_is_marked(const char *line);
/* Adds a marked line as hostssl, and one that rejects the same clients without TLS. They would
 * otherwise fall through to a later line, which may ask for no password. */
void client_tls_add_secured(struct text *to, const char *line);
/* True if the line that admits all users is marked, so that the setting decides for them. */
bool client_tls_decides_for_all(const struct settings *settings);
/* The setting has no effect on a server without TLS, which would then admit nobody. */
bool client_tls_is_required(const struct config *config, const struct settings *settings);
/* True if the cluster is configured to start empty and with TLS, and so begins with the setting.
 * Any other may have earlier clients, which it would lock out. */
bool client_tls_suits_new_cluster(const struct config *config, const struct settings *settings);
/* Returns a new /config for data that has none: the defaults, with this setting and require_https
 * where they suit. */
json_t *client_tls_first_config(const struct config *config, const struct settings *settings);
