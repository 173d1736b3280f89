#pragma once
/* Threads outside the loop's thread pool, for work that may hang. */

/* Starts a detached thread with all signals blocked. Returns false if it cannot be created. */
bool thread_start_detached(void *(*run)(void *), void *arg);
