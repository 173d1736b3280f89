#pragma once
/* Limits that several components share. Exceeding one rejects the input or raises an alarm; a list
 * is never truncated silently. docs/reference/limits.md lists those that a user can reach. */

enum {
    LIMIT_NAME = 64,              /* bytes of a member, slot or role name with terminator */
    LIMIT_URL = 256,              /* bytes of api_url, conn_url, endpoint */
    LIMIT_PATH = 1024,            /* bytes of a file path */
    LIMIT_MEMBERS = 16,           /* data members and witnesses of a cluster */
    LIMIT_ENDPOINTS = 8,          /* etcd endpoints */
    LIMIT_POOLERS = 32,           /* poolers registered with a member */
    LIMIT_TIMELINES = 128,        /* entries of a timeline history that we compare */
    LIMIT_SYNC_NAMES = 2304,      /* bytes of synchronous_standby_names: all members, all quoted */
    LIMIT_REASON = 320,           /* bytes of a decision's reason */
    LIMIT_STEPS = 24,             /* steps of a plan */
    LIMIT_PARAMETERS = 2000,      /* entries of postgresql.parameters */
    LIMIT_HBA_LINES = 5000,       /* entries of postgresql.pg_hba */
    LIMIT_DECLARED = 4096,        /* entries of a list in pgvigil.roles_file */
    LIMIT_TAGS = 16,              /* tags of a member, besides nofailover and nosync */
    LIMIT_PERMANENT_SLOTS = 4096, /* entries of `slots` */
    LIMIT_SLOT_STATE = 256,       /* bytes of a slot's state file */
    LIMIT_SLOT_SNAPSHOT = 24576,  /* bytes of a decoding snapshot that a standby fetches */
    LIMIT_HTTP_BODY = 1 << 22,    /* bytes of a response or request body */
    LIMIT_HTTP_HEADER = 1 << 14,
    LIMIT_HTTP_CALLS = 64,       /* requests in flight */
    LIMIT_VIEW_TEXT = 1 << 16,   /* bytes of the recorded input of one decision */
    LIMIT_API_BODY = 1 << 20,    /* bytes of a request body to our REST API */
    LIMIT_API_CONNECTIONS = 256, /* REST connections; a new one evicts the longest idle */
    LIMIT_WATCH_LINE = 1 << 22,  /* bytes of one event line of a watch */
    LIMIT_FILE = 1 << 20,        /* bytes of a configuration or state file */
    LIMIT_LOG_LINE = 2048,
    LIMIT_LOG_QUEUE = 1 << 18,      /* bytes of log lines that wait for the log file */
    LIMIT_CTL_OUTPUT = 1 << 30,     /* bytes of a table that pgvigilctl prints, and of its SQL */
    LIMIT_ARGV = 64,                /* arguments of a child */
    LIMIT_PROCESS_OUTPUT = 1 << 16, /* bytes kept of what a child printed */
    LIMIT_FRAME = 1 << 16,          /* bytes of a message between guard and sidecar */
    LIMIT_EVENTS = 64,              /* recent events and recorded decisions that are kept */
    LIMIT_KEYS = 4096,              /* the cluster's etcd keys, including tombstones */
};
