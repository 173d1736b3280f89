#pragma once
/* The REST server's settings from the local configuration, at startup and on reload. */
#include "sidecar/sidecar_internal.h"

struct listen_address {
    char host[LIMIT_URL];
    int port;
};

enum err_code parse_listen(const char *listen, struct listen_address *ret, struct err *err);
struct api_settings api_settings_of(const struct config *config, const struct listen_address *at);
enum err_code sidecar_rest_reload(struct sidecar *sidecar, struct err *err);
