#include "sidecar/hooks/callback_file.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "json/json.h"

#define CALLBACK_FILE "callbacks.json"

enum { PROC_FILE_MAX = 4096, FIELDS_BEFORE_START_TIME = 20 };

static void read_boot_id(struct text *to)
{
    (void)file_read("/proc/sys/kernel/random/boot_id", to, NULL);
}

/* Returns the process's start time, which detects PID reuse, or 0 if there is no such process. */
static json_int_t process_start_time(int pid)
{
    char path[LIMIT_NAME];
    auto_text struct text stat = text_new(PROC_FILE_MAX);
    (void)snprintf(path, sizeof(path), "/proc/%d/stat", pid);
    if (pid <= 1 || file_read(path, &stat, NULL) != ERR_OK)
        return 0;
    const char *at = strrchr(text_str(&stat), ')');
    for (int i = 0; i < FIELDS_BEFORE_START_TIME && at != NULL; i++)
        at = strchr(at + 1, ' ');
    return at != NULL ? strtoll(at, NULL, 10) : 0;
}

static void parse_phase_and_callback(const char *phase, const char *unfinished,
                                     struct callback_state *state)
{
    for (enum callback_phase each = 0; each < CALLBACK_PHASE_MAX; each++)
        if (strcmp(phase, callback_phase_name(each)) == 0)
            state->phase = each;
    for (enum callback_kind each = 0; each < CALLBACK_MAX; each++)
        if (strcmp(unfinished, callback_name(each)) == 0)
            state->unfinished = each;
}

struct callback_state callback_file_take_over(const char *state_dir)
{
    struct callback_state state = { .phase = CALLBACK_SHUT_DOWN };
    char path[LIMIT_PATH];
    auto_text struct text text = text_new(LIMIT_FILE);
    auto_text struct text boot_now = text_new(PROC_FILE_MAX);
    auto_json json_t *json = NULL;
    const char *boot, *phase, *role, *unfinished;
    json_int_t guard, child, started;
    int pid;
    if (file_read(path_join(path, state_dir, CALLBACK_FILE), &text, NULL) != ERR_OK ||
        json_parse(text_str(&text), text.len, path, &json, NULL) != ERR_OK ||
        json_unpack(json, "{s:s,s:s,s:s,s:I,s:I,s:s,s:i,s:I}", "boot", &boot, "phase", &phase,
                    "role", &role, "guard", &guard, "child", &child, "unfinished", &unfinished,
                    "pid", &pid, "started", &started) != 0)
        return state;
    read_boot_id(&boot_now);
    if (strcmp(boot, text_str(&boot_now)) != 0)
        return state;
    if (started != 0 && process_start_time(pid) == started)
        (void)kill(-pid, SIGKILL);
    parse_phase_and_callback(phase, unfinished, &state);
    state.role = member_role_from_name(role);
    state.server = (struct callback_server){ guard, child };
    return state;
}

enum err_code callback_file_write(const char *state_dir, const struct callback_record *record,
                                  struct err *err)
{
    const struct callback_state *state = &record->state;
    auto_text struct text boot = text_new(PROC_FILE_MAX);
    auto_text struct text text = text_new(LIMIT_FILE);
    read_boot_id(&boot);
    auto_json json_t *json =
        json_pack("{s:s,s:s,s:s,s:I,s:I,s:s,s:i,s:I}", "boot", text_str(&boot), "phase",
                  callback_phase_name(state->phase), "role", member_role_name(state->role), "guard",
                  (json_int_t)state->server.guard_since_ms, "child",
                  (json_int_t)state->server.child, "unfinished", callback_name(state->unfinished),
                  "pid", record->pid, "started", process_start_time(record->pid));
    json_write(&text, json);
    return file_replace_in_directory(state_dir, CALLBACK_FILE, &text, err);
}
