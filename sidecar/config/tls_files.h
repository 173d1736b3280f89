#pragma once
/* The files behind pgvigil.tls: the member's certificate, and <state_dir>/tls.json, which records
 * the steps that must not be undone by a restart. */
#include "base/err.h"
#include "loop/loop.h"
#include "settings/config.h"
#include "sidecar/core/upkeep/tls_stage.h"

struct tls_certificate {
    char problem[ERR_TEXT_MAX]; /* why other members would reject it; "": they would not */
    char ca[TLS_DIGEST_MAX];
};
/* Reads and checks this member's certificate. Blocks, so call it only at startup and on reload. */
struct tls_certificate tls_certificate_read(const struct config *config);

/* Checks that pgvigil.tls may be absent. Returns ERR_CONFLICT if tls.json shows that this member's
 * cluster uses TLS, and no other etcd certificate is configured. Blocks. */
enum err_code tls_record_check_may_disable(const struct config *config, struct err *err);

struct tls_record;
/* Reads tls.json; blocks. If it does not exist, `ret_state` is the initial state. */
struct tls_record *tls_record_new(struct loop *loop, const char *state_dir,
                                  struct tls_state *ret_state);
struct tls_record *tls_record_free(struct tls_record *record);
/* Writes tls.json in the thread pool if the state has changed. Called in every cycle. */
void tls_record_update(struct tls_record *record, const struct tls_state *state);
