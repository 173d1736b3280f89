#pragma once
#include "settings/config.h"

/* Checks pgvigil.tls and applies it to the managed etcd members, which must have been read. */
enum err_code config_complete_tls(struct config *config, struct err *err);
