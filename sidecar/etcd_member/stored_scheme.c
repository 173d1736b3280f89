#include "sidecar/etcd_member/stored_scheme.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/limits.h"
#include "base/mem.h"

enum { CHUNK = 1 << 16, OVERLAP = LIMIT_URL + 32 };

/* etcd keeps each member as JSON in its database. Freed pages may hold earlier versions, which does no
 * harm: a URL only ever changes from http to https. */
#define PEER_URLS "\"peerURLs\":[\""

enum err_code stored_scheme_is_plain(const char *data_dir, const char *secure_url, bool *ret_plain,
                                     struct err *err)
{
    static const char plain[] = PEER_URLS "http://";
    char path[LIMIT_PATH + 32], secure[OVERLAP];
    (void)snprintf(path, sizeof(path), "%s/member/snap/db", data_dir);
    (void)snprintf(secure, sizeof(secure), PEER_URLS "%s\"", secure_url);
    auto_close int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno != ENOENT)
        return err_errno(err, errno, "could not open %s", path);
    auto_free char *bytes = mem_new(CHUNK + OVERLAP);
    bool has_plain = false, has_secure = false;
    for (off_t at = 0; fd >= 0 && !has_secure; at += CHUNK) {
        ssize_t len = pread(fd, bytes, CHUNK + OVERLAP, at);
        if (len < 0)
            return err_errno(err, errno, "could not read %s", path);
        if (len == 0)
            break;
        has_plain = has_plain || memmem(bytes, (size_t)len, plain, strlen(plain)) != NULL;
        has_secure = memmem(bytes, (size_t)len, secure, strlen(secure)) != NULL;
    }
    *ret_plain = has_plain && !has_secure;
    return ERR_OK;
}
