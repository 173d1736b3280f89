#pragma once
/* The sections etcd3 and pgvigil.etcd. */
#include "settings/config.h"

/* Reads the managed etcd members, and derives the endpoints of managed or external etcd. */
enum err_code config_complete_etcd(struct config *config, struct text *warnings, struct err *err);
