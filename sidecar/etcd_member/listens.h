#pragma once
/*
 * Whether our etcd accepts TLS, plaintext or both (E6). etcd outlives the sidecar, which may find
 * it running with an earlier configuration, so the answer comes from its client port.
 */
#include "sidecar/etcd_member/member_io.h"

/* The TLS stage (E6) that the sidecar's cycle has decided. */
struct etcd_member_tls {
    bool valid;       /* the certificates are fit for use */
    bool may_switch;  /* every member verifies certificates, so etcd may switch to TLS */
    bool established; /* never start without TLS */
};

struct listens;

/* Borrows `io`. */
struct listens *listens_new(const struct member_io *io);
void listens_free(struct listens *listens);

/* Returns true if the stage has changed in a way that the cycle must act on. */
bool listens_set_tls(struct listens *listens, struct etcd_member_tls tls);
/* Chooses the protocols for the next start of etcd, and assumes that it is started with them. */
enum member_listens listens_choose_protocols(struct listens *listens);
/* Tests which protocols etcd's client port accepts, if a test is due. */
void listens_probe_client_port(struct listens *listens);
/* Fills in view->tls, and sets the peer URLs in the view to http or https. */
void listens_fill_view(const struct listens *listens, struct member_view *view);
