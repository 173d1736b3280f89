#pragma once
/* Resources shared by the files in this folder. etcd_member.c owns or has borrowed all of them. */
#include "etcd/etcd.h"
#include "http/http.h"
#include "loop/loop.h"
#include "settings/config.h"
#include "sidecar/etcd_member/etcd_child.h"
#include "sidecar/etcd_member/loaded_files.h"
#include "sidecar/etcd_member/member_disk.h"

struct member_io {
    struct loop *loop;
    const struct config *config;
    struct etcd *etcd;
    struct http *http;
    const struct http_tls *etcd_tls, *peer_tls;
    struct etcd_child *child;
    struct member_disk *disk;
    struct loaded_files *loaded;
    const struct member_view *view; /* of the latest cycle */
    struct source *cycle;           /* trigger it to run the cycle soon */
};
