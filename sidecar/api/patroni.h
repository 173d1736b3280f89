#pragma once
/* The Patroni version reported in the member key and the REST API. Clients require dotted integers
 * and at least 4.0. */
#define PATRONI_VERSION "4.1.4"
