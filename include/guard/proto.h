#pragma once
/* The protocol between the guard and the sidecar. Each SEQPACKET frame is one message in host byte
 * order: a proto_header, a fixed-layout struct that depends on the type, and for some types
 * NUL-terminated strings. frame.h reads and writes frames.
 *
 * Every frame carries the protocol version. Each side supports its own version and the previous
 * released one. The sidecar sends its own in the handshake, the guard answers with the negotiated
 * version, and all further frames carry that. Within a version, fields may only be appended to a
 * struct; readers ignore trailing bytes. */
#include <stdint.h>

#include "base/limits.h"

enum {
    PROTO_MAGIC = 0x70766764,
    PROTO_VERSION = 2,
    PROTO_VERSION_MIN = 2,         /* the first version that was released */
    PROTO_FRAME_MAX = LIMIT_FRAME, /* bytes of a frame */
    PROTO_ARGV_MAX = LIMIT_ARGV,
    PROTO_ENV_MAX = 256,
    PROTO_TEXT_MAX = 256, /* bytes of a reply's text, including the NUL */
    PROTO_FAILURE_MAX = 384,
    PROTO_DEVICE_MAX = 512,
    PROTO_CHUNK_MAX = 8192, /* bytes of a tool's output in one frame */
};

/* "Sidecar" marks a request, which the guard answers with one PROTO_REPLY of the same id. "Guard"
 * marks a frame from the guard. The body, if any, is listed first. */
enum proto_type {
    PROTO_NONE,
    PROTO_HELLO,    /* sidecar: first frame, answered by WELCOME; locks out any previous sidecar */
    PROTO_OBSERVE,  /* sidecar: first frame of a read-only client, answered by one STATUS */
    PROTO_WELCOME,  /* guard: proto_welcome */
    PROTO_STATUS,   /* guard: proto_status; sent on every change, ahead of the related reply */
    PROTO_REPLY,    /* guard: proto_reply, text */
    PROTO_DEADLINE, /* sidecar: proto_deadline */
    PROTO_SUSPEND,  /* sidecar: proto_suspend; suspends fencing in a pause (L8) */
    PROTO_START,    /* sidecar: proto_start, argv, env, cwd */
    PROTO_SIGNAL,   /* sidecar: proto_signal */
    PROTO_KILL,     /* sidecar: kill the child and all its descendants */
    PROTO_HANDED_OVER, /* sidecar: its role is handed over, so the guard may stop the child (G2) */
    PROTO_STOP,        /* sidecar: has the effect of a stop signal */
    PROTO_RUN,         /* sidecar: proto_run, argv, env, cwd; OUTPUT and EXIT then carry its id */
    PROTO_RUN_CANCEL,  /* sidecar: kill the running tool */
    PROTO_OUTPUT,      /* guard: bytes that the tool printed */
    PROTO_EXIT,        /* guard: proto_exit */
    PROTO_FENCED,      /* guard: another sidecar has taken over; the last frame (L7) */
    PROTO_LOCK,        /* sidecar: lock the data directory (G3) */
    PROTO_FAILURE,     /* guard: proto_failure, after the status */
    /* Sidecar: proto_watchdog, repeated to ping the device (G4). The reply is PROTO_SYSTEM if the
     * device does not work. */
    PROTO_WATCHDOG,
    PROTO_TYPE_MAX,
};

enum proto_code {
    PROTO_OK,
    PROTO_REFUSED,
    PROTO_INVALID,
    PROTO_SYSTEM,
    PROTO_OTHER_DATA,
    PROTO_OTHER_SCOPE
};
enum proto_child { PROTO_CHILD_NONE, PROTO_CHILD_RUNNING, PROTO_CHILD_DYING };
enum proto_end { PROTO_END_EXITED, PROTO_END_DEADLINE, PROTO_END_CANCELLED };

enum proto_flag {
    PROTO_HAS_DEADLINE = 1,
    PROTO_FENCING_SUSPENDED = 2,
    PROTO_KILLED_BY_DEADLINE = 4,
    PROTO_STOP_REQUESTED = 8,
    PROTO_LOCK_HELD = 16,
    PROTO_NO_DEADLINE = 32, /* the child is etcd, which is never fenced */
    PROTO_EXITING = 64,     /* dying, and no remaining process can run code any more (G1) */
    PROTO_WATCHDOG_ARMED = 128,
    PROTO_HAS_COMMANDS = 256, /* those of commands.h */
    PROTO_LOG_BLOCKED = 512,  /* the guard's stderr accepts nothing */
    PROTO_CAN_HALT = 1024,    /* it enforces proto_deadline.halt_at_ms (N2) */
    PROTO_HALTED = 2048,
};

struct proto_header {
    uint32_t magic;
    uint16_t version;
    uint16_t type;
    uint32_t id;
    uint32_t length; /* bytes that follow */
};
static_assert(sizeof(struct proto_header) == 16, "fixed layout");

struct proto_welcome {
    int64_t started_ms; /* CLOCK_BOOTTIME; distinguishes successive guards on this socket */
};

struct proto_status {
    int64_t deadline_ms; /* CLOCK_BOOTTIME, like all times in this protocol */
    int64_t lease_id;
    int64_t create_revision;
    int64_t stop_by_ms;
    uint64_t children;
    int32_t child; /* enum proto_child */
    int32_t pid;
    int32_t exit_status;
    uint32_t flags; /* enum proto_flag */
    uint64_t log_lines_dropped;
    int64_t halt_revision;
};
static_assert(sizeof(struct proto_status) == 72, "fixed layout");

struct proto_deadline {
    int64_t at_ms;
    int64_t lease_id;
    int64_t create_revision;
    int64_t halt_revision; /* see struct guard_halt */
    int64_t halt_at_ms;
};

struct proto_suspend {
    int64_t lease_id;
    int64_t create_revision;
};

struct proto_start {
    int64_t lease_id;
    int64_t create_revision;
    uint32_t primary;
    uint32_t argc;
    uint32_t envc;
    uint32_t reserved;
};
static_assert(sizeof(struct proto_start) == 32, "fixed layout");

struct proto_run {
    int64_t deadline_ms;
    uint32_t argc;
    uint32_t envc;
};
static_assert(sizeof(struct proto_run) == 16, "fixed layout");

enum proto_watchdog_mode { PROTO_WATCHDOG_OFF, PROTO_WATCHDOG_AUTOMATIC, PROTO_WATCHDOG_REQUIRED };

struct proto_watchdog {
    uint32_t mode;    /* enum proto_watchdog_mode */
    uint32_t testing; /* the device is a FIFO */
    int32_t timeout_s;
    int32_t slack_ms; /* the device may expire this long after the deadline */
    char device[PROTO_DEVICE_MAX];
};
static_assert(sizeof(struct proto_watchdog) == 528, "fixed layout");

struct proto_signal {
    int32_t signum;
};

struct proto_reply {
    int32_t code; /* enum proto_code */
};

struct proto_exit {
    int32_t wait_status;
    int32_t end; /* enum proto_end */
};

struct proto_failure {
    uint64_t child; /* the child's sequence number (proto_status.children) */
    char text[PROTO_FAILURE_MAX];
};

/* The body of HELLO, and optionally of OBSERVE. The values are SHA-256 hashes. */
struct proto_identity {
    unsigned char data_dir[32];
    unsigned char scope[32];
};
