#include "sidecar/etcd_member/stored_scheme.h"

#include <string.h>

#include "base/text.h"
#include "sidecar/etcd_member/stored_members.h"

struct schemes {
    const char *secure_url;
    bool has_plain, has_secure;
};

/* Earlier versions of an entry do no harm: a URL only ever changes from http to https. */
static void on_member(void *arg, const char *name, const char *peer_url)
{
    struct schemes *schemes = arg;
    (void)name;
    schemes->has_plain |= text_starts_with(peer_url, "http://");
    schemes->has_secure |= strcmp(peer_url, schemes->secure_url) == 0;
}

enum err_code stored_scheme_is_plain(const char *data_dir, const char *secure_url, bool *ret_plain,
                                     struct err *err)
{
    struct schemes schemes = { .secure_url = secure_url };
    enum err_code code = stored_members_each(data_dir, on_member, &schemes, err);
    if (code == ERR_OK)
        *ret_plain = schemes.has_plain && !schemes.has_secure;
    return code;
}
