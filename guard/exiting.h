#pragma once
/* G1: proves that a dying tree can do nothing any more, before its processes can be reaped.
 *
 * A killed process first unmaps its memory, which takes tens of milliseconds for each backend of a server
 * with large shared buffers. The kernel marks it as exiting before that, once it can no longer return
 * to user space. */
#include <stdbool.h>

/* Is every descendant of this process exiting? False whenever /proc does not show that. Only for the
 * thread that reaps, and only in a child subreaper. */
bool exiting_all_descendants(void);
