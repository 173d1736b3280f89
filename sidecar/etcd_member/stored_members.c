#include "sidecar/etcd_member/stored_members.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/text.h"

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

/* Passes one member's name and URL to `each`. `entry` points at the URL, and is NUL-terminated. */
static void parse_member_entry(const char *entry, stored_member_fn *each, void *arg)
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
            parse_member_entry(at, each, arg);
        }
    }
}

struct schemes {
    const char *secure_url;
    bool has_plain, has_secure;
};

/* Notes the URL's scheme. Obsolete entries do no harm: a URL changes only from http to https. */
static void note_scheme(void *arg, const char *, const char *peer_url)
{
    struct schemes *schemes = arg;
    schemes->has_plain |= text_starts_with(peer_url, "http://");
    schemes->has_secure |= strcmp(peer_url, schemes->secure_url) == 0;
}

enum err_code stored_members_are_plain(const char *data_dir, const char *secure_url,
                                       bool *ret_plain, struct err *err)
{
    struct schemes schemes = { .secure_url = secure_url };
    enum err_code code = stored_members_each(data_dir, note_scheme, &schemes, err);
    if (code == ERR_OK)
        *ret_plain = schemes.has_plain && !schemes.has_secure;
    return code;
}
