#pragma once
/* Keeps a member whose volumes were last used elsewhere from starting (E7). It runs before the rest
 * of the sidecar is built and serves only the REST API, so nothing can contact the original. */
#include "loop/loop.h"
#include "settings/config.h"
#include "sidecar/api/server.h"

/* Records the addresses and returns at once if they are unchanged. Otherwise runs the loop until an
 * administrator has decided. ERR_CANCELLED: a signal ended the wait. Other errors are
 * api_server_new's. */
enum err_code confirm_address_or_wait(struct loop *loop, const struct config *config,
                                      const struct api_settings *rest, struct err *err);

/* True if a guard already serves this data directory, which is then no copy and is not held. */
bool confirm_address_is_needless(const struct config *config);
