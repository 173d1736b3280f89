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

/* The rows of a list of fields (base/fields.h), as members of struct PARENT. */
#define ROW(name, field_type)                                                                      \
    .key = #name, .type = (field_type), .offset = offsetof(struct PARENT, name)
#define FIELD_ROW(type, name, ...) { ROW(name, TYPE_##type) },
#define TEXT_ROW(name, bytes, ...) { ROW(name, SCALAR(FIELD_TEXT)), .size = (bytes) },
#define LIST_ROW(type, name, limit, count)                                                         \
    { ROW(name, TYPE_##type), .size = sizeof(type), .capacity = (limit),                           \
      .count_offset = offsetof(struct PARENT, count) },

#define DESCRIBE_STRUCT(FIELDS, ...)                                                               \
    static const struct field_type PARENT = { .kind = FIELD_STRUCT,                                \
                                              .fields = (const struct field[]){ FIELDS(            \
                                                  FIELD_ROW, TEXT_ROW, LIST_ROW){ .key = NULL } }, \
                                              __VA_ARGS__ }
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
DESCRIBE_STRUCT(PG_DOWN_VIEW_FIELDS, .flat = true);
#undef PARENT
#define PARENT pg_standby_view
DESCRIBE_STRUCT(PG_STANDBY_VIEW_FIELDS, .flat = true);
#undef PARENT
#define PARENT pg_primary_view
DESCRIBE_STRUCT(PG_PRIMARY_VIEW_FIELDS, .flat = true);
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
