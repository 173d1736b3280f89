#pragma once
/* pgvigilctl doctor in three parts: collect a survey, evaluate it (pure), print the report.
 *
 * The survey is a JSON object:
 *   scope, now     the cluster's name; seconds since 1970
 *   members        a roster (cluster/roster_json.h); every entry has `status` or `error`. A running
 *                  one has `installation`: its reply to that request, or {code, error}. One that
 *                  has accepted or refused doctor's REST password has the boolean `accepts_password`
 *   etcd           absent with -d. `error` and `denied` if a linearizable read failed, else
 *                  `leader`, `pause`, `pause_unreadable`, `stopped` and `controller` (cluster/problems.h);
 *                  `endpoints`: [{url, error} or {url, cluster, has_leader, learner, alarms}]
 *   certificates   [{kind, member, where} with {not_before, not_after}, {plaintext} or {error}]
 *
 * The report is what `doctor -f json` prints; see docs/reference/cli.md. */
#include "ctl/ctl.h"

enum { DOCTOR_EXIT_WARNING = 3, DOCTOR_EXIT_UNKNOWN = 4 };

/* Queries etcd and the members in four parallel rounds of `timeout_ms` each. New reference. */
json_t *doctor_collect(struct ctl *ctl, int64_t timeout_ms);
/* Adds the validity of the servers' and `config`'s certificates. `config` may be NULL. */
void doctor_collect_certificates(json_t *survey, const struct config *config, int64_t timeout_ms);

/* Runs every check on the collected state, and returns the report (new reference). */
json_t *doctor_evaluate(const json_t *survey);
bool doctor_has_finding(const json_t *report, const char *code);
int doctor_exit_status(const json_t *report);

void doctor_write(struct text *to, const json_t *report, enum ctl_format format);
