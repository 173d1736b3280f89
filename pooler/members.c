#include "pooler/members.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "base/url.h"
#include "cluster/pooler_json.h"
#include "cluster/rest.h"
#include "http/http.h"

#define USE_HTTPS "set rest.cacert to the cluster's CA, or use https in members"

enum {
    CONNECT_MS = 1000,
    DEAD_PEER_MS = 3000,
    RETRY_MS = 100, /* doubles up to RETRY_MAX_MS */
    RETRY_MAX_MS = 1000,
    UNREGISTERED_MS = 250, /* between polls that a member does not keep open */
    LEAVE_MS = 500,
};

struct link {
    struct members *members; /* NULL: the slot is free */
    struct member_report *sighting;
    char url[LIMIT_URL]; /* the poll URL, ending in REST_POOLER */
    char host[LIMIT_URL];
    bool configured;
    char name[LIMIT_NAME];
    char address[LIMIT_NAME]; /* the IP address that last worked, or that the primary reported */
    char reported[LIMIT_NAME];
    bool by_dns; /* the next request does not use `address` */
    char tag[LIMIT_NAME];
    int64_t paused, reconnected;
    int status; /* last HTTP status; 0 after a failure, -1 before the first poll */
    int64_t retry_ms;
    struct http_call *call;
    struct source *timer;
};

struct members {
    struct members_spec spec;
    struct http *http;
    struct http_tls *tls;
    bool https; /* for every member, also one whose URL says http */
    bool login_ready;
    bool leaving;
    char failure[LIMIT_REASON];
    struct pooler_risks risks;
    struct text address; /* the result of cached_address */
    struct link links[MEMBERS_MAX];
    struct member_report sightings[MEMBERS_MAX];
};

static http_done_fn on_response;

/* ---- requests -------------------------------------------------------------------------------- */

static const char *cached_address(void *arg, const char *host)
{
    struct members *members = arg;
    for (const struct link *link = members->links; link < members->links + MEMBERS_MAX; link++) {
        if (link->by_dns || link->address[0] == '\0' || strcmp(link->host, host) != 0)
            continue;
        text_clear(&members->address);
        url_add_host(&members->address, link->address);
        return text_str(&members->address);
    }
    return NULL;
}

static void start_request(struct link *link, const char *url, const char *authorization)
{
    const struct members *members = link->members;
    /* After a failure, a kept connection may lead to the wrong server. */
    const char *const headers[] = { "Connection: close", authorization, NULL };
    const struct http_request request = {
        .url = url,
        .member = "",
        .headers = link->status == 0 ? headers : headers + 1,
        .timeout_ms = members->leaving ? LEAVE_MS : POOLER_VALID_MS,
        .connect_timeout_ms = CONNECT_MS,
        .tls = members->tls,
        .upgrade = members->https,
    };
    source_disarm(link->timer);
    http_call_abandon(link->call); /* keeps the connection for reuse */
    link->call = http_start(members->http, &request, on_response, link);
}

static void send_poll(void *arg)
{
    struct link *link = arg;
    const struct members *members = link->members;
    const struct pooler_config *config = *members->spec.config;
    char authorization[POOLER_AUTHORIZATION_MAX];
    auto_text struct text header = text_new(LIMIT_URL);
    auto_text struct text url = text_new(LIMIT_HTTP_HEADER);
    pooler_authorization_header(config->password, authorization);
    text_addf(&header, "Authorization: %s", authorization);
    text_addf(&url, "%s?name=%s&tag=%s&paused=%" PRId64 "%s", link->url, config->name, link->tag,
              link->paused, members->leaving ? "&leaving=1" : "");
    text_addf(&url, "&port=%d&reconnected=%" PRId64, config->clients.port, link->reconnected);
    if (members->risks.auth_query)
        text_add(&url, "&own_auth_query=1");
    if (members->risks.plaintext[0] != '\0')
        text_addf(&url, "%s&plaintext=", members->risks.own_rules ? "&own_rules=1" : "");
    url_add_encoded(&url, members->risks.plaintext);
    if (members->failure[0] != '\0')
        text_add(&url, "&failure=");
    url_add_encoded(&url, members->failure);
    start_request(link, text_str(&url), text_str(&header));
}

static bool build_poll_url(const char *api_url, char ret_url[LIMIT_URL])
{
    auto_text struct text url = text_new(LIMIT_URL - 1);
    return url_with_path(&url, api_url, REST_POOLER) &&
           text_copy(ret_url, LIMIT_URL, text_str(&url));
}

/* Returns the polling state for that URL or member name, adding it if needed. Returns NULL if the
 * URL is invalid or no slot is free. */
static struct link *find_or_add_member(struct members *members, const char *api_url,
                                       const char *name)
{
    char url[LIMIT_URL];
    struct url parts;
    size_t vacant = MEMBERS_MAX;
    if (!url_parse(api_url, &parts) || !build_poll_url(api_url, url))
        return NULL;
    for (size_t i = 0; i < MEMBERS_MAX; i++) {
        struct link *link = &members->links[i];
        bool same_member = link->status > 0 && text_equal(link->name, name);
        if (link->members == NULL)
            vacant = i;
        else if (strcmp(link->url, url) == 0 || same_member)
            return link;
    }
    if (vacant == MEMBERS_MAX)
        return NULL;
    struct link *link = &members->links[vacant];
    *link = (struct link){ members, &members->sightings[vacant], .status = -1 };
    (void)text_copy(link->url, sizeof(link->url), url);
    (void)text_copy(link->host, sizeof(link->host), parts.host);
    link->timer = loop_timer(members->spec.loop, send_poll, link);
    source_arm_in(link->timer, 0);
    return link;
}

static void stop_polling_member(struct link *link)
{
    if (link->members == NULL)
        return;
    http_call_free(link->call);
    source_free(link->timer);
    link->sighting->at = (struct mono){ 0 };
    *link = (struct link){ .members = NULL };
}

/* Takes a member's new address as the primary reports it, because DNS may lag behind. */
static void use_reported_address(struct link *link, const char *address)
{
    if (!text_is_address(address) || strcmp(link->reported, address) == 0)
        return;
    (void)text_copy(link->reported, sizeof(link->reported), address);
    if (link->status > 0)
        return;
    (void)text_copy(link->address, sizeof(link->address), address);
    link->by_dns = false;
    link->retry_ms = 0;
    link->call = http_call_free(link->call);
    source_arm_in(link->timer, 0);
}

static void discover_members(struct members *members, const struct pooler_answer *answer)
{
    bool listed[MEMBERS_MAX] = { false };
    for (size_t i = 0; i < answer->n_members; i++) {
        const struct pooler_member *member = &answer->members[i];
        struct link *link = find_or_add_member(members, member->api_url, member->name);
        if (link == NULL)
            continue;
        listed[link - members->links] = true;
        use_reported_address(link, member->address);
    }
    for (size_t i = 0; i < MEMBERS_MAX && answer->report.server == POOLER_SERVER_PRIMARY; i++)
        if (!listed[i] && !members->links[i].configured && members->links[i].status == 0)
            stop_polling_member(&members->links[i]);
}

/* ---- responses ------------------------------------------------------------------------------- */

/* Sets the PostgreSQL host and port for PgBouncer. Prefers the IP address at which the member has
 * just responded, unless PgBouncer has to verify the host name. */
static enum err_code read_server_address(const struct link *link,
                                         const struct pooler_answer *answer, const char *address,
                                         struct target *ret_server, struct err *err)
{
    const char *sslmode = pooler_config_setting(*link->members->spec.config, "server_tls_sslmode");
    char origin[LIMIT_URL];
    struct url parts;
    (void)text_copy(origin, sizeof(origin), answer->conn_url);
    char *host = strstr(origin, "://");
    if (host != NULL)
        *strchrnul(host + 3, '/') = '\0';
    if (!url_parse(origin, &parts) || !pooler_name_is_valid(parts.host))
        return err_set(err, ERR_PROTOCOL, "its postgresql.connect_address is not host:port");
    bool by_address = strcmp(parts.host, link->host) == 0 && text_is_address(address) &&
                      !text_equal(sslmode, "verify-full");
    *ret_server = (struct target){ .port = parts.port != 0 ? parts.port : 5432,
                                   .verified_tls = answer->verified_tls,
                                   .require_client_tls = answer->require_client_tls,
                                   .major = answer->major,
                                   .track_parameters = answer->track_parameters };
    (void)text_copy(ret_server->member, sizeof(ret_server->member), answer->name);
    (void)text_copy(ret_server->host, sizeof(ret_server->host), by_address ? address : parts.host);
    (void)text_copy(ret_server->database, sizeof(ret_server->database), answer->database);
    text_make_printable(ret_server->database);
    return ERR_OK;
}

static bool is_url_of(const struct link *link, const char *api_url)
{
    char url[LIMIT_URL];
    return build_poll_url(api_url, url) && text_equal(url, link->url);
}

/* True if the link's URL is one that another member has published. Under any other URL, such as a
 * configured alias, every member may answer; one that is then missing gets a link of its own. */
static bool answers_for_another(const struct link *link, const struct pooler_answer *answer)
{
    for (size_t i = 0; i < answer->n_members; i++)
        if (is_url_of(link, answer->members[i].api_url))
            return !is_url_of(link, answer->api_url);
    return false;
}

static const char *failure_hint(const struct link *link, const struct http_result *result)
{
    if (result->unverified)
        return "; set rest.cacert to the cluster's CA";
    if (link->configured && link->members->https && !text_starts_with(link->url, "https:"))
        return "; HTTPS is used because of rest.cacert or an https URL, so the member must serve it "
               "(pgvigil.tls.restapi)";
    return "";
}

/* Parses a poll response, and rejects one from a member that has taken over the address. Even with
 * the same scope, another cluster's member does not know the password and has another URL. */
static enum err_code parse_poll_response(const struct link *link, const struct http_result *result,
                                         struct pooler_answer *ret_answer, struct err *err)
{
    const char *scope = (*link->members->spec.config)->scope;
    auto_json json_t *json = NULL;
    if (result->status == HTTP_MISDIRECTED)
        return err_set(err, ERR_CONFLICT, "%s, but this pooler's scope is \"%s\"", result->error,
                       scope);
    if (result->code != ERR_OK)
        return err_set(err, result->code, "%s%s", result->error, failure_hint(link, result));
    if (result->status == 403 && !link->members->https)
        return err_set(err, ERR_REFUSED, "it requires HTTPS; " USE_HTTPS);
    if (json_parse(result->body, result->body_len, "response", &json, NULL) != ERR_OK ||
        pooler_answer_from_json(json, ret_answer, NULL) != ERR_OK ||
        !pooler_name_is_valid(ret_answer->tag))
        return err_set(err, ERR_PROTOCOL,
                       "status %d; it is not a data member, or its version has no pooler support",
                       result->status);
    if (strcmp(ret_answer->scope, scope) != 0)
        return err_set(err, ERR_REFUSED, "its scope is \"%s\", not \"%s\"", ret_answer->scope,
                       scope);
    if (answers_for_another(link, ret_answer))
        return err_set(err, ERR_CONFLICT, "its address is used by member %s", ret_answer->name);
    if (result->status == 401 && !is_url_of(link, ret_answer->api_url))
        return err_set(err, ERR_REFUSED,
                       "it rejects the password; set the same one as its pooler.password");
    return ERR_OK;
}

static void handle_poll_failure(struct link *link, const struct err *err)
{
    if (link->status != 0)
        log_warn("member: cannot follow %s: %s; retrying", link->url, err->text);
    link->status = 0;
    link->tag[0] = '\0';
    link->sighting->at = (struct mono){ 0 };
    /* Unlike silence, a stranger at PostgreSQL's address shows that the member is not there. */
    if (err->code == ERR_CONFLICT && !link->by_dns && link->address[0] != '\0' &&
        text_equal(link->address, link->sighting->server.host)) {
        link->sighting->at = loop_now(link->members->spec.loop);
        link->sighting->report = (struct pooler_report){ .server = POOLER_SERVER_UNAVAILABLE };
    }
    link->by_dns = !link->by_dns;
    if (link->reported[0] != '\0')
        (void)text_copy(link->address, sizeof(link->address), link->reported);
    link->retry_ms = link->retry_ms == 0 ? RETRY_MS : link->retry_ms * 2;
    if (link->retry_ms > RETRY_MAX_MS)
        link->retry_ms = RETRY_MAX_MS;
    source_arm_in(link->timer, link->retry_ms);
}

static void log_registration_change(const struct link *link, int status)
{
    if (status == link->status)
        return;
    if (status == 200)
        log_info("member: registered with %s", link->name);
    else
        log_warn("member: %s %s; it will not wait for this pooler before a planned stop",
                 link->name,
                 status == 401 ? "rejects the password, so set the same one as its pooler.password"
                               : "has too many poolers");
}

static void handle_poll_success(struct link *link, const struct http_result *result,
                                const struct pooler_answer *answer)
{
    struct members *members = link->members;
    link->sighting->at = loop_now(members->spec.loop);
    link->sighting->report = answer->report;
    (void)text_copy(link->name, sizeof(link->name), answer->name);
    (void)text_copy(link->tag, sizeof(link->tag), answer->tag);
    (void)text_copy(link->address, sizeof(link->address), result->address);
    if (link->status <= 0 && answer->takes_https && !members->https)
        log_warn("member: %s serves HTTPS, but gets this pooler's token in clear; " USE_HTTPS,
                 link->name);
    log_registration_change(link, result->status);
    link->status = result->status;
    if (link->paused != answer->report.pause)
        /* Stop repeating the acknowledgement, lest a delayed poll overwrite the next one. */
        link->paused = 0;
    link->by_dns = false;
    link->retry_ms = 0;
    members->login_ready |= result->status == 200 && answer->login_ready;
    source_arm_in(link->timer, result->status == 200 ? 0 : UNREGISTERED_MS);
    discover_members(members, answer);
}

static void on_response(void *arg, const struct http_result *result)
{
    struct link *link = arg;
    struct members *members = link->members;
    struct pooler_answer answer = { .n_members = 0 };
    struct err err;
    link->call = http_call_free(link->call);
    if (members->leaving)
        stop_polling_member(link);
    else if (parse_poll_response(link, result, &answer, &err) == ERR_OK &&
             read_server_address(link, &answer, result->address, &link->sighting->server, &err) ==
                 ERR_OK)
        handle_poll_success(link, result, &answer);
    else
        handle_poll_failure(link, &err);
    members->spec.changed(members->spec.arg);
}

struct members *members_new(const struct members_spec *spec)
{
    struct members *members = mem_struct(struct members);
    members->spec = *spec;
    members->address = text_new(LIMIT_URL);
    members->http = http_new(spec->loop, DEAD_PEER_MS);
    http_set_scope(members->http, (*spec->config)->scope);
    http_set_hosts(members->http, cached_address, members);
    return members;
}

void members_free(struct members *members)
{
    if (members == NULL)
        return;
    for (size_t i = 0; i < MEMBERS_MAX; i++)
        stop_polling_member(&members->links[i]);
    http_free(members->http);
    http_tls_free(members->tls);
    text_done(&members->address);
    free(members);
}

enum err_code members_configure(struct members *members, struct err *err)
{
    const struct pooler_config *config = *members->spec.config;
    const struct http_tls_files files = { config->cacert, config->certfile, config->keyfile };
    struct http_tls *tls = NULL;
    if ((files.ca != NULL || files.cert != NULL) && http_tls_load(&files, &tls, err) != ERR_OK)
        return err_wrap(err, "rest");
    http_tls_free(members->tls);
    members->tls = tls;
    for (size_t i = 0; i < MEMBERS_MAX; i++)
        members->links[i].configured = false;
    members->https = config->cacert != NULL;
    for (size_t i = 0; i < config->members.n; i++) {
        members->https |= text_starts_with(config->members.item[i], "https:");
        struct link *link = find_or_add_member(members, config->members.item[i], NULL);
        if (link != NULL)
            link->configured = true;
    }
    return ERR_OK;
}

const struct member_report *members_last_reports(const struct members *members)
{
    return members->sightings;
}

struct members_status members_status(const struct members *members)
{
    struct members_status status = { .login_ready = members->login_ready };
    for (size_t i = 0; i < MEMBERS_MAX; i++)
        status.responding += members->links[i].status > 0;
    return status;
}

bool members_registered_with(const struct members *members, const char *member)
{
    for (size_t i = 0; i < MEMBERS_MAX; i++)
        if (members->links[i].status == 200 && strcmp(members->links[i].name, member) == 0)
            return true;
    return false;
}

void members_acknowledge_pause(struct members *members, const char *member, int64_t pause)
{
    for (struct link *link = members->links; link < members->links + MEMBERS_MAX; link++) {
        if (link->status != 200 || link->paused == pause || strcmp(link->name, member) != 0)
            continue;
        link->paused = pause;
        send_poll(link);
    }
}

void members_acknowledge_reconnect(struct members *members, const char *member, int64_t reconnect)
{
    for (struct link *link = members->links; link < members->links + MEMBERS_MAX; link++) {
        if (link->status != 200 || link->reconnected == reconnect ||
            strcmp(link->name, member) != 0)
            continue;
        link->reconnected = reconnect;
        send_poll(link);
    }
}

void members_report_failure(struct members *members, const char *failure)
{
    (void)text_copy(members->failure, sizeof(members->failure), failure);
}

void members_report_risks(struct members *members, struct pooler_risks risks)
{
    members->risks = risks;
}

void members_deregister(struct members *members)
{
    members->leaving = true;
    for (struct link *link = members->links; link < members->links + MEMBERS_MAX; link++)
        if (link->status == 200)
            send_poll(link);
        else
            stop_polling_member(link);
}
