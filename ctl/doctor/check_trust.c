/* Lines of pg_hba.conf that admit a superuser without any proof. */
#include "ctl/doctor/check.h"

static void report_lines(struct check *check, const json_t *member, const json_t *lines)
{
    json_t *line;
    size_t i;
    json_array_foreach (lines, i, line)
        if (json_is_string(line))
            check_add_finding(
                check,
                (struct finding){
                    LEVEL_WARNING, "superuser-trusted", name_of(member),
                    "Set the superuser's password in PostgreSQL and on every member. Then replace trust with scram-sha-256 or peer, in postgresql.pg_hba or else in each member's pg_hba.conf, and reload." },
                "%s admits a superuser without a password: %s", name_of(member),
                json_string_value(line));
}

void check_add_trust_lines(struct check *check)
{
    const json_t *member;
    size_t i;
    json_array_foreach (check->members, i, member)
        report_lines(check, member, json_at_path(member, "installation.trusts"));
}
