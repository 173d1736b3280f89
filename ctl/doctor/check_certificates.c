#include <inttypes.h>

#include "base/clean.h"
#include "base/clock.h"
#include "ctl/doctor/check.h"
#include "http/certificate.h"

static const char *date_text(int64_t seconds, char buffer[CLOCK_ISO_MAX])
{
    clock_iso((struct wall){ seconds * 1000 }, buffer);
    text_copy(buffer + 16, CLOCK_ISO_MAX - 16, " UTC");
    buffer[10] = ' ';
    return buffer;
}

static void check_certificate(struct check *check, const json_t *certificate)
{
    static const char renew[] =
        "Renew it, then run \"pgvigilctl reload\" or send SIGHUP to the sidecar.";
    char date[CLOCK_ISO_MAX];
    const char *member = json_string_value(json_at_path(certificate, "member"));
    int64_t now = json_int_at_path(check->survey, "now"),
            from = json_int_at_path(certificate, "not_before"),
            until = json_int_at_path(certificate, "not_after");
    auto_text struct text what = text_newf(
        LIMIT_LOG_LINE, "the %s certificate %s%s%s(%s)", json_string_or_empty(certificate, "kind"),
        member != NULL ? "of " : "", member != NULL ? member : "", member != NULL ? " " : "",
        json_string_or_empty(certificate, "where"));
    if (json_at_path(certificate, "error") != NULL)
        check_add_finding(
            check,
            (struct finding){ LEVEL_UNKNOWN, "not-checked", member,
                              "Run doctor where it can reach that server or read that file." },
            "could not read %s: %s", text_str(&what), json_string_or_empty(certificate, "error"));
    else if (until < now)
        check_add_finding(check,
                          (struct finding){ LEVEL_CRITICAL, "certificate-expired", member, renew },
                          "%s expired on %s", text_str(&what), date_text(until, date));
    else if (from > now)
        check_add_finding(check,
                          (struct finding){ LEVEL_CRITICAL, "certificate-not-yet-valid", member,
                                            "Check the clocks of this machine and of the issuer." },
                          "%s is not valid before %s", text_str(&what), date_text(from, date));
    else if (certificate_needs_notice((struct certificate_validity){ from, until }, now,
                                      json_true_at(check->survey, "kubernetes")))
        check_add_finding(check,
                          (struct finding){ LEVEL_WARNING, "certificate-expiring", member, renew },
                          "%s expires on %s", text_str(&what), date_text(until, date));
}

static void advise_on_https(struct check *check)
{
    size_t i, offering = 0;
    json_t *member;
    json_array_foreach (check->members, i, member)
        offering += text_equal(json_text_at_path(member, "status.pgvigil.https"), "offered");
    if (offering == json_array_size(check->members))
        check->advice = printable(
            "Port 8008 still accepts the REST password by plain HTTP. Once your own programs use "
            "https://, run \"pgvigilctl edit-config -s require_https=true\".");
}

void check_certificates(struct check *check)
{
    char date[CLOCK_ISO_MAX];
    int64_t first = INT64_MAX;
    bool external_tls = false;
    size_t i, n = 0;
    json_t *item;
    json_array_foreach (check->members, i, item) {
        (void)check_require_response(check, item);
        external_tls |= json_true_at_path(item, "status.details.etcd.external") &&
                        json_true_at_path(item, "status.details.etcd.tls");
    }
    if (external_tls && json_at_path(check->survey, "etcd") == NULL)
        check_add_finding(check,
                          (struct finding){ LEVEL_UNKNOWN, "not-checked", NULL,
                                            "Run doctor with -c or -e so that it can ask etcd." },
                          "-d does not reach the certificates of an external etcd");
    json_array_foreach (json_at_path(check->survey, "certificates"), i, item) {
        if (json_true_at(item, "plaintext"))
            continue;
        check_certificate(check, item);
        n++;
        first = json_int_at_path(item, "not_after") < first ? json_int_at_path(item, "not_after")
                                                            : first;
    }
    advise_on_https(check);
    if (n == 0)
        check_skip(check, "TLS is not in use");
    else
        text_addf(&check->summary, "%zu checked; the first expires on %s", n,
                  date_text(first, date));
}
