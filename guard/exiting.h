#pragma once
/* Proves that killed processes can no longer run any code, before they can be reaped (G1).
 *
 * A killed process first unmaps its memory, which takes tens of milliseconds for each backend of a
 * server with large shared buffers. The kernel marks it as exiting before that, once it can no
 * longer return to user space. */

/* Returns true only if /proc shows that every descendant of this process is exiting. The caller
 * must be a child subreaper, and must call from the thread that reaps. */
bool all_descendants_are_exiting(void);

/* Lowers their CPU priority, after all_descendants_are_exiting has returned true. The sidecar
 * releases the leader key and serves the unsent WAL while they unmap their memory. */
void deprioritize_exiting_children(void);
