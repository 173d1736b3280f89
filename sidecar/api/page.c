/* GET /ui: the status page, embedded in the binary. */
#include <assert.h>
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <string.h>

#include "base/mem.h"
#include "sidecar/api/routes.h"

__asm__(".pushsection .rodata\n"
        "status_page:\n"
        ".incbin \"sidecar/api/page.html\"\n"
        ".byte 0\n"
        ".popsection");
extern const char status_page[] __attribute__((visibility("hidden")));

/* Appends the Content-Security-Policy hash of the page's text between `open` and `close`. */
static void append_csp_hash(struct text *to, const char *open, const char *close)
{
    const char *begin = strstr(status_page, open), *end = strstr(status_page, close);
    assert(begin != NULL && end != NULL);
    begin += strlen(open);
    unsigned char digest[SHA256_DIGEST_LENGTH], encoded[2 * SHA256_DIGEST_LENGTH];
    SHA256((const unsigned char *)begin, (size_t)(end - begin), digest);
    EVP_EncodeBlock(encoded, digest, sizeof(digest));
    text_addf(to, "'sha256-%s'", encoded);
}

void page_add_headers(struct text *to)
{
    text_add(to, "Content-Security-Policy: default-src 'none'; script-src ");
    append_csp_hash(to, "<script>", "</script>");
    text_add(to, "; style-src ");
    append_csp_hash(to, "<style>", "</style>");
    text_add(to, "; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; "
                 "frame-ancestors 'none'; require-trusted-types-for 'script'\r\n"
                 "X-Content-Type-Options: nosniff\r\n"
                 "Cache-Control: no-cache\r\n");
}

struct reply api_page(const struct api_state *, const struct request *)
{
    return (struct reply){ .status = 200, .kind = REPLY_PAGE, .body = mem_strdup(status_page) };
}
