#pragma once
/* A lasting problem that needs an administrator, with its cause and remedy. Plain data. */
#include "controller/core/storage.h"

enum { PROBLEM_TEXT = 1000 };

enum problem_kind {
    PROBLEM_CLAIM_DELETED,
    PROBLEM_MEMBER_MISSING,
    PROBLEM_ROUTING,
    PROBLEM_WATCH,
    PROBLEM_OLD_IMAGE,
    PROBLEM_SHARED_ZONE,
    PROBLEM_COPIES_IN_ONE_ZONE,
    PROBLEM_RESTORE_SKIPPED,
};

struct problem {
    enum problem_kind kind;
    char member[LIMIT_KUBE_NAME]; /* "": the whole release */
    char message[PROBLEM_TEXT];
    char remedy[PROBLEM_TEXT];
    char step[PROBLEM_TEXT]; /* continues the remedy; safe only now, and so not for an Event */
    /* The objects whose Events have the details; "" where there is none */
    char object_uids[CLAIM_KINDS][LIMIT_UID];
};

/* Appends to one of the texts. A text that is too long ends in "...". */
void problem_write(char text[PROBLEM_TEXT], const char *format, ...)
    __attribute__((format(printf, 2, 3)));
