#pragma once
/* Keeps a long poll on GET /pgvigil/pooler open to every data member. Further members are
 * discovered from the responses of the configured ones.
 *
 * A member is reached at the address that last worked, so DNS is not needed during a handover.
 * After a failure, or if another member answers there, DNS and the address that the primary reports
 * are tried in turn.
 *
 * With rest.cacert or an https URL in the configuration, every member is reached by HTTPS. No reply
 * can change that. */
#include "loop/loop.h"
#include "pooler/config.h"
#include "pooler/core/follow.h"

enum { MEMBERS_MAX = 2 * LIMIT_MEMBERS }; /* configured and discovered */

struct members;

struct members_spec {
    struct loop *loop;
    struct pooler_config *const *config; /* read at each use: a reload replaces it */
    loop_fn *changed;                    /* called from the loop after each poll */
    void *arg;
};

struct members_status {
    unsigned responding;
    bool login_ready; /* a primary has ever accepted the password and set up the role */
};

struct members *members_new(const struct members_spec *spec);
void members_free(struct members *members);

/* Loads the certificates and starts polling the configured members. Call at startup and after each
 * reload. On an error, the previous certificates and members stay in use. */
enum err_code members_configure(struct members *members, struct err *err);

/* Returns each member's last response, as a borrowed array of MEMBERS_MAX entries. */
const struct member_report *members_last_reports(const struct members *members);
struct members_status members_status(const struct members *members);
/* True if the member accepted the last poll, so that it waits for this pooler before a planned
 * stop. */
bool members_registered_with(const struct members *members, const char *member);

/* Acknowledges the member's pause request, immediately and in every later poll. */
void members_acknowledge_pause(struct members *members, const char *member, int64_t pause);
void members_acknowledge_reconnect(struct members *members, const char *member, int64_t reconnect);
/* Tells the members in later polls why clients cannot log in. "": they can. */
void members_report_failure(struct members *members, const char *failure);
void members_report_risks(struct members *members, struct pooler_risks risks);
/* Deregisters and stops polling; `responding` falls to 0 within a second. */
void members_deregister(struct members *members);
