# scripts/docs/rest.py copies the descriptions into the tables of rest.md, and their links are relative to that page.
# The case "openapi" checks a cluster's replies against this file.
openapi: 3.1.0
info:
  title: pgvigil
  version: "1.2"
  description: The [REST API](rest.md) of a member. A later release can add keys to any reply.
servers:
  - url: "{scheme}://{member}:8008"
    variables:
      scheme: {default: http, enum: [http, https]}
      member: {default: localhost}

paths:
  /primary:
    get: &check
      tags: [health]
      description: Holds the leader key and accepts writes
      responses:
        "200": {$ref: "#/components/responses/Status"}
        "503": {$ref: "#/components/responses/Status"}
  /master: {$ref: "#/paths/~1primary"}
  /read-write: {$ref: "#/paths/~1primary"}
  /: {$ref: "#/paths/~1primary"}
  /leader:
    get:
      <<: *check
      description: Holds the leader key, even during a promotion
  /replica:
    get: &standby-check
      <<: *check
      description: A running standby without the tag `noloadbalance`
      parameters:
        - {$ref: "#/components/parameters/lag"}
        - {name: replication_state, in: query, schema: {type: string}, example: streaming}
        - name: tags
          in: query
          schema: {type: object, patternProperties: {"^tag_": {type: string}}}
          example: {tag_zone: a}
  /read-only:
    get:
      <<: *standby-check
      description: The leader, or as `/replica`
  /sync:
    get:
      <<: *standby-check
      description: As `/replica`, and synchronous
  /synchronous: {$ref: "#/paths/~1sync"}
  /async:
    get:
      <<: *standby-check
      description: As `/replica`, and neither a synchronous nor a quorum standby
  /asynchronous: {$ref: "#/paths/~1async"}
  /read-only-sync:
    get:
      <<: *standby-check
      description: The leader or a synchronous standby
  /read-only-synchronous: {$ref: "#/paths/~1read-only-sync"}
  /quorum:
    get:
      <<: *standby-check
      description: As `/replica`, and a [quorum standby](../replication/standbys.md#quorum-commit)
  /read-only-quorum:
    get:
      <<: *standby-check
      description: The leader or a quorum standby
  /standby-leader:
    get:
      <<: *check
      description: The member is the leader of a [standby cluster](../replication/standby-clusters.md)
  /standby_leader: {$ref: "#/paths/~1standby-leader"}
  /health:
    get:
      <<: *check
      description: PostgreSQL is running

  /liveness:
    get: &liveness
      tags: [probes]
      description: The sidecar responds
      responses:
        "200": {description: The sidecar is alive.}
    head: *liveness
  /readiness:
    get: &readiness
      tags: [probes]
      description: >-
        The member is the leader, the witness, or a streaming standby within `maximum_lag_on_failover`. Its managed etcd
        member must be a voter, `probe-failing` must not be active, and PostgreSQL must not be
        [stalled](../operate/failover.md#stalled-servers).
      parameters:
        - {$ref: "#/components/parameters/lag"}
        - {name: mode, in: query, schema: {enum: [apply, write, sustained]}}
      responses:
        "200": {description: The member is ready.}
        "503": {description: The member is not ready.}
    head: *readiness

  /patroni:
    get:
      tags: [status]
      description: "[This member's status](rest.md#member-status), always with 200"
      parameters:
        - {name: details, in: query, schema: {const: 1}}
      responses:
        "200": {$ref: "#/components/responses/Status"}
  /cluster:
    get:
      tags: [status]
      description: >-
        `members` with role, state, lag and `pgvigil_warming` during a [first
        round](../replication/standbys.md#warm-standby), `witness`, any pause or scheduled switchover, and this member's
        `pgvigil` object. Without etcd, the last known state.
      responses:
        "200":
          description: The cluster.
          content: {application/json: {schema: {$ref: "#/components/schemas/Cluster"}}}
  /history:
    get:
      tags: [status]
      description: Timeline switches, as `[timeline, LSN, reason, time, new leader]`
      responses:
        "200":
          description: The timeline switches.
          content: {application/json: {schema: {$ref: "#/components/schemas/History"}}}
  /failsafe:
    get:
      tags: [status]
      description: The members that must acknowledge a primary in failsafe mode; 502 if the key does not exist
      responses:
        "200":
          description: Each member's `api_url`.
          content: {application/json: {schema: {type: object, additionalProperties: {type: string}}}}
        "502": &message {$ref: "#/components/responses/Message"}
    post: &internal
      tags: [internal]
      security: &protected [{password: []}, {certificate: []}]
      description: The primary asks a member for its acknowledgement in failsafe mode
      responses:
        default: *message
  /metrics:
    get: &metrics
      tags: [status]
      description: "[Prometheus metrics](metrics.md)"
      responses:
        "200": {description: The metrics., content: {text/plain: {}}}
    head: *metrics
  /ui:
    get:
      tags: [status]
      description: The [status page](../operate/monitoring.md#status-page)
      responses:
        "200": {description: The page., content: {text/html: {}}}
  /ui/: {$ref: "#/paths/~1ui"}
  /pgvigil/overview:
    get:
      tags: [status]
      description: "[The status of all members](rest.md#cluster-overview), collected by this one"
      responses:
        "200":
          description: The overview.
          content: {application/json: {schema: {$ref: "#/components/schemas/Overview"}}}
        default: *message
  /pgvigil/login:
    get:
      tags: [status]
      security: *protected
      description: Returns 200 and does nothing else. Members and `doctor` find a differing password with it
      responses:
        "200": *message
        default: *message
  /pgvigil/installation:
    get:
      tags: [status]
      security: *protected
      description: >-
        For `doctor`: the list `lacks` of files and locales that are in use and missing, the list `unlogged` of such tables with rows, the object `has` of
        settings that a successor needs, the `trusts` that admit a superuser, and `client_tls` on clients without TLS. It opens each database. After 2 s it returns a result of the last 10 minutes,
        or 202
      responses:
        "200":
          description: The findings.
          content:
            application/json:
              schema: {type: object, properties: {lacks: {type: array}, has: {type: object}}, additionalProperties: true}
        default: *message
  /pgvigil/views:
    get:
      tags: [status]
      security: *protected
      description: The inputs of [recent decisions](../runbook.md#replay-a-decision)
      responses:
        "200": {description: The recorded views., content: {application/json: {}}}
        default: *message
  /pgvigil/short-lease:
    post:
      <<: *internal
      description: The leader's request for a [short lease](../operate/failover.md#choose-a-short-lease)
  /pgvigil/wal:
    post:
      <<: *internal
      description: A crashed primary's unsent WAL
  /pgvigil/pooler:
    get:
      <<: *internal
      security: []
      description: "[This member's report to poolers](../internals/formats.md#pooler-reports)"

  /config:
    get:
      tags: [configuration]
      security: *protected
      description: Returns the dynamic settings
      responses: &settings-reply
        "200":
          description: The dynamic settings.
          content: &settings {application/json: {schema: {type: object}}}
        default: *message
    patch:
      tags: [configuration]
      security: *protected
      description: Merges the body into them; `null` removes a key
      parameters:
        - {name: config_revision, in: query, schema: {type: integer, minimum: 0}}
        - {name: values_revision, in: query, schema: {type: integer, minimum: 0}}
      requestBody: {required: true, content: *settings}
      responses: *settings-reply
    put:
      tags: [configuration]
      security: *protected
      description: Replaces them
      requestBody: {required: true, content: *settings}
      responses: *settings-reply
  /reload:
    post:
      tags: [configuration]
      security: *protected
      description: Reloads this member's file; returns 202. 409 with the cause if it refuses a file, or could not start with one
      responses:
        "202": *message
        default: *message

  /switchover:
    post: &operation
      tags: [control]
      security: *protected
      description: >-
        Switches over and waits for the result. 202 if scheduled; 412 if the leader or candidate does not qualify.
      parameters:
        - {name: async, in: query, schema: {const: 1}, description: Reply at once with the operation's record.}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [leader]
              properties:
                leader: {type: string, description: The current leader}
                candidate: {type: string, description: Its successor}
                scheduled_at: {type: string, format: date-time, description: When to switch over}
                accept_loss:
                  type: boolean
                  description: Accept the loss of a [logical slot](../replication/slots.md#switchovers)
                accept_delay:
                  type: boolean
                  description: Accept [over 5 s of replay](../runbook.md#pgvigilslowfailover), which is otherwise a 503
                force:
                  type: boolean
                  description: Accept both, and a leader with [unusable SSL settings](../runbook.md#config-rejected)
      responses: &operation-replies
        "200": {$ref: "#/components/responses/Outcome"}
        "202": {$ref: "#/components/responses/Outcome"}
        default: *message
    delete:
      tags: [control]
      security: *protected
      description: Cancels a scheduled switchover; 404 if there is none
      responses: &messages
        "200": *message
        default: *message
  /failover:
    post:
      <<: *operation
      description: >-
        Promotes the candidate. Without a leader, it **accepts the loss** of commits that the candidate lacks. 409 if
        the leader changes before the request is stored.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [candidate]
              properties:
                candidate: {type: string, description: The member to promote}
                dead:
                  type: array
                  items: {type: string}
                  description: Members in `/failsafe` that are permanently down, if it [lacks the candidate](../operate/failover.md#a-candidate-that-failsafe-does-not-list)
  /restart:
    post:
      <<: *operation
      description: >-
        Restarts this member's PostgreSQL and waits. 202 if scheduled. 503 if a condition is not met, the SSL settings
        are unusable, the start fails, or the fallback configuration is in use.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                schedule: {type: string, format: date-time, description: When to restart}
                timeout: {type: [integer, string], description: "The seconds, or a time with a unit, after which the request expires"}
                role: {enum: [primary, standby_leader, replica], description: Restart only in this role}
                postgres_version: {type: string, description: Restart only a server below this version}
                restart_pending: {type: boolean, description: "With any value, restart only if a parameter awaits it"}
    delete:
      tags: [control]
      security: *protected
      description: Cancels a scheduled restart; 404 if there is none
      responses: *messages
  /reinitialize:
    post:
      <<: *operation
      description: >-
        **Deletes** this standby's data and starts a clone. 503 on the leader or without one, except in a [standby
        cluster](../replication/standby-clusters.md) that can copy its remote. Also 503 in a pause while the leader's
        server is down.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                force: {type: boolean, description: Interrupt an action in progress}
                from_leader: {type: boolean, description: Clone from the leader}

  /pgvigil/operations:
    get:
      tags: [operations]
      description: >-
        Pending operations and the last 32 others, newest first. Without etcd, this member's own and the last known ones
      responses:
        "200":
          description: The records.
          content: {application/json: {schema: {type: array, items: &record {$ref: "#/components/schemas/Operation"}}}}
  /pgvigil/operations/{id}:
    get:
      tags: [operations]
      description: >-
        One record; 404 with the outcome `lost` for an unknown ID; 503 if the member needs etcd to follow it. Other
        members learn of a change about a second later
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
      responses:
        "200": &record-reply {description: The record., content: {application/json: {schema: *record}}}
        "404": *record-reply
        default: *message

  /pgvigil/backup:
    post:
      tags: [backups]
      security: *protected
      description: Asks the primary for a backup, and returns 202 with `id`, `type` and `since`
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                type: &backup-type {enum: [full, diff, incr]}
                since: &integer {type: integer}
      responses:
        "202":
          description: The request.
          content:
            application/json:
              schema: {type: object, properties: {id: &string {type: string}, type: *backup-type, since: *integer}}
        default: *message
    get:
      tags: [backups]
      security: *protected
      description: Returns the member's last reading of the repository
      responses:
        "200":
          description: The repository's state.
          content: {application/json: {schema: {$ref: "#/components/schemas/BackupStatus"}}}
        default: *message

  /pgvigil/etcd:
    get:
      tags: [membership]
      description: >-
        The state of the managed etcd member: `name`, `data`, `pgdata`, `mark`, `cluster`, `member`, `generation`,
        `running`, `voter`, `leader`, `witness`, and a description in `says`. 404 without managed etcd.
      responses:
        "200":
          description: The etcd member's state.
          content: {application/json: {schema: {$ref: "#/components/schemas/EtcdMember"}}}
        "404": *message
  /pgvigil/etcd/recover:
    post: &membership
      tags: [membership]
      security: *protected
      description: >-
        Creates a new quorum on this member, or makes it join an existing one. 200 or 202 if accepted; 409, 412 or 503
        if refused.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                member: {type: string, description: The member that the request is meant for}
                join: {type: boolean, description: Give up this member's etcd data and join the others}
                force:
                  type: boolean
                  description: Proceed although another member answers and has etcd data, unless it votes in a quorum
                check: &boolean {type: boolean}
      responses: &findings
        default: {$ref: "#/components/responses/Findings"}
  /pgvigil/pooler/reconnect:
    post:
      tags: [membership]
      security: *protected
      description: On the leader, renews the poolers' server connections. 503 unless all confirm within 10 s.
      responses: *messages
  /pgvigil/end-sessions:
    post:
      tags: [membership]
      security: *protected
      description: >-
        A standby ends its clients' TCP sessions, except those younger than `older_than_ms`. A primary ends none. The
        controller sends it to a former primary.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                older_than_ms: {type: integer}
      responses: *messages
  /pgvigil/accept-loss:
    post:
      tags: [membership]
      security: *protected
      description: >-
        The leader's pending promotion [waits for no further
        WAL](../replication/standby-clusters.md#what-a-promotion-waits-for). 409 if none is pending on this member.
      responses: *operation-replies
  /pgvigil/dismiss:
    post:
      <<: *membership
      description: >-
        On a standby leader, gives up the [`timeline`](../replication/standby-clusters.md#timelines-in-the-archive) or
        the [`member`](../replication/standby-clusters.md#a-member-is-down) in the body, or takes that back with
        `"undo": true`. 409 if the timeline is in no conflict, or no promotion waits.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties: {timeline: *integer, member: *string, undo: *boolean}
              oneOf: [{required: [timeline]}, {required: [member]}]
  /pgvigil/accept:
    post:
      <<: *membership
      description: Accepts a restored or replaced etcd. 409 if another member may be primary; 503 without etcd.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                dead: {type: array, items: *string, description: A list of members whose PostgreSQL you know to be down}
                revert_upgrade:
                  type: boolean
                  description: >-
                    [Revert a major upgrade](../operate/major-upgrade.md#if-it-fails) instead, which **discards every
                    commit since**
  /pgvigil/upgrade:
    post:
      <<: *membership
      description: >-
        On the leader, starts a [major upgrade](../operate/major-upgrade.md) without a rehearsal. 202 with the
        operation; 409 with an obstacle; 503 if the cluster is not ready yet.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [to]
              properties:
                to: {type: integer, description: The new major version}
                max_pause: {type: integer, description: Seconds after which the upgrade is undone; 30 by default}
                accept: &consents
                  type: array
                  items: *string
                  description: A list of [consents](../operate/major-upgrade.md#options)
                id: &own-id {type: string, description: "An ID of your choice, which makes a repetition harmless"}
                programs: {type: boolean, description: "With `check`, `false` does not ask for the new programs"}
                check: *boolean
  /pgvigil/restore:
    post:
      <<: *membership
      description: >-
        On the leader, starts a [restore in place](../backup/restore-in-place.md), with the replies of an upgrade.
        Without a leader, any data member takes it.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                time: &target {type: string, description: "Part of the [target](../backup/restore-in-place.md#1-choose-a-target)"}
                lsn: *target
                name: *target
                latest: {<<: *target, type: boolean}
                exclusive: {<<: *target, type: boolean}
                timeline: {<<: *target, type: integer}
                backup: *target
                accept: {<<: *consents, description: A list of consents}
                id: *own-id
                undo:
                  const: true
                  description: >-
                    `true` instead of a target: [return to the original data](../backup/restore-in-place.md#undo)
                cancel: &only {const: true, description: "`true`, as the only key"}
                finish: *only
                check: *boolean
  /pgvigil/relocate:
    post:
      <<: *membership
      description: >-
        Starts a member whose [address has changed](../operate/volumes.md#copied-and-moved-volumes). 202 if accepted, 409 if refused.
        `pgvigilctl relocate` also forms etcd and chooses the leader.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [as]
              properties:
                as: {enum: [copy, moved], description: "`copy` or `moved`"}
                keep_etcd:
                  type: boolean
                  description: With `moved`, keep etcd's data, because a member still runs in that etcd cluster
                check: *boolean
  /pgvigil/members/{name}:
    delete:
      tags: [membership]
      security: *protected
      description: >-
        Removes a stopped member's keys and slot. 409 for the leader, a synchronous standby or a running member; 404 if
        it is unknown; 503 if not sent to the leader.
      parameters:
        - {name: name, in: path, required: true, schema: *string}
      responses: *messages

components:
  securitySchemes:
    password: {type: http, scheme: basic}
    certificate: {type: mutualTLS}

  parameters:
    lag: {name: lag, in: query, schema: *string, example: 16MB}

  responses:
    Status:
      description: The member's status.
      content: {application/json: {schema: {$ref: "#/components/schemas/Status"}}}
    Message:
      description: The result or the cause in words, which may change.
      content: {text/plain: {}, text/html: {}}
    Outcome:
      description: The result in words, or with `async=1` the record.
      headers:
        Pgvigil-Operation: {schema: *string, description: The operation's ID.}
      content: {text/plain: {}, text/html: {}, application/json: {schema: *record}}
    Findings:
      description: The result or the cause in words; or the findings, plan or operation as JSON.
      content: {text/plain: {}, text/html: {}, application/json: {schema: {type: object}}}

  schemas:
    Status:
      type: object
      required: [patroni, pgvigil, dcs_last_seen]
      properties:
        state: *string
        role: *string
        postmaster_start_time: *string
        server_version: *integer
        timeline: *integer
        xlog:
          type: object
          properties:
            location: *integer
            received_location: *integer
            replayed_location: *integer
            replayed_timestamp: &string-or-null {type: [string, "null"]}
            paused: *boolean
        sync_standby: *boolean
        quorum_standby: *boolean
        replication_state: *string
        replication:
          type: array
          items:
            type: object
            properties:
              usename: *string-or-null
              application_name: *string-or-null
              client_addr: *string-or-null
              state: *string-or-null
              sync_state: *string-or-null
              sync_priority: *integer
        pause: *boolean
        cluster_unlocked: *boolean
        watchdog_failed: *boolean
        replay_stalled: *boolean
        failsafe_mode_is_active: *boolean
        dcs_last_seen: *integer
        tags: &object {type: object}
        database_system_identifier: *string
        pending_restart: *boolean
        pending_restart_reason: &pending
          type: object
          additionalProperties: {type: object, properties: {old_value: *string, new_value: *string}}
        scheduled_restart: &scheduled {type: object, properties: {schedule: *string}, additionalProperties: true}
        logger_records_lost: *integer
        patroni:
          type: object
          required: [version, scope, name]
          properties: {version: *string, scope: *string, name: *string}
        pgvigil: {$ref: "#/components/schemas/Decision"}
        details: {$ref: "#/components/schemas/Details"}

    Decision:
      type: object
      required: [rule]
      properties:
        rule: &decision {type: string, description: The current decision}
        action: *decision
        reason: *decision
        https:
          enum: [offered, required]
          description: "`offered` or `required`, if the password must be sent by [HTTPS](rest.md#https)"
        running: {type: string, description: The action in progress}
        step: {type: string, description: The step of that action}
        progress: {type: string, description: The progress of a clone}
        reinit_canceled: {type: string, description: "Why the last `reinit` request was dropped, if it was"}
        alarms:
          type: array
          items: {type: object, required: [code, message], properties: {code: *string, message: *string}}
          description: Active [alarms](../runbook.md) as `{"code", "message"}`, most urgent first
        alarm: {type: string, description: The message of the first alarm}
        warning: {type: string, description: Set on a primary that has no synchronous standby}
        etcd: {type: string, description: A problem with etcd}
        etcd_configured_voters: {type: integer, description: The number of members in `pgvigil.etcd.members`}
        etcd_voter: {type: boolean, description: Whether the managed etcd member is a voter}
        lease_left_ms: {type: integer, description: The remaining time of the leader lease}
        leads_by:
          type: string
          description: On what basis PostgreSQL runs as primary, such as `lease`; `no` if it does not
        leader_key: {type: integer, description: The etcd revision at which this member created the leader key}
        vote:
          type: object
          properties: {location: *integer, revision: *integer}
          description: >-
            During a leader race in quorum mode: this member's final WAL `location`, and the etcd `revision` of the race
        unchecked:
          type: string
          description: >-
            How many databases the [search for damage](../operate/failover.md#damaged-data) has skipped, with one's name
            and error
        replay_delayed: {type: boolean, description: "`true` while replay waits for `recovery_min_apply_delay`"}
        other_collations: {type: string, description: Databases whose collation version differs from this member's}
        replay_ms:
          type: integer
          description: >-
            The [estimated time](../runbook.md#pgvigilslowfailover) that a promotion would spend on replay; absent if
            short or unknown
        awaits_wal:
          type: boolean
          description: "`true` if the received WAL ends inside a record, and every record before that is replayed"
        warming_error:
          type: string
          description: Why [`standby_warm_size`](../replication/standbys.md#warm-standby) has no effect
        witness: {type: boolean, description: "`true` on the witness"}
        member: {type: string, description: "In `GET /cluster`, the member that responded"}

    Details:
      type: object
      properties:
        members:
          type: array
          items: {$ref: "#/components/schemas/KnownMember"}
          description: >-
            All known members, including those whose etcd key has expired: `name` and, where known, `api_url`, `host`,
            `port`, `witness`, `registered` and `etcd_url`
        etcd:
          type: object
          properties: {reachable: *boolean, external: *boolean, tls: *boolean}
          description: "`reachable`, `external` and `tls`"
        leader: {type: string, description: "The leader's name, if any"}
        archiving: {type: boolean, description: Whether WAL is archived}
        settings:
          type: object
          properties:
            ttl: *integer
            synchronous_mode: *boolean
            synchronous_mode_strict: *boolean
            synchronous_node_count: *integer
            maximum_lag_on_failover: *integer
            failsafe_mode: *boolean
            quorum_commit: *boolean
            synchronous_mode_unset: *boolean
          description: >-
            `ttl`, `synchronous_mode`, `synchronous_mode_strict`, `synchronous_node_count`, `maximum_lag_on_failover`, `failsafe_mode`
            and, in quorum mode, `quorum_commit`. `synchronous_mode_unset` is true if the cluster's settings lack that mode
        guard_connected: {type: boolean, description: Whether a data member's sidecar is connected to its guard}
        sections:
          type: object
          properties: {backup: *boolean, pooler: *boolean}
          description: Whether a data member has `backup` enabled, and a `pooler` password. A standby that is tagged `nofailover` omits it
        warnings:
          type: array
          description: On the primary, what an import or a major upgrade has [left behind](../runbook.md#left-behind)
        seconds_since_crash:
          type: integer
          description: The time since a PostgreSQL process last crashed, if this sidecar has seen one do so
        poolers: {type: integer, description: "On a primary with `pooler.password`, how many are registered"}
        pooler_risks:
          type: object
          properties: {auth_query: *string}
          description: >-
            With `poolers`, under `auth_query`, the name of a pooler of which `doctor` warns
        use_pg_rewind: {type: boolean, description: "That setting, as it applies to this member"}
        synchronous_commit:
          type: string
          description: Its value in the server's files, if that is `off`, `local` or `remote_write`
        subscriptions: {type: integer, description: "The number of running logical replication subscriptions, if any"}
        replication:
          type: array
          items:
            type: object
            properties: {name: *string, streaming: *boolean, sync: *boolean, flush_lag: *integer, replay_lag: *integer}
          description: "On the primary, for each standby: `name`, `streaming`, `sync`, `flush_lag` and `replay_lag`"
        timeline_skip:
          type: object
          properties: {id: *string, from: *integer, to: *integer, client: *string, slot: *string}
          description: >-
            A [skipped timeline number](../backup/repositories.md#archives-that-pg_receivewal-fills) that is not
            acknowledged: `id`, `from`, `to`, and the `client` or `slot` that may feed an archive
        volumes:
          type: object
          properties:
            data: &volume {type: object, properties: {size: *integer, free: *integer}}
            wal: *volume
            etcd: *volume
          description: "`size` and `free` of the volumes `data`, `wal` and `etcd`"
        slots:
          type: array
          items: {type: object, properties: {name: *string, retained: *integer}}
          description: "`name` and `retained` of each replication slot"
        storage_age_seconds:
          type: integer
          description: The time since the data and WAL volumes and the slots were measured
        archive_lag_seconds: {type: integer, description: For how long the oldest unarchived WAL file has waited}
        archive_pending: {type: integer, description: The number of unarchived WAL files}
        old_data_directories: {type: integer, description: The number of data directories kept by a reclone}
        backup:
          $ref: "#/components/schemas/BackupStatus"
          description: >-
            With backups enabled: the [backup status](rest.md#backups) without `backups`, `queued` and `request`

    KnownMember:
      type: object
      required: [name]
      properties:
        name: *string
        api_url: *string
        host: *string
        port: *integer
        witness: *boolean
        registered: *boolean
        etcd_url: *string
        status: {$ref: "#/components/schemas/Status", description: Only in the overview.}
        error: {type: string, description: "In the overview, why the status is missing."}

    Overview:
      type: object
      required: [scope, member, members, history, operations]
      properties:
        scope: *string
        member: *string
        members: {type: array, items: {$ref: "#/components/schemas/KnownMember"}}
        history: {$ref: "#/components/schemas/History"}
        operations: {type: array, items: *record}

    Cluster:
      type: object
      required: [members, scope, witness, pgvigil]
      properties:
        members:
          type: array
          items:
            type: object
            required: [name, role, state]
            properties:
              name: *string
              role: {enum: [leader, standby_leader, sync_standby, quorum_standby, replica]}
              state: *string
              api_url: *string
              host: *string
              port: *integer
              timeline: *integer
              pending_restart: *boolean
              pending_restart_reason: *pending
              scheduled_restart: *scheduled
              tags: *object
              site: *string
              pgvigil_warming: {}
              receive_lsn: *string
              receive_lag: &lag {oneOf: [*integer, {const: unknown}]}
              replay_lsn: *string
              replay_lag: *lag
              lsn: *string
              lag: *lag
        pause: *boolean
        scheduled_switchover: {type: object, required: [at], properties: {at: *string, from: *string, to: *string}}
        scope: *string
        witness:
          type: array
          items: {type: object, required: [name], properties: {name: *string, api_url: *string}, additionalProperties: true}
        pgvigil: {$ref: "#/components/schemas/Decision"}

    History:
      type: array
      items: {type: array, minItems: 3, prefixItems: [*integer, *integer, *string, *string, *string]}

    Operation:
      type: object
      required: [id, outcome, reason]
      properties:
        id: {type: string, description: The operation's ID}
        kind:
          enum: [restart, reinit, switchover, failover, promote-cluster, accept-loss, upgrade, restore]
          description: >-
            `restart`, `reinit`, `switchover`, `failover`, `promote-cluster`, `accept-loss`, `upgrade` or `restore`
        target:
          type: string
          description: The member or candidate, if one was named; for an upgrade, the version; for a restore, its target
        phase: {type: string, description: The current or last step. The wording may change}
        reason: {type: string, description: "The step's progress, or the reason for the outcome. The wording may change"}
        outcome:
          enum: [pending, succeeded, failed, canceled, expired, lost]
          description: >-
            `pending`, then one of `succeeded`, `failed`, `canceled`, `expired`, and `lost` if the effect is unknown
        failures: {type: integer, description: "Failed attempts of a reinit, which is retried"}
        requested_at: &time {type: [string, "null"], format: date-time, description: "A time, or `null`"}
        updated_at: *time
        scheduled_at: *time
        expires_at: *time
        revision: {type: integer, description: "For a change of leader, the request's etcd revision"}
        old_leader: &leaders {type: string, description: The members in a change of leader}
        new_leader: *leaders

    BackupStatus:
      type: object
      required: [primary, time]
      additionalProperties: true
      properties:
        primary: {type: boolean, description: Whether this member takes the backups}
        time: {type: integer, description: This member's clock}
        repository_read: {type: integer, description: When this member read the repository}
        backups:
          type: array
          items: &backup {$ref: "#/components/schemas/Backup"}
          description: >-
            The newest 500 backups, oldest first, each with `label`, `type`, `start`, `stop`, `timeline`, `start_lsn`,
            `lsn`, `size` and `repository_size`, with `abandoned` or `extra` if it
            [does not count](../backup/repositories.md#when-backups-expire), and with `try` if it is the first after a restore attempt
        count: {type: integer, description: The number of all backups}
        last: {<<: *backup, description: The newest backup}
        last_full: {<<: *backup, description: The newest full backup}
        restore_obstacle: {type: string, description: Why this member's directories would not allow a restore in place}
        restore_unfinished: {type: boolean, description: "`true` until `restore --finish`"}
        restore_undoable:
          type: boolean
          description: "With `restore_unfinished`: whether `restore --undo` is possible"
        tries: {type: array, description: The labels of the full backups that `restore --finish` expires}
        gap:
          type: object
          description: >-
            The first WAL `file` that is missing, and the ends of the backups around all missing files, `from` and
            `until`, or 0. The window does not span it
        expiry_held: {type: object, description: The `verification` of a backup kept past the retention}
        damaged:
          type: string
          description: >-
            The label of the newest [damaged backup](../runbook.md#backup-damaged) since the last sound full one
        last_sound: {type: string, description: The label of the last backup before the damage}
        recoverable_from: &window {type: integer, description: The recoverable window}
        recoverable_until: *window
        earlier_window:
          type: object
          description: "The window of the `version` before the last major upgrade: `from` and, if known, `until`"
        running: {type: object, description: "`type`, `start` and `percent` of a running backup"}
        next: {type: object, description: "`type` and `time` of the next backup"}
        queued: {type: string, description: The `id` of an unfinished request}
        request: {type: object, description: "The last finished request's `id`, with `label` or `error`"}
        failure: {type: object, description: The `message` of the alarm `backup-failing`}
        verification:
          type: object
          description: "`ok`, `time`, `duration_seconds`, `backup` and `message` of the last verification"

    Backup:
      type: object
      required: [label, type, start, stop]
      properties:
        label: *string
        type: *backup-type
        start: *integer
        stop: *integer
        version: *integer
        timeline: *integer
        start_lsn: *string
        lsn: *string
        size: *integer
        repository_size: *integer
        damaged: *boolean
        abandoned: *boolean
        extra: *boolean
        try: *string

    EtcdMember:
      type: object
      required: [name, says]
      additionalProperties: true
      properties:
        name: *string
        data: *boolean
        pgdata: *boolean
        mark: *boolean
        cluster: *string
        member: *string
        generation: *integer
        running: *boolean
        voter: *boolean
        leader: *string
        witness: *boolean
        says: *string
