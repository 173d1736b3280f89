#pragma once
/* Where the cluster's data came from. A restore runs only on empty volumes, so the values of a new
 * cluster are those that made it. The etcd key pgvigil/origin records them, and later values are
 * compared with it. In these functions, `stored` is that key's value, or NULL. */
#include <jansson.h>

#include "controller/kube/kube.h"

struct origin;

/* The arguments are borrowed. */
struct origin *origin_new(struct loop *loop, struct kube *kube, const char *ns,
                          const char *release);
struct origin *origin_free(struct origin *origin);
/* Takes the restore values from the annotations of the settings ConfigMap. */
void origin_read_values(struct origin *origin, const json_t *config_map);
/* The UID of that ConfigMap identifies the installation. NULL: there is none. */
void origin_set_installation(struct origin *origin, const char *uid);

/* Returns what pgvigil/origin should be (new reference). `exists`: that key does, even if it is not
 * JSON. A new installation that asks for the same data takes the record over. */
json_t *origin_build_record(const struct origin *origin, const json_t *stored, bool exists);
/* Empties the Secret `<release>-source-named` if `record` says that this is due. */
void origin_remove_source_mark(struct origin *origin, const json_t *record);

/* Returns why the data is not known to be what the restore values ask for, or NULL. */
const char *origin_wait_reason(const struct origin *origin, const json_t *stored);
/* Returns a warning if only the repository differs from the one that was restored, or NULL. */
const char *origin_source_warning(const struct origin *origin, const json_t *stored);
/* True if the release was reinstalled on the data that its restore values had made before. */
bool origin_restore_was_skipped(const struct origin *origin, const json_t *stored);
