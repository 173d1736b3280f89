#include "pooler/agent.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/mem.h"
#include "pooler/files.h"
#include "pooler/status.h"
#include "pooler/test_login.h"
#include "status/status.h"

enum { TICK_MS = 1000, RELOAD_MS = 3000, HUNG_S = 10 };

enum phase {
    PHASE_RUNNING,
    PHASE_UNREADY,   /* still serving but not ready, for stop_delay */
    PHASE_RELEASING, /* serving until the clients have left, up to drain_timeout */
    PHASE_DRAINING,  /* waiting for transactions, up to stop_timeout */
    PHASE_LEAVING,
};

struct agent {
    struct loop *loop;
    const char *path;
    struct pooler_config *config;
    enum pgbouncer_build build;
    int lock_fd;
    enum phase phase;
    struct follow follow;
    struct mono hold_began;
    struct hold_totals holds;
    struct mono reload_at;
    char rejected[ERR_TEXT_MAX]; /* why the last reload failed; "" if it succeeded */
    struct members *members;
    struct bouncer *bouncer;
    struct test_login *test_login;
    struct status_server *server;
    struct source *tick, *stop_delay;
    bool has_watchdog;
    timer_t watchdog;
};

static void log_hold_transition(struct agent *agent, enum intent before)
{
    const struct follow *follow = &agent->follow;
    struct mono now = loop_now(agent->loop);
    if (follow->intent == INTENT_HOLD && before != INTENT_HOLD) {
        agent->hold_began = now;
        agent->holds.count++;
        log_info("hold: holding new transactions because %s",
                 follow->pause != 0 ? "the primary is about to stop" : "there is no primary");
    }
    if (follow->intent == INTENT_HOLD || before != INTENT_HOLD)
        return;
    int64_t ms = mono_diff(now, agent->hold_began);
    agent->holds.ms += ms;
    agent->holds.timeouts += follow->timed_out;
    if (follow->timed_out)
        log_warn("hold: no primary within hold_timeout; resuming, so transactions will fail until "
                 "there is one; run \"pgvigilctl doctor\"");
    else
        log_info("hold: resuming on %s after %lld ms", follow->target.member, (long long)ms);
}

static struct pooler_risks current_risks(const struct agent *agent)
{
    struct pooler_risks risks = {
        .own_rules = !files_follow_client_tls(agent->config),
        .auth_query = pooler_config_setting(agent->config, "auth_query") != NULL,
    };
    const struct bouncer_status bouncer = bouncer_status(agent->bouncer);
    plaintext_describe(&bouncer.plaintext, risks.plaintext);
    return risks;
}

static void follow_primary(struct agent *agent)
{
    struct follow *follow = &agent->follow;
    enum intent before = follow->intent;
    enum target_change change =
        follow_apply_member_reports(follow, members_last_reports(agent->members), MEMBERS_MAX,
                                    loop_now(agent->loop), agent->config->hold_timeout_s * 1000);
    bouncer_update(agent->bouncer, change);
    test_login_update(agent->test_login, agent->config,
                      follow->intent == INTENT_SERVE && !follow->timed_out &&
                          change != TARGET_REPLACED && agent->phase == PHASE_RUNNING);
    members_report_failure(agent->members, test_login_failure(agent->test_login));
    members_report_risks(agent->members, current_risks(agent));
    if (change != TARGET_SAME)
        log_info("primary: %s at %s port %d", follow->target.member, follow->target.host,
                 follow->target.port);
    if (follow->confirmed_at.ms != 0 || bouncer_status(agent->bouncer).running)
        log_hold_transition(agent, before);
    else
        agent->hold_began = loop_now(agent->loop);
    if (follow_pause_to_acknowledge(follow) != 0 && bouncer_status(agent->bouncer).drained)
        members_acknowledge_pause(agent->members, follow->target.member,
                                  follow_pause_to_acknowledge(follow));
    if (follow->reconnect != 0 && follow->reconnect == bouncer_status(agent->bouncer).reconnected)
        members_acknowledge_reconnect(agent->members, follow->target.member, follow->reconnect);
}

static void on_state_change(void *arg)
{
    struct agent *agent = arg;
    const struct bouncer_status bouncer = bouncer_status(agent->bouncer);
    if (agent->phase == PHASE_RELEASING &&
        (bouncer.deserted || !bouncer.running || agent->follow.timed_out))
        source_arm_in(agent->stop_delay, 0);
    if (agent->phase == PHASE_DRAINING && !bouncer.running) {
        agent->phase = PHASE_LEAVING;
        members_deregister(agent->members);
    }
    if (agent->phase != PHASE_LEAVING)
        follow_primary(agent);
    else if (members_status(agent->members).responding == 0)
        loop_stop(agent->loop);
}

static enum err_code reload_config_if_changed(struct agent *agent, struct err *err)
{
    struct pooler_config *config, *former = agent->config;
    enum err_code code = pooler_config_load(agent->path, &config, err);
    if (code != ERR_OK)
        return code;
    const char *fixed = pooler_config_needs_restart(former, config);
    if (fixed != NULL || strcmp(config->fingerprint, former->fingerprint) == 0) {
        pooler_config_free(config);
        return fixed == NULL ? ERR_OK
                             : err_set(err, ERR_REFUSED, "changing %s requires a restart", fixed);
    }
    agent->config = config;
    code = members_configure(agent->members, err);
    if (code != ERR_OK) {
        agent->config = former;
        pooler_config_free(config);
        return code;
    }
    pooler_config_free(former);
    log_set_level(config->log_level);
    log_info("reload: the configuration, the password or a certificate has changed");
    bouncer_update(agent->bouncer, TARGET_READDRESSED);
    return ERR_OK;
}

void agent_reload(struct agent *agent)
{
    struct err err = { .code = ERR_OK };
    agent->reload_at = mono_add(loop_now(agent->loop), RELOAD_MS);
    if (agent->phase >= PHASE_DRAINING)
        return;
    if (reload_config_if_changed(agent, &err) != ERR_OK && strcmp(err.text, agent->rejected) != 0)
        log_error("reload: %s; keeping the previous configuration", err.text);
    (void)text_copy(agent->rejected, sizeof(agent->rejected), err.text);
}

/* Creates a timer with which the kernel kills an agent that hangs or was stopped, so that the next
 * agent can resume a paused PgBouncer (P2). */
static enum err_code create_watchdog(struct agent *agent, struct err *err)
{
    struct sigevent event = { .sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGKILL };
    if (timer_create(CLOCK_MONOTONIC, &event, &agent->watchdog) != 0)
        return err_errno(err, errno, "could not create the watchdog timer");
    agent->has_watchdog = true;
    return ERR_OK;
}

static void on_tick(void *arg)
{
    struct agent *agent = arg;
    (void)timer_settime(agent->watchdog, 0, &(struct itimerspec){ .it_value.tv_sec = HUNG_S },
                        NULL);
    source_arm_in(agent->tick, TICK_MS);
    if (!mono_before(loop_now(agent->loop), agent->reload_at))
        agent_reload(agent);
    on_state_change(agent);
}

static void on_stop_delay(void *arg)
{
    struct agent *agent = arg;
    if (agent->phase == PHASE_UNREADY && agent->config->drain_timeout_s > 0) {
        log_info("stop: closing idle connections, and serving the others for up to %lld s "
                 "(drain_timeout)",
                 (long long)agent->config->drain_timeout_s);
        agent->phase = PHASE_RELEASING;
        source_arm_in(agent->stop_delay, agent->config->drain_timeout_s * 1000);
        bouncer_release_clients(agent->bouncer);
        return;
    }
    if (!bouncer_status(agent->bouncer).deserted)
        log_info("stop: waiting for running transactions; clients are disconnected after them");
    agent->phase = PHASE_DRAINING;
    bouncer_stop(agent->bouncer);
}

void agent_stop(struct agent *agent)
{
    if (agent->phase == PHASE_UNREADY || agent->phase == PHASE_RELEASING)
        source_arm_in(agent->stop_delay, 0);
    if (agent->phase != PHASE_RUNNING)
        return;
    log_info("stop: shutdown requested; serving for another %lld s (stop_delay)",
             (long long)agent->config->stop_delay_s);
    agent->phase = PHASE_UNREADY;
    source_arm_in(agent->stop_delay, agent->config->stop_delay_s * 1000);
}

static int on_status_request(void *arg, const char *path, struct text *to)
{
    const struct agent *agent = arg;
    const struct pooler_status status = {
        .config = agent->config,
        .follow = &agent->follow,
        .bouncer = bouncer_status(agent->bouncer),
        .members = members_status(agent->members),
        .holds = agent->holds,
        .registered = members_registered_with(agent->members, agent->follow.target.member),
        .config_rejected = agent->rejected[0] != '\0',
        .login_failing = test_login_failure(agent->test_login)[0] != '\0',
        .stopping = agent->phase != PHASE_RUNNING,
    };
    return status_handle_request(&status, path, to);
}

static enum err_code start_components(struct agent *agent, struct err *err)
{
    const struct listen_at *at = &agent->config->status;
    const struct status_server_spec server = { agent->loop, at->host, at->port, on_status_request,
                                               agent };
    enum err_code code = files_lock_run_dir(agent->config, &agent->lock_fd, err);
    if (code != ERR_OK)
        return code;
    if (status_server_new(&server, &agent->server, err) != ERR_OK)
        return err_wrap(err, "status_listen");
    agent->members =
        members_new(&(struct members_spec){ agent->loop, &agent->config, on_state_change, agent });
    code = members_configure(agent->members, err);
    if (code == ERR_OK)
        code = create_watchdog(agent, err);
    if (code != ERR_OK)
        return code;
    const struct target former = files_read_target(agent->config);
    agent->follow = follow_initial_state(&former, loop_now(agent->loop));
    agent->bouncer = bouncer_new(&(struct bouncer_spec){
        agent->loop, &agent->config, &agent->follow, agent->build, on_state_change, agent });
    agent->test_login = test_login_new(agent->loop);
    agent->stop_delay = loop_timer(agent->loop, on_stop_delay, agent);
    agent->tick = loop_timer(agent->loop, on_tick, agent);
    source_arm_in(agent->tick, 0);
    return ERR_OK;
}

enum err_code agent_new(struct loop *loop, const char *path, struct pooler_config *config,
                        enum pgbouncer_build build, struct agent **ret_agent, struct err *err)
{
    struct agent *agent = mem_struct(struct agent);
    *agent = (struct agent){
        .loop = loop, .path = path, .config = config, .build = build, .lock_fd = -1
    };
    enum err_code code = start_components(agent, err);
    if (code == ERR_OK)
        *ret_agent = agent;
    else
        agent_free(agent);
    return code;
}

void agent_free(struct agent *agent)
{
    if (agent->has_watchdog)
        (void)timer_delete(agent->watchdog);
    source_free(agent->tick);
    source_free(agent->stop_delay);
    status_server_free(agent->server);
    test_login_free(agent->test_login);
    bouncer_free(agent->bouncer);
    members_free(agent->members);
    if (agent->lock_fd >= 0)
        close(agent->lock_fd);
    pooler_config_free(agent->config);
    free(agent);
}
