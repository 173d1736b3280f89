#include "sidecar/postgres/watch/shown_watch.h"

#include "base/file.h"
#include "base/list.h"
#include "base/log.h"
#include "postgres/waldump.h"

enum { WALDUMP_MS = 600000, WAL_PAGE = 8192, PAGE_HEADER = 24, SEGMENT_HEADER = 40 };

void shown_watch_done(struct shown_watch *watch)
{
    watch->tool = tool_call_free(watch->tool);
}

bool shown_watch_probed(struct shown_watch *watch)
{
    const struct pg_facts *facts = &probe_state(watch->server->probe)->facts;
    if (facts->postmaster_start_us == watch->postmaster_start_us &&
        facts->checkpointer == watch->checkpointer)
        return false;
    shown_watch_done(watch);
    *watch = (struct shown_watch){ watch->server, facts->postmaster_start_us, facts->checkpointer };
    return true;
}

static void on_line(void *arg, const char *line)
{
    struct shown_watch *watch = arg;
    struct wal_record record;
    if (wal_record_parse(&watch->lines, line, &record))
        shown_search_add(&watch->search, &record);
    else
        watch->unreadable = true;
}

static void on_searched(void *arg, const struct tool_result *result)
{
    struct shown_watch *watch = arg;
    struct err err = { .code = ERR_OK };
    shown_search_add(&watch->search, &watch->checkpoint);
    bool read = tool_check_result(result, WALDUMP_PROGRAM, &err) == ERR_OK && !watch->unreadable;
    /* It is repeated if the guard was lost, and without the previous segment, which may be gone. */
    watch->searched = read || (result->code != ERR_UNREACHABLE && !watch->reads_back);
    if (read) {
        watch->shown = watch->search.shown;
    } else if (watch->searched) {
        log_warn("cannot read whether the synchronous standbys have the commits from before "
                 "this server's start, so they must reach its last checkpoint: %s",
                 watch->unreadable ? "unexpected output of " WALDUMP_PROGRAM : err.text);
        watch->shown = watch->checkpoint.lsn;
    }
    watch->tool = tool_call_free(watch->tool);
    pg_server_changed(watch->server);
}

/* pg_waldump reports an invalid record if its end is the first record of a page. */
static lsn_t before_page_header(lsn_t lsn, uint64_t segment_size)
{
    bool first = lsn % segment_size == SEGMENT_HEADER || lsn % WAL_PAGE == PAGE_HEADER;
    return first ? lsn - lsn % WAL_PAGE : lsn;
}

/* The last start is not after the last checkpoint. */
static void search_if_needed(struct shown_watch *watch, lsn_t start, uint64_t segment_size,
                             const struct view *view)
{
    const struct pg_facts *facts = &probe_state(watch->server->probe)->facts;
    lsn_t end = before_page_header(facts->checkpoint, segment_size);
    if (start >= end)
        return;
    /* A position at a page boundary can lie inside a record, or in the padding after a switch. */
    watch->reads_back = start % segment_size == 0 && !watch->reads_back;
    if (start % WAL_PAGE == 0)
        start -= watch->reads_back ? segment_size : start % segment_size;
    char wal[LIMIT_PATH];
    struct waldump_buffer buffer;
    const struct waldump_query query = { path_join(wal, watch->server->paths.data, "pg_wal"),
                                         view->pg.timeline.tli, start, end,
                                         .managers = { "XLOG", "Transaction" } };
    watch->checkpoint =
        (struct wal_record){ WAL_CHECKPOINT, facts->checkpoint, .redo = facts->redo };
    watch->search = (struct shown_search){ LSN_NONE };
    watch->lines = (struct waldump_lines){ 0 };
    watch->tool =
        tools_run(watch->server->tools,
                  &(struct tool_spec){ WALDUMP_PROGRAM, waldump_arguments(&query, &buffer),
                                       .deadline = mono_add(view->now, WALDUMP_MS), .line = on_line,
                                       .done = on_searched, .arg = watch });
}

static lsn_t slot_position(const struct pg_facts *facts, const char *member)
{
    char name[LIMIT_NAME];
    member_slot_name(member, name);
    const struct pg_slot_fact *slot = named_find(facts->slots, facts->n_slots, name);
    return slot != NULL && slot->physical ? slot->restart_lsn : LSN_NONE;
}

void shown_watch_update(struct shown_watch *watch, struct follower followers[LIMIT_MEMBERS],
                        uint64_t segment_size, struct view *view)
{
    const struct probe_state *probe = probe_state(watch->server->probe);
    bool primary = view->pg.state == PG_UP && !view->pg.in_recovery;
    if (!primary || tool_call_delays_others(watch->tool)) {
        shown_watch_done(watch);
        watch->reads_back = false;
    }
    for (size_t i = 0; primary && i < view->dcs.n_peers; i++)
        followers[i].slot = slot_position(&probe->facts, followers[i].name);
    if (primary && !watch->searched && !tools_busy(watch->server->tools) && segment_size != 0 &&
        view->guard.connected && tools_version(watch->server->tools) != 0)
        search_if_needed(watch, shown_search_start(followers, view), segment_size, view);
    shown_fill_view(watch->shown, followers, probe->viewed_at, view);
}
