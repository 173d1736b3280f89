#include "sidecar/etcd_member/stored_members.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/limits.h"
#include "base/mem.h"

enum { CHUNK = 1 << 16, OVERLAP = LIMIT_URL + LIMIT_NAME + 64 };

/* etcd keeps each member as JSON: {"id":1,"peerURLs":["…"],"isLearner":true,"name":"…",…}. */
static const char peer_urls[] = "\"peerURLs\":[\"", name_key[] = "\"name\":\"";

static bool copy_quoted(char *to, size_t size, const char *from)
{
    size_t len = strcspn(from, "\"");
    if (from[len] != '"' || len >= size)
        return false;
    memcpy(to, from, len);
    to[len] = '\0';
    return true;
}

/* `entry` points at the URL, in a buffer that ends with a zero byte. */
static void report(const char *entry, stored_member_fn *each, void *arg)
{
    char url[LIMIT_URL], name[LIMIT_NAME] = "";
    const char *named = memmem(entry, strcspn(entry, "}"), name_key, strlen(name_key));
    if (named != NULL)
        (void)copy_quoted(name, sizeof(name), named + strlen(name_key));
    if (copy_quoted(url, sizeof(url), entry))
        each(arg, name, url);
}

enum err_code stored_members_each(const char *data_dir, stored_member_fn *each, void *arg,
                                  struct err *err)
{
    char path[LIMIT_PATH + 32];
    (void)snprintf(path, sizeof(path), "%s/member/snap/db", data_dir);
    auto_close int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT ? ERR_OK : err_errno(err, errno, "could not open %s", path);
    auto_free char *bytes = mem_new(CHUNK + OVERLAP + 1);
    for (off_t offset = 0;; offset += CHUNK) {
        ssize_t len = pread(fd, bytes, CHUNK + OVERLAP, offset);
        if (len <= 0)
            return len == 0 ? ERR_OK : err_errno(err, errno, "could not read %s", path);
        bytes[len] = '\0';
        const char *at = bytes;
        while ((at = memmem(at, (size_t)(bytes + len - at), peer_urls, strlen(peer_urls))) !=
                   NULL &&
               at < bytes + CHUNK) {
            at += strlen(peer_urls);
            report(at, each, arg);
        }
    }
}
