#include "program/subprocess.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>

#include "base/clean.h"
#include "base/mem.h"

enum { NOT_EXECUTED = 127, TICK_MS = 1000 };

void command_add(struct command_line *command, const char *format, ...)
{
    struct text word = text_new(LIMIT_FILE);
    va_list args;
    assert(command->n < LIMIT_ARGV);
    va_start(args, format);
    text_vaddf(&word, format, args);
    va_end(args);
    command->args[command->n++] = text_take(&word);
}

void command_done(struct command_line *command)
{
    for (size_t i = 0; i < command->n; i++)
        free(command->args[i]);
    *command = (struct command_line){ .n = 0 };
}

static sigset_t handled_signals(void)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGALRM);
    sigaddset(&set, SIGCHLD);
    return set;
}

void subprocess_catch_signals(void)
{
    sigset_t set = handled_signals();
    (void)signal(SIGCHLD, SIG_DFL);
    (void)sigprocmask(SIG_BLOCK, &set, NULL);
}

struct subprocess {
    const struct subprocess_spec *spec;
    int input, output, errors[2], signals;
    pid_t pid; /* 0: it has exited */
    int status;
    bool cancelled;
    struct text line;
};

struct subprocess *subprocess_free(struct subprocess *child)
{
    clean_close(&child->input);
    clean_close(&child->output);
    clean_close(&child->errors[0]);
    clean_close(&child->errors[1]);
    clean_close(&child->signals);
    text_done(&child->line);
    free(child);
    return NULL;
}

void subprocess_signal(const struct subprocess *child, int signum)
{
    if (child->pid > 0)
        (void)kill(child->spec->own_group ? -child->pid : child->pid, signum);
}

static int stop_signal(const struct subprocess_spec *spec)
{
    return spec->stop_signal != 0 ? spec->stop_signal : SIGTERM;
}

[[noreturn]] static void exec_child(const struct subprocess *child, pid_t parent)
{
    const struct subprocess_spec *spec = child->spec;
    int output = spec->output != NULL ? child->output : child->errors[1];
    sigset_t none;
    sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    if (spec->own_group)
        (void)setpgid(0, 0);
    if (prctl(PR_SET_PDEATHSIG, stop_signal(spec)) == 0 && getppid() == parent &&
        dup2(spec->input_fd != 0 ? spec->input_fd : child->input, STDIN_FILENO) >= 0 &&
        dup2(spec->output_fd != 0 ? spec->output_fd : output, STDOUT_FILENO) >= 0 &&
        dup2(child->errors[1], STDERR_FILENO) >= 0)
        execvp(spec->command->args[0], spec->command->args);
    _exit(NOT_EXECUTED);
}

static bool spawn_child(struct subprocess *child)
{
    const char *input = child->spec->input != NULL ? child->spec->input : "";
    pid_t parent = getpid();
    sigset_t set = handled_signals();
    /* Standard input and output are in-memory files, so only one pipe has to be polled. */
    child->input = memfd_create("input", MFD_CLOEXEC);
    child->output = memfd_create("output", MFD_CLOEXEC);
    child->signals = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    if (child->signals < 0 || child->input < 0 || child->output < 0 ||
        pipe2(child->errors, O_CLOEXEC) != 0 ||
        pwrite(child->input, input, strlen(input), 0) != (ssize_t)strlen(input) ||
        fcntl(child->errors[0], F_SETFL, O_NONBLOCK) != 0)
        return false;
    child->pid = fork();
    if (child->pid == 0)
        exec_child(child, parent);
    if (child->pid > 0 && child->spec->own_group) /* whichever process runs first */
        (void)setpgid(child->pid, child->pid);
    return child->pid > 0;
}

enum err_code subprocess_start(const struct subprocess_spec *spec, struct subprocess **ret_child,
                               struct err *err)
{
    struct subprocess *child = mem_struct(struct subprocess);
    *child = (struct subprocess){ spec, -1, -1, { -1, -1 }, -1, .line = text_new(LIMIT_LOG_LINE) };
    if (spawn_child(child)) {
        *ret_child = child;
        return ERR_OK;
    }
    enum err_code code = err_errno(err, errno, "could not start %s", spec->command->args[0]);
    subprocess_free(child);
    return code;
}

static void deliver_line(struct subprocess *child)
{
    const struct subprocess_spec *spec = child->spec;
    int signum = child->line.len > 0 ? spec->line(spec->arg, text_str(&child->line)) : 0;
    if (signum != 0)
        subprocess_signal(child, signum);
    text_clear(&child->line);
}

static bool read_lines(struct subprocess *child)
{
    char bytes[4096];
    ssize_t got = read(child->errors[0], bytes, sizeof(bytes));
    for (ssize_t i = 0; i < got; i++)
        if (bytes[i] == '\n')
            deliver_line(child);
        else
            text_add_bytes(&child->line, bytes + i, 1);
    return got > 0;
}

/* Reaps all exited children, including the orphans that process 1 of a container inherits. */
static void reap_children(struct subprocess *child)
{
    int status;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;)
        for (struct subprocess *one = child; one != NULL; one = one->spec->background_child)
            if (pid == one->pid) {
                one->pid = 0;
                one->status = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
            }
}

static void poll_child(struct subprocess *child)
{
    struct subprocess *background = child->spec->background_child;
    struct signalfd_siginfo info;
    struct pollfd ready[] = { { child->errors[0], POLLIN },
                              { child->signals, POLLIN },
                              { background != NULL ? background->errors[0] : -1, POLLIN } };
    (void)poll(ready, 3, child->spec->tick != NULL ? TICK_MS : -1);
    if (child->spec->tick != NULL)
        child->spec->tick(child->spec->arg);
    (void)read_lines(child);
    if (background != NULL)
        (void)read_lines(background);
    if (read(child->signals, &info, sizeof(info)) != sizeof(info))
        return;
    if (info.ssi_signo == SIGCHLD) {
        reap_children(child);
        return;
    }
    subprocess_signal(child, child->cancelled ? SIGKILL : stop_signal(child->spec));
    child->cancelled = true;
}

static void collect_output(const struct subprocess *child)
{
    char bytes[4096];
    struct text *output = child->spec->output;
    ssize_t got;
    for (off_t at = 0; !output->overflow && (got = pread(child->output, bytes, 4096, at)) > 0;
         at += got)
        text_add_bytes(output, bytes, (size_t)got);
}

enum err_code subprocess_wait(struct subprocess *child, const bool *until, int *ret_status,
                              struct err *err)
{
    const struct subprocess_spec *spec = child->spec;
    const char *program = spec->command->args[0];
    /* Wait for the exit and not for EOF: pgBackRest may leave a process that prefetches WAL. */
    while (child->pid != 0 && (until == NULL || !*until || child->cancelled))
        poll_child(child);
    if (child->pid != 0) {
        *ret_status = -1;
        return ERR_OK;
    }
    while (read_lines(child))
        ;
    deliver_line(child);
    if (child->cancelled)
        return err_set(err, ERR_CANCELLED, "interrupted by a signal while %s was running", program);
    if (child->status == NOT_EXECUTED)
        return err_set(err, ERR_NOT_FOUND, "could not execute %s; check that it is installed",
                       program);
    if (spec->output != NULL)
        collect_output(child);
    if (spec->output != NULL && spec->output->overflow)
        return err_set(err, ERR_LIMIT, "%s printed more than %zu bytes", program,
                       spec->output->max);
    *ret_status = child->status;
    return ERR_OK;
}

enum err_code subprocess_run(const struct subprocess_spec *spec, int *ret_status, struct err *err)
{
    struct subprocess *child = NULL;
    enum err_code code = subprocess_start(spec, &child, err);
    if (child == NULL)
        return code;
    code = subprocess_wait(child, NULL, ret_status, err);
    subprocess_free(child);
    return code;
}

static int collect_message(void *arg, const char *line)
{
    struct text *messages = arg;
    text_addf(messages, "%s%s", messages->len > 0 ? " " : "", line + strspn(line, " \t"));
    return 0;
}

enum err_code subprocess_run_checked(const struct command_line *command, const char *input,
                                     struct text *output, struct err *err)
{
    auto_text struct text messages = text_new(LIMIT_LOG_LINE);
    auto_text struct text unused = text_new(LIMIT_FILE);
    const struct subprocess_spec spec = {
        command,         input,     output != NULL ? output : &unused,
        collect_message, &messages, .own_group = true
    };
    int status = 0;
    enum err_code code = subprocess_run(&spec, &status, err);
    if (code == ERR_NOT_FOUND && messages.len > 0) /* such as the loader's */
        return err_set(err, code, "%s", text_str(&messages));
    if (code != ERR_OK || status == 0)
        return code;
    if (messages.len > 0)
        return err_set(err, ERR_REFUSED, "%s", text_str(&messages));
    return err_set(err, ERR_REFUSED, "%s exited with status %d", command->args[0], status);
}
