#pragma once
/* One connection to PgBouncer's Unix socket, one command at a time. The admin console admits
 * PgBouncer's own user without a password. Rows are delivered singly, so memory does not grow with
 * the number of clients. */
#include <libpq-fe.h>

#include "loop/loop.h"

struct console;

enum console_event {
    CONSOLE_CONNECTED,
    CONSOLE_DONE,
    CONSOLE_REFUSED, /* the command returned an error */
    CONSOLE_LOST,    /* the connection failed; free the console */
};

struct console_spec {
    struct loop *loop;
    const char *dir; /* directory of the Unix socket */
    int port;
    const char *user, *database, *password;      /* all NULL: the admin console */
    void (*row)(void *arg, const PGresult *row); /* must not free the console */
    /* Called from the loop, and may free the console. `error` is "" on success. */
    void (*event)(void *arg, enum console_event event, const char *error);
    void *arg;
};

struct console *console_new(const struct console_spec *spec);
/* Accepts NULL, and returns NULL. */
struct console *console_free(struct console *console);

/* Connected, and no command is under way. False for NULL. */
bool console_idle(const struct console *console);
void console_send(struct console *console, const char *command);
/* A column of a row by name; "" if there is none. */
const char *console_value(const PGresult *row, const char *column);
