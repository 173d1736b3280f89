#pragma once
/* Threads beside the loop and its pool, for work that may hang. */
#include <stdbool.h>

/* Nobody waits for the thread, and it receives no signals. False: no thread is available. */
bool thread_start_detached(void *(*run)(void *), void *arg);
