/* Describes the types in struct view, for view_json.c. Each descriptor has its type's name. */
#include "sidecar/replay/view_fields.h"

#include <stddef.h>

/* TYPE_##type is the descriptor of a C type: "struct mono" becomes "&mono". */
#define TYPE_struct &/* NOLINT(bugprone-macro-parentheses): prefix of an expression */
#define TYPE_enum &  /* NOLINT(bugprone-macro-parentheses) */
#define TYPE_bool SCALAR(FIELD_BOOL)
#define TYPE_int SCALAR(FIELD_INT)
#define TYPE_unsigned SCALAR(FIELD_UNSIGNED)
#define TYPE_int64_t SCALAR(FIELD_I64)
#define TYPE_uint32_t SCALAR(FIELD_U32)
#define TYPE_uint64_t SCALAR(FIELD_ID)
#define TYPE_lsn_t SCALAR(FIELD_LSN)
#define SCALAR(field_kind) (&(const struct field_type){ .kind = (field_kind) })

/* The rows of a list of fields (core/view/view_struct.h), as members of struct PARENT. */
#define MEMBER(name) (((struct PARENT *)NULL)->name)
#define ROW(name, field_type, json_key, ...)                                                       \
    .key = (json_key), .type = (field_type), .offset = offsetof(struct PARENT, name)
#define FIELD_ROW(type, name, ...) { ROW(name, TYPE_##type, ##__VA_ARGS__, #name) },
#define TEXT_ROW(name, bytes, ...)                                                                 \
    { ROW(name, SCALAR(FIELD_TEXT), ##__VA_ARGS__, #name), .size = sizeof(MEMBER(name)) },
#define LIST_ROW(type, name, limit, count, ...)                                                    \
    { ROW(name, TYPE_##type, ##__VA_ARGS__, #name), .size = sizeof(type),                          \
      .capacity = sizeof(MEMBER(name)) / sizeof(type),                                             \
      .count_offset = offsetof(struct PARENT, count), .count_size = sizeof(MEMBER(count)) },

#define DESCRIBE_STRUCT(FIELDS)                                                                    \
    static const struct field_type PARENT = {                                                      \
        .kind = FIELD_STRUCT,                                                                      \
        .fields = (const struct field[]){ FIELDS(FIELD_ROW, TEXT_ROW, LIST_ROW){ .key = NULL } }   \
    }
#define DESCRIBE_ENUM(tag, ...)                                                                    \
    static const char *const tag##_texts[] = { __VA_ARGS__ };                                      \
    static const struct field_type tag = { .kind = FIELD_ENUM,                                     \
                                           .texts = tag##_texts,                                   \
                                           .n_texts = sizeof(tag##_texts) / sizeof(char *) }

static const struct field_type mono = { .kind = FIELD_MONO };
static const struct field_type names = { .kind = FIELD_NAMES };

DESCRIBE_ENUM(fact, [FACT_UNKNOWN] = "unknown", [FACT_FALSE] = "false", [FACT_TRUE] = "true");
DESCRIBE_ENUM(
    data_dir, [DATA_DIR_UNKNOWN] = "unknown", [DATA_DIR_EMPTY] = "empty",
    [DATA_DIR_STAGED] = "fresh", [DATA_DIR_VALID] = "valid", [DATA_DIR_BROKEN] = "broken");
DESCRIBE_ENUM(pg_state, [PG_DOWN] = "down", [PG_STARTING] = "starting", [PG_UP] = "up",
              [PG_STOPPING] = "stopping");
DESCRIBE_ENUM(no_session, [NO_SESSION_UNKNOWN] = "unknown", [NO_SESSION_RECOVERING] = "recovering",
              [NO_SESSION_FAILING] = "failing", [NO_SESSION_CLOSED] = "closed");
DESCRIBE_ENUM(sync_names_kind, [SYNC_NAMES_EMPTY] = "empty", [SYNC_NAMES_PLACEHOLDER] = "nobody",
              [SYNC_NAMES_LIST] = "names", [SYNC_NAMES_FOREIGN] = "foreign");
DESCRIBE_ENUM(admission, [ADMISSION_DEFERRED] = "deferred", [ADMISSION_UNCHECKED] = "unchecked",
              [ADMISSION_BEHIND] = "behind", [ADMISSION_DELAYED] = "delayed",
              [ADMISSION_DOUBTFUL] = "doubtful", [ADMISSION_DIVERGED] = "diverged",
              [ADMISSION_GRANTED] = "granted");
DESCRIBE_ENUM(replay_wait, [REPLAY_UNKNOWN] = "unknown", [REPLAY_AWAITS_WAL] = "awaits_wal",
              [REPLAY_RESTORING] = "restoring", [REPLAY_DELAYED] = "delayed",
              [REPLAY_PAUSED] = "paused", [REPLAY_BLOCKED] = "blocked");
DESCRIBE_ENUM(upstream_check, [UPSTREAM_UNASKED] = "unasked", [UPSTREAM_REFUSES] = "refuses",
              [UPSTREAM_BEHIND] = "behind", [UPSTREAM_SERVES] = "serves");
DESCRIBE_ENUM(replay_stall, [REPLAY_STALL_NONE] = "none", [REPLAY_STALL_HELD] = "held",
              [REPLAY_STALL_HUNG] = "hung", [REPLAY_STALL_NO_WAL] = "no_wal",
              [REPLAY_STALL_DIVERGED] = "diverged");
DESCRIBE_ENUM(
    remote_answer, [REMOTE_UNASKED] = "unasked", [REMOTE_UNREACHABLE] = "unreachable",
    [REMOTE_IS_STANDBY] = "standby", [REMOTE_REFUSES] = "refuses", [REMOTE_IS_PRIMARY] = "primary");
DESCRIBE_ENUM(archive_verdict, [ARCHIVE_UNCHECKED] = "unchecked", [ARCHIVE_HAS_MORE] = "more",
              [ARCHIVE_HAS_GAP] = "gap", [ARCHIVE_FAILS] = "fails", [ARCHIVE_UNPROVEN] = "unproven",
              [ARCHIVE_ENDS] = "ends");
DESCRIBE_ENUM(member_role, [MEMBER_ROLE_UNINITIALIZED] = "uninitialized",
              [MEMBER_ROLE_REPLICA] = "replica", [MEMBER_ROLE_PRIMARY] = "primary",
              [MEMBER_ROLE_DEMOTED] = "demoted", [MEMBER_ROLE_STANDBY_LEADER] = "standby_leader");
DESCRIBE_ENUM(replay_wait_stage, [REPLAY_WAIT_NONE] = "none", [REPLAY_WAIT_RUNNING] = "running",
              [REPLAY_WAIT_GIVEN_UP] = "given_up", [REPLAY_WAIT_PASSED] = "passed");
DESCRIBE_ENUM(cross_site, [CROSS_SITE_ANY] = "any", [CROSS_SITE_LOCAL_ONLY] = "local_only",
              [CROSS_SITE_REMOTE_ONLY] = "remote_only", [CROSS_SITE_PREFER_LOCAL] = "prefer_local",
              [CROSS_SITE_PREFER_REMOTE] = "prefer_remote");
#define BASIS_TEXT(name, text) [BASIS_##name] = (text),
DESCRIBE_ENUM(race_basis, RACE_BASES(BASIS_TEXT));
#define PHASE_TEXT(name, text) [UPGRADE_##name] = (text),
DESCRIBE_ENUM(upgrade_phase, UPGRADE_PHASES(PHASE_TEXT));
#define FINDING_TEXT(name, text) [UPGRADE_FOUND_##name] = (text),
DESCRIBE_ENUM(upgrade_finding, UPGRADE_FINDINGS(FINDING_TEXT));
#define STAGE_TEXT(name, text) [STAGE_##name] = (text),
DESCRIBE_ENUM(upgrade_stage, UPGRADE_STAGES(STAGE_TEXT));
#define STATE_TEXT(name, text) [MEMBER_##name] = (text),
DESCRIBE_ENUM(member_state, MEMBER_STATES(STATE_TEXT)[MEMBER_STATE_UNKNOWN] = "unknown");

/* --- lib/cluster: other programs use these structs too, so they are declared in plain C. A new
 * field must be added here as well, which view_json_test.c checks. --- */

#define TIMELINE_ENTRY_FIELDS(FIELD, TEXT, LIST)                                                   \
    FIELD(uint32_t, tli)                                                                           \
    FIELD(lsn_t, switch_at)
#define TIMELINE_FIELDS(FIELD, TEXT, LIST)                                                         \
    FIELD(uint32_t, tli)                                                                           \
    LIST(struct timeline_entry, entries, LIMIT_TIMELINES, n)                                       \
    FIELD(bool, targeted)
#define BRANCH_MARK_FIELDS(FIELD, TEXT, LIST)                                                      \
    FIELD(uint32_t, tli)                                                                           \
    FIELD(lsn_t, begin)                                                                            \
    FIELD(lsn_t, from)                                                                             \
    FIELD(bool, dismissed)                                                                         \
    FIELD(int64_t, commit_ms)                                                                      \
    FIELD(int64_t, promoted_ms)
#define BRANCH_MARKS_FIELDS(FIELD, TEXT, LIST) LIST(struct branch_mark, marks, BRANCH_MARKS_MAX, n)
#define TAG_FIELDS(FIELD, TEXT, LIST)                                                              \
    TEXT(name, LIMIT_NAME)                                                                         \
    TEXT(value, LIMIT_NAME)
#define TAGS_FIELDS(FIELD, TEXT, LIST)                                                             \
    FIELD(bool, nofailover)                                                                        \
    FIELD(bool, nosync)                                                                            \
    FIELD(bool, clonefrom)                                                                         \
    FIELD(bool, noloadbalance)                                                                     \
    FIELD(int, failover_priority)                                                                  \
    FIELD(int, sync_priority)                                                                      \
    FIELD(bool, nostream)                                                                          \
    TEXT(replicatefrom, LIMIT_NAME)                                                                \
    LIST(struct tag, all, LIMIT_TAGS + 2, n)
#define MEMBER_FIELDS(FIELD, TEXT, LIST)                                                           \
    TEXT(name, LIMIT_NAME)                                                                         \
    TEXT(conn_url, LIMIT_URL)                                                                      \
    TEXT(api_url, LIMIT_URL)                                                                       \
    TEXT(site, LIMIT_NAME)                                                                         \
    FIELD(bool, takes_https)                                                                       \
    FIELD(enum member_state, state)                                                                \
    FIELD(enum member_role, role)                                                                  \
    TEXT(version, LIMIT_NAME)                                                                      \
    FIELD(bool, checkpoint_pending)                                                                \
    FIELD(bool, pending_restart)                                                                   \
    FIELD(bool, pause)                                                                             \
    FIELD(bool, votes)                                                                             \
    FIELD(bool, stalled)                                                                           \
    TEXT(stall, MEMBER_STALL_MAX)                                                                  \
    FIELD(bool, damaged)                                                                           \
    TEXT(lost, LIMIT_REASON)                                                                       \
    FIELD(bool, checking)                                                                          \
    TEXT(unsearched, LIMIT_REASON)                                                                 \
    FIELD(int64_t, searched)                                                                       \
    FIELD(int64_t, checked)                                                                        \
    FIELD(bool, verified)                                                                          \
    FIELD(bool, closed)                                                                            \
    FIELD(bool, resumes)                                                                           \
    FIELD(bool, complete)                                                                          \
    FIELD(bool, disputes)                                                                          \
    FIELD(bool, unproven)                                                                          \
    FIELD(bool, replay_waits)                                                                      \
    FIELD(int64_t, replay_ms)                                                                      \
    FIELD(bool, log_blocked)                                                                       \
    TEXT(backup, LIMIT_NAME)                                                                       \
    TEXT(lacks_slot, LIMIT_NAME)                                                                   \
    TEXT(saves_slot, LIMIT_NAME)                                                                   \
    FIELD(bool, warming)                                                                           \
    FIELD(bool, streaming)                                                                         \
    FIELD(bool, has_receive_lsn)                                                                   \
    FIELD(lsn_t, xlog_location)                                                                    \
    FIELD(lsn_t, receive_lsn)                                                                      \
    FIELD(lsn_t, replay_lsn)                                                                       \
    FIELD(uint32_t, timeline)                                                                      \
    FIELD(uint32_t, data_timeline)                                                                 \
    FIELD(struct upgrade_report, upgrade)                                                          \
    FIELD(struct tags, tags)
#define RACE_FIELDS(FIELD, TEXT, LIST)                                                             \
    FIELD(enum race_basis, basis)                                                                  \
    FIELD(int64_t, request)                                                                        \
    FIELD(bool, accepts_loss)
#define LEASE_HOLDER_FIELDS(FIELD, TEXT, LIST)                                                     \
    FIELD(struct race, race)                                                                       \
    FIELD(bool, exists)                                                                            \
    FIELD(int64_t, lease_id)                                                                       \
    FIELD(bool, released)                                                                          \
    FIELD(bool, crashed)                                                                           \
    FIELD(bool, lease_gone)                                                                        \
    FIELD(bool, fencing_suspended)                                                                 \
    TEXT(name, LIMIT_NAME)                                                                         \
    FIELD(int64_t, mod_revision)
#define SYNC_STATE_FIELDS(FIELD, TEXT, LIST)                                                       \
    FIELD(bool, exists)                                                                            \
    TEXT(leader, LIMIT_NAME)                                                                       \
    FIELD(struct names, standbys)                                                                  \
    FIELD(int, quorum)                                                                             \
    FIELD(int64_t, mod_revision)
#define RESTORE_REQUEST_FIELDS(FIELD, TEXT, LIST)                                                  \
    TEXT(kind, RESTORE_KIND_MAX)                                                                   \
    TEXT(target, LIMIT_NAME)                                                                       \
    TEXT(backup, LIMIT_NAME)                                                                       \
    FIELD(uint32_t, timeline)                                                                      \
    FIELD(bool, exclusive)                                                                         \
    FIELD(bool, accepts_unarchived)                                                                \
    FIELD(bool, accepts_predecessor)                                                               \
    FIELD(bool, accepts_growth)                                                                    \
    FIELD(int64_t, source)                                                                         \
    FIELD(uint32_t, new_timeline)                                                                  \
    FIELD(bool, leaderless)                                                                        \
    FIELD(bool, canceled)                                                                          \
    FIELD(uint64_t, system_id)
#define LAST_RESTORE_FIELDS(FIELD, TEXT, LIST)                                                     \
    FIELD(int64_t, id)                                                                             \
    FIELD(uint64_t, system_id)                                                                     \
    FIELD(uint32_t, timeline)                                                                      \
    FIELD(uint32_t, original)                                                                      \
    FIELD(uint32_t, unarchived)                                                                    \
    FIELD(int64_t, finished)                                                                       \
    FIELD(int64_t, kept)                                                                           \
    TEXT(keeper, LIMIT_NAME)                                                                       \
    TEXT(stop, RESTORE_STOP_MAX)                                                                   \
    FIELD(uint32_t, undone)
#define UPGRADE_FIELDS(FIELD, TEXT, LIST)                                                          \
    FIELD(enum upgrade_phase, phase)                                                               \
    TEXT(id, LIMIT_NAME)                                                                           \
    TEXT(reason, LIMIT_REASON)                                                                     \
    FIELD(int, from)                                                                               \
    FIELD(int, to)                                                                                 \
    FIELD(int64_t, requested_ms)                                                                   \
    FIELD(int64_t, max_pause_ms)                                                                   \
    FIELD(bool, accepts_slots)                                                                     \
    FIELD(bool, accepts_space)                                                                     \
    TEXT(leader, LIMIT_NAME)                                                                       \
    FIELD(uint64_t, old_system_id)                                                                 \
    FIELD(uint64_t, new_system_id)                                                                 \
    FIELD(struct sync_state, sync)                                                                 \
    FIELD(struct restore_request, restore)                                                         \
    FIELD(struct last_restore, restored)                                                           \
    TEXT(last_upgrade, LIMIT_NAME)                                                                 \
    FIELD(uint64_t, predecessor)                                                                   \
    FIELD(int64_t, mod_revision)
#define UPGRADE_REPORT_FIELDS(FIELD, TEXT, LIST)                                                   \
    FIELD(int64_t, survey)                                                                         \
    FIELD(enum upgrade_finding, finding)                                                           \
    FIELD(bool, superseded)                                                                        \
    FIELD(bool, unfinished)                                                                        \
    FIELD(bool, own_slots)                                                                         \
    FIELD(bool, moved_back)                                                                        \
    TEXT(detail, UPGRADE_DETAIL_MAX)                                                               \
    FIELD(int, newest_major)
#define LEASE_PROOF_FIELDS(FIELD, TEXT, LIST)                                                      \
    FIELD(struct mono, sent)                                                                       \
    FIELD(int64_t, ttl_ms)                                                                         \
    FIELD(uint64_t, term)                                                                          \
    FIELD(uint64_t, member_id)
#define LEASE_FIELDS(FIELD, TEXT, LIST)                                                            \
    FIELD(int64_t, id)                                                                             \
    FIELD(int64_t, ttl_ms)                                                                         \
    FIELD(bool, owns_key)                                                                          \
    FIELD(int64_t, create_revision)                                                                \
    FIELD(int64_t, mod_revision)                                                                   \
    FIELD(bool, held_once)                                                                         \
    FIELD(struct mono, held_until)                                                                 \
    FIELD(int64_t, held_ms)                                                                        \
    FIELD(struct mono, failsafe_until)                                                             \
    FIELD(bool, keyless)                                                                           \
    FIELD(bool, fencing_suspended)                                                                 \
    FIELD(struct lease_proof, proof)                                                               \
    FIELD(int64_t, acquire_attempt_id)                                                             \
    FIELD(bool, inherited)

/* --- every struct, after those that it contains --- */

#define PARENT timeline_entry
DESCRIBE_STRUCT(TIMELINE_ENTRY_FIELDS);
#undef PARENT
#define PARENT timeline
DESCRIBE_STRUCT(TIMELINE_FIELDS);
#undef PARENT
#define PARENT branch_mark
DESCRIBE_STRUCT(BRANCH_MARK_FIELDS);
#undef PARENT
#define PARENT branch_marks
DESCRIBE_STRUCT(BRANCH_MARKS_FIELDS);
#undef PARENT
#define PARENT tag
DESCRIBE_STRUCT(TAG_FIELDS);
#undef PARENT
#define PARENT tags
DESCRIBE_STRUCT(TAGS_FIELDS);
#undef PARENT
#define PARENT upgrade_report
DESCRIBE_STRUCT(UPGRADE_REPORT_FIELDS);
#undef PARENT
#define PARENT member
DESCRIBE_STRUCT(MEMBER_FIELDS);
#undef PARENT
#define PARENT race
DESCRIBE_STRUCT(RACE_FIELDS);
#undef PARENT
#define PARENT lease_holder
DESCRIBE_STRUCT(LEASE_HOLDER_FIELDS);
#undef PARENT
#define PARENT sync_state
DESCRIBE_STRUCT(SYNC_STATE_FIELDS);
#undef PARENT
#define PARENT restore_request
DESCRIBE_STRUCT(RESTORE_REQUEST_FIELDS);
#undef PARENT
#define PARENT last_restore
DESCRIBE_STRUCT(LAST_RESTORE_FIELDS);
#undef PARENT
#define PARENT upgrade
DESCRIBE_STRUCT(UPGRADE_FIELDS);
#undef PARENT
#define PARENT lease_proof
DESCRIBE_STRUCT(LEASE_PROOF_FIELDS);
#undef PARENT
#define PARENT lease
DESCRIBE_STRUCT(LEASE_FIELDS);
#undef PARENT
#define PARENT walsender
DESCRIBE_STRUCT(WALSENDER_FIELDS);
#undef PARENT
#define PARENT stall_facts
DESCRIBE_STRUCT(STALL_FACTS_FIELDS);
#undef PARENT
#define PARENT pg_down_view
DESCRIBE_STRUCT(PG_DOWN_VIEW_FIELDS);
#undef PARENT
#define PARENT pg_standby_view
DESCRIBE_STRUCT(PG_STANDBY_VIEW_FIELDS);
#undef PARENT
#define PARENT pg_primary_view
DESCRIBE_STRUCT(PG_PRIMARY_VIEW_FIELDS);
#undef PARENT
#define PARENT pg_view
DESCRIBE_STRUCT(PG_VIEW_FIELDS);
#undef PARENT
#define PARENT guard_view
DESCRIBE_STRUCT(GUARD_VIEW_FIELDS);
#undef PARENT
#define PARENT vote
DESCRIBE_STRUCT(VOTE_FIELDS);
#undef PARENT
#define PARENT peer
DESCRIBE_STRUCT(PEER_FIELDS);
#undef PARENT
#define PARENT failover_request
DESCRIBE_STRUCT(FAILOVER_REQUEST_FIELDS);
#undef PARENT
#define PARENT dcs_view
DESCRIBE_STRUCT(DCS_VIEW_FIELDS);
#undef PARENT
#define PARENT policy
DESCRIBE_STRUCT(POLICY_FIELDS);
#undef PARENT
#define PARENT poolers_view
DESCRIBE_STRUCT(POOLERS_VIEW_FIELDS);
#undef PARENT
#define PARENT remote_view
DESCRIBE_STRUCT(REMOTE_VIEW_FIELDS);
#undef PARENT
#define PARENT archive_view
DESCRIBE_STRUCT(ARCHIVE_VIEW_FIELDS);
#undef PARENT
#define PARENT drain_view
DESCRIBE_STRUCT(DRAIN_VIEW_FIELDS);
#undef PARENT
#define PARENT promotion_memory
DESCRIBE_STRUCT(PROMOTION_MEMORY_FIELDS);
#undef PARENT
#define PARENT admin_requests
DESCRIBE_STRUCT(ADMIN_REQUESTS_FIELDS);
#undef PARENT
#define PARENT sync_backoff
DESCRIBE_STRUCT(SYNC_BACKOFF_FIELDS);
#undef PARENT
#define PARENT replay_wait_memory
DESCRIBE_STRUCT(REPLAY_WAIT_MEMORY_FIELDS);
#undef PARENT
#define PARENT catch_up_memory
DESCRIBE_STRUCT(CATCH_UP_MEMORY_FIELDS);
#undef PARENT
#define PARENT cascade_memory
DESCRIBE_STRUCT(CASCADE_MEMORY_FIELDS);
#undef PARENT
#define PARENT pause_memory
DESCRIBE_STRUCT(PAUSE_MEMORY_FIELDS);
#undef PARENT
#define PARENT replay_memory
DESCRIBE_STRUCT(REPLAY_MEMORY_FIELDS);
#undef PARENT
#define PARENT upgrade_files
DESCRIBE_STRUCT(UPGRADE_FILES_FIELDS);
#undef PARENT
#define PARENT upgrade_view
DESCRIBE_STRUCT(UPGRADE_VIEW_FIELDS);
#undef PARENT
#define PARENT upgrade_memory
DESCRIBE_STRUCT(UPGRADE_MEMORY_FIELDS);
#undef PARENT
#define PARENT short_grant
DESCRIBE_STRUCT(SHORT_GRANT_FIELDS);
#undef PARENT
#define PARENT memory
DESCRIBE_STRUCT(MEMORY_FIELDS);
#undef PARENT
#define PARENT view
DESCRIBE_STRUCT(VIEW_FIELDS);
#undef PARENT

const struct field_type *const view_type = &view;
