#pragma once
/* The command line of pgvigil-upgrade. The strings point into argv. */

#include "base/err.h"

enum upgrade_command { COMMAND_CHECK, COMMAND_PREPARE, COMMAND_RUN, COMMAND_IMPORT, COMMAND_FILES };

struct upgrade_options {
    enum upgrade_command command;
    const char *old_data, *new_data, *old_bin, *new_bin;
    const char *new_wal; /* NULL: inside new_data */
    const char *member_slots;
    const char *warning;    /* may be NULL */
    const char *lost_slots; /* NULL: a logical slot that cannot be kept fails the upgrade */
    const char *user, *scratch, *accept;
    int to, hold_s, timeout_s; /* 0: not given */
    bool json;
};

extern const char upgrade_usage[];

/* `argv` excludes the program's name. Fails with ERR_INVALID. */
enum err_code upgrade_options_parse(int argc, const char *const *argv,
                                    struct upgrade_options *ret_options, struct err *err);
/* Whether --accept has this word. */
bool upgrade_options_accept(const struct upgrade_options *options, const char *word);
