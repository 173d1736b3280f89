/* A library for PostgreSQL that keeps an interrupted commit waiting for the synchronous standby (S12).
 *
 * After a cancel or a termination, SyncRepWaitForLSN() logs a warning and leaves the queue, which
 * makes the commit visible. This library waits in the hook for that warning. */
#include "postgres.h"

/* These would need the headers of Kerberos and OpenSSL. They change only the end of struct Port. */
#undef ENABLE_GSS
#undef USE_OPENSSL

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "access/xact.h"
#include "access/xlog.h"
#include "executor/executor.h"
#include "libpq/libpq-be.h"
#include "miscadmin.h"
#include "replication/syncrep.h"
#include "storage/fd.h"
#include "storage/ipc.h"
#include "storage/proc.h"
#include "storage/shmem.h"
#include "tcop/tcopprot.h"
#include "tcop/utility.h"
#include "utils/guc.h"
#include "utils/pidfile.h"
#include "utils/timestamp.h"
#include "utils/wait_event.h"

PG_MODULE_MAGIC;

#if PG_VERSION_NUM >= 190000
#define LOG_LEVEL log_min_messages[MyBackendType]
#else
#define LOG_LEVEL log_min_messages
#endif

/* The time that a stop's signal gets to reach every session, before a held commit becomes visible. */
constexpr int STOP_GRACE_MS = 100;
constexpr int GATE_POLL_MS = 10;

static bool enabled = true;
static pg_atomic_uint32 *held; /* the interrupted commits that no synchronous write can pass */
static int own_log_level;      /* 0: it is not replaced */

static emit_log_hook_type next_log;
static ExecutorStart_hook_type next_executor;
static ProcessUtility_hook_type next_utility;
static shmem_request_hook_type next_request;
static shmem_startup_hook_type next_startup;

/* The postmaster rewrites its lock file before it signals. If it cannot, a stop must not hang. */
static bool server_is_stopping(void)
{
    char text[4 * MAXPGPATH];
    int fd = BasicOpenFile("postmaster.pid", O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return true;
    ssize_t size = read(fd, text, sizeof(text) - 1);
    close(fd);
    text[Max(size, 0)] = '\0';
    return strstr(text, "\n" PM_STATUS_READY) == NULL;
}

static void disconnect_client(void)
{
    if (whereToSendOutput != DestRemote)
        return;
    whereToSendOutput = DestNone;
    shutdown(MyProcPort->sock, SHUT_RDWR);
}

/* Returns true once the commit is released, and false if the server stops first. */
static bool wait_for_release(void)
{
    TimestampTz deadline = 0;
    while (*(volatile int *)&MyProc->syncRepState == SYNC_REP_WAITING) {
        if (ProcDiePending)
            disconnect_client();
        if (ProcDiePending && deadline == 0 && server_is_stopping())
            deadline = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), STOP_GRACE_MS);
        long left =
            deadline ? TimestampDifferenceMilliseconds(GetCurrentTimestamp(), deadline) : -1;
        int events = WL_LATCH_SET | WL_POSTMASTER_DEATH | (deadline ? WL_TIMEOUT : 0);
        if (left == 0 ||
            WaitLatch(MyLatch, events, left, WAIT_EVENT_SYNC_REP) & WL_POSTMASTER_DEATH)
            return false;
        ResetLatch(MyLatch);
    }
    return true;
}

static bool hold_commit(void)
{
    int closes_gate = synchronous_commit < SYNCHRONOUS_COMMIT_REMOTE_APPLY;
    ereport(LOG, errmsg("commit was interrupted, and keeps waiting for the synchronous standby"),
            errhidestmt(true), errhidecontext(true));
    pg_atomic_fetch_add_u32(held, closes_gate);
    bool released = wait_for_release();
    pg_atomic_fetch_sub_u32(held, closes_gate);
    QueryCancelPending = false;
    return released;
}

/* The handler of SIGQUIT warns during the same wait, with signals blocked, and must not be held. */
static bool ends_commit_wait(const ErrorData *message)
{
    return message->elevel == WARNING && message->funcname != NULL &&
           strcmp(message->funcname, "SyncRepWaitForLSN") == 0 &&
           MyProc->syncRepState == SYNC_REP_WAITING && MyProc->waitLSN == XactLastRecEnd;
}

static void on_message(ErrorData *message)
{
    if (enabled && ends_commit_wait(message)) {
        message->output_to_client = false;
        if (hold_commit()) {
            message->output_to_server = false;
            return;
        }
        ProcDiePending = InterruptPending = true;
        disconnect_client();
    }
    if (next_log != NULL)
        next_log(message);
}

/* A new write waits where a timeout still rolls it back, so that retries use up no connections. */
static void pass_gate(void)
{
    while (pg_atomic_read_u32(held) > 0 && enabled &&
           synchronous_commit >= SYNCHRONOUS_COMMIT_REMOTE_FLUSH) {
        WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, GATE_POLL_MS,
                  PG_WAIT_EXTENSION);
        ResetLatch(MyLatch);
        CHECK_FOR_INTERRUPTS();
    }
}

static void on_executor_start(QueryDesc *query, int flags)
{
    bool writes = query->operation != CMD_SELECT || query->plannedstmt->hasModifyingCTE;
    if (writes && !(flags & EXEC_FLAG_EXPLAIN_ONLY))
        pass_gate();
    (next_executor != NULL ? next_executor : standard_ExecutorStart)(query, flags);
}

/* The hook sees only messages that would be logged. In this setting, LOG ranks above ERROR. */
static void log_warnings(bool on)
{
    if (on && enabled && (LOG_LEVEL > WARNING || LOG_LEVEL == LOG)) {
        own_log_level = LOG_LEVEL;
        LOG_LEVEL = WARNING;
    } else if (!on && own_log_level != 0) {
        LOG_LEVEL = own_log_level;
        own_log_level = 0;
    }
}

static void on_transaction(XactEvent event, void *)
{
    log_warnings(event == XACT_EVENT_PRE_COMMIT || event == XACT_EVENT_PRE_PREPARE);
}

static bool ends_prepared_transaction(Node *statement)
{
    return IsA(statement, TransactionStmt) &&
           (castNode(TransactionStmt, statement)->kind == TRANS_STMT_COMMIT_PREPARED ||
            castNode(TransactionStmt, statement)->kind == TRANS_STMT_ROLLBACK_PREPARED);
}

/* NOLINTNEXTLINE(readability-function-size): the parameters are PostgreSQL's */
static void on_utility(PlannedStmt *plan, const char *text, bool read_only,
                       ProcessUtilityContext context, ParamListInfo parameters,
                       QueryEnvironment *environment, DestReceiver *to, QueryCompletion *completion)
{
    Node *statement = plan->utilityStmt;
    if (ends_prepared_transaction(statement))
        log_warnings(true);
    else if (IsA(statement, CopyStmt) && castNode(CopyStmt, statement)->is_from)
        pass_gate();
    (next_utility != NULL ? next_utility : standard_ProcessUtility)(
        plan, text, read_only, context, parameters, environment, to, completion);
}

static void on_shmem_request(void)
{
    if (next_request != NULL)
        next_request();
    RequestAddinShmemSpace(sizeof(*held));
}

static void on_shmem_startup(void)
{
    bool found;
    if (next_startup != NULL)
        next_startup();
    held = ShmemInitStruct("pgvigil_commit", sizeof(*held), &found);
    if (!found)
        pg_atomic_init_u32(held, 0);
}

/* The sidecar appends ,"DIRECTORY/pgvigil_commit-MAJOR.so" on the command line. Without that item, the
 * value equals the files' again, so that only a change of those is pending a restart. */
static void restore_library_list(void)
{
    static const char ending[] = "/pgvigil_commit-" PG_MAJORVERSION ".so\"";
    char *list = pstrdup(shared_preload_libraries_string);
    size_t len = strlen(list);
    if (len < sizeof(ending) || strcmp(list + len - strlen(ending), ending) != 0)
        return;
    list[len - 1] = '\0';
    char *item = strrchr(list, '"');
    *(item > list ? item - 1 : list) = '\0';
    SetConfigOption("shared_preload_libraries", list, PGC_POSTMASTER, PGC_S_ARGV);
}

PGDLLEXPORT void _PG_init(void);
void _PG_init(void)
{
    if (!process_shared_preload_libraries_in_progress)
        return;
    DefineCustomBoolVariable("pgvigil.hold_commits",
                             "Keeps an interrupted commit waiting for the synchronous standby.",
                             NULL, &enabled, true, PGC_USERSET, 0, NULL, NULL, NULL);
    restore_library_list();
    RegisterXactCallback(on_transaction, NULL);
    next_log = emit_log_hook, emit_log_hook = on_message;
    next_executor = ExecutorStart_hook, ExecutorStart_hook = on_executor_start;
    next_utility = ProcessUtility_hook, ProcessUtility_hook = on_utility;
    next_request = shmem_request_hook, shmem_request_hook = on_shmem_request;
    next_startup = shmem_startup_hook, shmem_startup_hook = on_shmem_startup;
}
