#pragma once
/* Periodically reads the expiry of every certificate file that a member is configured with. */
#include "sidecar/postgres/postgres.h"

struct certificate_meter;

/* `postgres` is NULL on a witness. It and `config` are borrowed. */
struct certificate_meter *certificate_meter_new(struct loop *loop, struct config *const *config,
                                                const struct postgres *postgres);
struct certificate_meter *certificate_meter_free(struct certificate_meter *meter);
/* Reads the files soon, as after a reload. */
void certificate_meter_refresh(struct certificate_meter *meter);
void certificate_meter_add_alarm(const struct certificate_meter *meter, struct alarms *alarms);
/* Maps each readable file's path to seconds since 1970. May be NULL, and is valid until control
 * returns to the loop. */
json_t *certificate_meter_read(const struct certificate_meter *meter);
