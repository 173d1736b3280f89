#pragma once
/* The top level of the controller. It observes the pods and etcd, decides with the functions in
 * core/, and writes the result. main creates it and the event loop drives it. */
#include "base/err.h"
#include "controller/config/options.h"
#include "loop/loop.h"

struct controller;

/* `options` is borrowed. Fails if the configuration or the credentials are invalid. */
enum err_code controller_new(struct loop *loop, const struct options *options,
                             struct controller **ret_controller, struct err *err);
/* Releases the Lease and then stops the event loop, within one second. */
void controller_stop(struct controller *controller);
struct controller *controller_free(struct controller *controller);

/* Returns the port that serves /metrics, /healthz and /readyz. */
int controller_port(const struct controller *controller);
