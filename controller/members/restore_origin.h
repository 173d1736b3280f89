#pragma once
/* Where the cluster's data came from. A restore runs only on empty volumes, so the values of a new
 * cluster are those that made it. The etcd key pgvigil/origin records them, and later values are
 * compared with it. In these functions, `stored` is that key's value, or NULL. */
#include <jansson.h>

#include "controller/kube/kube.h"

struct restore_origin;

/* The arguments are borrowed. */
struct restore_origin *restore_origin_new(struct loop *loop, struct kube *kube, const char *ns,
                                          const char *release);
struct restore_origin *restore_origin_free(struct restore_origin *origin);
/* Takes the restore values from the annotations of the settings ConfigMap. */
void restore_origin_read_values(struct restore_origin *origin, const json_t *config_map);
/* The UID of that ConfigMap identifies the installation. NULL: there is none. */
void restore_origin_set_installation(struct restore_origin *origin, const char *uid);

/* Returns what pgvigil/origin should be (new reference). `exists`: that key does, even if it is not
 * JSON. A new installation that asks for the same data takes the record over. */
json_t *restore_origin_build_record(const struct restore_origin *origin, const json_t *stored,
                                    bool exists);
/* Empties the Secret `<release>-source-named` if `record` says that this is due. */
void restore_origin_remove_source_mark(struct restore_origin *origin, const json_t *record);

/* Returns why the data is not known to be what the restore values ask for, or NULL. */
const char *restore_origin_wait_reason(const struct restore_origin *origin, const json_t *stored);
/* Returns a warning if only the repository differs from the one that was restored, or NULL. */
const char *restore_origin_source_warning(const struct restore_origin *origin,
                                          const json_t *stored);
/* True if the release was reinstalled on the data that its restore values had made before. */
bool restore_origin_was_skipped(const struct restore_origin *origin, const json_t *stored);
