#pragma once
/* A restore in place signs its entry in the timeline history file, which later timelines inherit. So
 * the archive alone shows that the cluster itself went back, when, and from which timeline. */
#include "base/instant.h"
#include "base/text.h"

struct restore_mark {
    uint32_t timeline; /* the one that the restore began; 0: there is no mark */
    uint32_t left;     /* the one that it abandoned */
    struct wall at;
};

/* Returns the last mark in the text of a history file. */
struct restore_mark restore_mark_find(const char *history);
/* Appends `history` with the mark in front of its last entry's reason. */
void restore_mark_add(const char *history, const struct restore_mark *mark, struct text *to);
