#pragma once
/* pg_rewind fails at a file that it cannot write, and at a symbolic link where the source has a file
 * or directory. TLS keys and log directories are the usual cases. The originals wait in
 * <data>.rewind-kept while pg_rewind works on writable copies. Thread pool only. */
#include "sidecar/postgres/datadir/place.h"

enum err_code obstacles_remove(const struct place *place, struct err *err);
/* Also after the clone that follows an interrupted rewind. */
enum err_code obstacles_restore(const struct place *place, struct err *err);
