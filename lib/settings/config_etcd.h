#pragma once
/* The sections etcd3 and pgvigil.etcd. */
#include "settings/config.h"

/* The members of managed etcd, and how to reach etcd whoever runs it. */
enum err_code config_complete_etcd(struct config *config, struct text *warnings, struct err *err);
