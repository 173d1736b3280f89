/* pgvigilctl init, run in a temporary directory. */
#include <check.h>
#include <fcntl.h>
#include <getopt.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/dir.h"
#include "base/file.h"
#include "ctl/usage.h"
#include "http/certificate.h"
#include "pki/pki.h"
#include "settings/yaml.h"
#include "tests/unit/support/suite.h"

#define DEMO "demo n1=10.0.0.11 n2=[FD00::12] --witness w=Witness.example"

static char directory[64], former[LIMIT_PATH];

static void enter(void)
{
    text_copy(directory, sizeof(directory), "/tmp/init_test.XXXXXX");
    ck_assert(getcwd(former, sizeof(former)) != NULL && mkdtemp(directory) != NULL);
    ck_assert_int_eq(chdir(directory), 0);
}

static void leave(void)
{
    ck_assert_int_eq(chdir(former), 0);
    ck_assert_int_eq(dir_remove(directory, NULL), ERR_OK);
}

static int init(const char *arguments)
{
    auto_text struct text line = text_newf(LIMIT_PATH, "pgvigilctl init %s", arguments);
    char *argv[32] = { NULL }, *rest = line.data;
    int argc = 0;
    while (rest != NULL)
        argv[argc++] = strsep(&rest, " ");
    struct ctl ctl = { 0 };
    optind = 0;
    if (!ctl_parse_arguments(&ctl.args, argc, argv) || ctl_usage_error(&ctl.args) != NULL)
        return CTL_USAGE;
    return ctl_cmd_init(&ctl);
}

static char *content(const char *path)
{
    struct text text = text_new(LIMIT_FILE);
    ck_assert_msg(file_read(path, &text, NULL) == ERR_OK, "%s", path);
    return text_take(&text);
}

static bool same_content(const char *a, const char *b)
{
    auto_free char *one = content(a), *other = content(b);
    return strcmp(one, other) == 0;
}

static json_t *yaml_of(const char *path)
{
    auto_free char *text = content(path);
    json_t *json;
    ck_assert_int_eq(yaml_parse(text, strlen(text), path, &json, NULL), ERR_OK);
    return json;
}

/* Every path below `path` with the files' contents. Checks the modes. */
static void describe(const char *path, struct text *to)
{
    char child[LIMIT_PATH];
    struct stat status;
    auto_dir struct dir dir = { 0 };
    ck_assert_int_eq(dir_list(path, &dir, NULL), ERR_OK);
    for (const char *name; (name = dir_next(&dir)) != NULL;) {
        ck_assert_int_eq(stat(path_join(child, path, name), &status), 0);
        ck_assert_msg((status.st_mode & 077) == 0 || strstr(name, ".crt") != NULL, "%s", child);
        text_addf(to, "%s\n", child);
        if (S_ISDIR(status.st_mode))
            describe(child, to);
        else
            ck_assert_int_eq(file_read(child, to, NULL), ERR_OK);
    }
}

static bool folder_has(const char *folder, const char *file)
{
    auto_text struct text all = text_new(LIMIT_FILE);
    auto_free char *wanted = content(file);
    describe(folder, &all);
    return strstr(text_str(&all), wanted) != NULL;
}

/* `host` NULL: as a client. */
static bool is_valid(const char *folder, const char *host)
{
    char path[LIMIT_PATH];
    auto_free char *ca = content("demo/ca.crt"),
                   *cert = content(path_join(path, folder, "tls.crt"));
    auto_free char *key = content(path_join(path, folder, "tls.key"));
    const char *const hosts[] = { host, "localhost", "127.0.0.1", NULL };
    const struct certificate_requirements needs = { .server = host != NULL,
                                                    .client = host == NULL,
                                                    .hosts = hosts };
    return certificate_check(&(struct http_tls_pem){ .ca = ca, .cert = cert, .key = key }, &needs,
                             NULL) == ERR_OK;
}

static const char *voters_in(const char *path)
{
    static char names[256];
    auto_json json_t *config = yaml_of(path);
    auto_text struct text text = text_new(sizeof(names) - 1);
    json_t *voter;
    size_t i;
    json_array_foreach (json_at_path(config, "pgvigil.etcd.members"), i, voter)
        text_addf(&text, "%s ", json_string_at(voter, "name"));
    text_copy(names, sizeof(names), text_str(&text));
    return names;
}

START_TEST(each_machine_gets_only_its_secrets)
{
    ck_assert_int_eq(init(DEMO " --pooler p=10.0.0.11"), CTL_OK);
    static const char *const folders[] = { "demo/n1", "demo/w", "demo/p", "demo/admin" };
    for (size_t i = 0; i < 4; i++) {
        ck_assert(!folder_has(folders[i], "demo/private/ca.key"));
        ck_assert(folder_has(folders[i], "demo/private/superuser.password") == (i == 0));
        ck_assert(folder_has(folders[i], "demo/private/replication.password") == (i == 0));
        ck_assert(folder_has(folders[i], "demo/private/restapi.password") == (i != 2));
        ck_assert(folder_has(folders[i], "demo/private/pooler.password") == (i % 2 == 0));
    }
    ck_assert(folder_has("demo", "demo/private/ca.key"));
    ck_assert(!same_content("demo/private/superuser.password", "demo/private/rewind.password"));
    ck_assert_int_eq(init(DEMO " --directory other/"), CTL_OK);
    ck_assert(!same_content("demo/private/restapi.password", "other/private/restapi.password"));
}
END_TEST

/* As libpq 14 checks it, which ignores IP names. */
static bool has_dns_name(const char *path, const char *name)
{
    auto_free char *pem = content(path);
    BIO *input = BIO_new_mem_buf(pem, -1);
    X509 *certificate = PEM_read_bio_X509(input, NULL, NULL, NULL);
    bool found =
        X509_check_host(certificate, name, 0, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT, NULL) == 1;
    X509_free(certificate);
    BIO_free(input);
    return found;
}

START_TEST(certificates_fit_their_machines)
{
    ck_assert_int_eq(init(DEMO " --pooler p=10.0.0.21 --alt-name db.example"), CTL_OK);
    ck_assert(is_valid("demo/n1/member", "10.0.0.11") && is_valid("demo/n1/member", NULL));
    ck_assert(is_valid("demo/n2/member", "fd00::12") && !is_valid("demo/n2/member", "10.0.0.11"));
    ck_assert(has_dns_name("demo/n1/member/tls.crt", "10.0.0.11"));
    ck_assert(has_dns_name("demo/n2/member/tls.crt", "fd00::12"));
    ck_assert(is_valid("demo/w/member", "witness.example"));
    ck_assert(is_valid("demo/n1/member", "db.example") && !is_valid("demo/w/member", "db.example"));
    ck_assert(is_valid("demo/p/pooler", "db.example") && !is_valid("demo/p/pooler", NULL));
    ck_assert(is_valid("demo/admin", NULL) && !is_valid("demo/admin", "localhost"));
}
END_TEST

START_TEST(names_stay_text)
{
    ck_assert_int_eq(init("off 1e3=10.0.0.1 010=10.0.0.2 null=::3"), CTL_OK);
    auto_json json_t *config = yaml_of("off/null/pgvigil.yml");
    ck_assert_str_eq(json_text_at_path(config, "scope"), "off");
    ck_assert_str_eq(json_text_at_path(config, "postgresql.connect_address"), "[::3]:5432");
    ck_assert_str_eq(voters_in("off/010/pgvigil.yml"), "1e3 010 null ");
    ck_assert_int_eq(init("off --renew 010"), CTL_OK);
}
END_TEST

START_TEST(three_vote_or_one)
{
    ck_assert_int_eq(init("a a=a b=b c=c --witness w=w"), CTL_OK);
    ck_assert_str_eq(voters_in("a/c/pgvigil.yml"), "a b w ");
    ck_assert_int_eq(init("a --add --witness v=v"), CTL_OK);
    ck_assert_str_eq(voters_in("a/v/pgvigil.yml"), "a b v ");
    ck_assert_int_eq(init("b a=a b=b c=c d=d"), CTL_OK);
    ck_assert_str_eq(voters_in("b/d/pgvigil.yml"), "a b c ");
    ck_assert_int_eq(init("b --add --witness v=v"), CTL_FAILED);
    ck_assert_int_eq(init("c a=localhost"), CTL_OK);
    ck_assert_str_eq(voters_in("c/a/pgvigil.yml"), "a ");
}
END_TEST

START_TEST(a_new_member_gets_the_same_ca_and_passwords)
{
    ck_assert_int_eq(init(DEMO), CTL_OK);
    ck_assert_int_eq(init("demo --add n3=10.0.0.13"), CTL_OK);
    ck_assert(is_valid("demo/n3/member", "10.0.0.13"));
    ck_assert(same_content("demo/n1/member/rewind.password", "demo/n3/member/rewind.password"));
    ck_assert_str_eq(voters_in("demo/n3/pgvigil.yml"), "n1 n2 w ");
    ck_assert_int_eq(init("demo --add n4=10.0.0.13"), CTL_FAILED);
}
END_TEST

static int64_t lifetime_days(const char *path)
{
    struct pki_facts facts;
    auto_free char *cert = content(path);
    ck_assert(pki_read_certificate_info(cert, &facts));
    return (facts.until.ms - facts.from.ms) / 86400000;
}

START_TEST(renewal_replaces_only_certificates)
{
    ck_assert_int_eq(init(DEMO " --days 2"), CTL_OK);
    ck_assert_int_eq(file_replace("demo/n1/pgvigil.yml", "edited", 6, 0600, NULL), ERR_OK);
    auto_free char *key = content("demo/n1/member/tls.key");
    ck_assert_int_eq(init("demo --renew n1"), CTL_OK);
    ck_assert_int_eq(lifetime_days("demo/n1/member/tls.crt"), 3650);
    ck_assert_int_eq(lifetime_days("demo/w/member/tls.crt"), 2);
    ck_assert_int_eq(dir_remove("demo/n2", NULL), ERR_OK);
    ck_assert_int_eq(init("demo --renew --days 9 --alt-name 10.0.0.100"), CTL_OK);
    ck_assert_int_eq(lifetime_days("demo/admin/tls.crt"), 9);
    ck_assert(is_valid("demo/n1/member", "10.0.0.100") && is_valid("demo/n2/member", "fd00::12"));
    auto_free char *config = content("demo/n1/pgvigil.yml"),
                   *kept = content("demo/n1/member/tls.key");
    ck_assert(strcmp(config, "edited") == 0 && strcmp(key, kept) == 0);
}
END_TEST

static const char *const mistakes[] = {
    DEMO,
    (DEMO " --force"),
    "new",
    "a=a b=b c=c",
    "new a b c",
    "new a=a b=b",
    "new a=a --witness w=w",
    "new a=a b=b --witness w=w --witness v=v",
    "new a=a b=b c=A",
    "new a=a b=b A=c",
    "new a-1=a a_1=b c=c",
    "new a=::2 b=0::2 c=c",
    "new a=a b=b c=127.0.0.1",
    "new a=0.0.0.0",
    "new a=10.0.0.256",
    "new a=10.0.0",
    "new a=10.0.0.1:5432",
    "new a=10.0.0.0/24",
    "new a=http://a",
    "new a=a,DNS:b",
    "new a=a..b",
    "new a=-oa",
    "new a=",
    "new =a",
    "new ../a=a",
    "new a'=a",
    "new private=a",
    "new admin=a",
    "../new a=a",
    "new a=a --alt-name *.b",
    "new a=a --days 0",
    "new a=a --days 1y",
    "new a=a --directory no/parent",
    "new a=a -c file",
    "new --add a=a",
    "new --renew",
    "other --renew --directory demo",
    "demo --add",
    "demo --add n1=10.0.0.13",
    "demo --add n3=10.0.0.13 n4=10.0.0.11",
    "demo --add n3=10.0.0.13 mine=10.0.0.14",
    "demo --renew n1 n3",
    "demo --renew --add n3=10.0.0.13",
    "demo --renew --alt-name a:1",
};

static void assert_refused(const char *arguments)
{
    auto_text struct text before = text_new(LIMIT_FILE), after = text_new(LIMIT_FILE);
    describe(".", &before);
    ck_assert_msg(init(arguments) != CTL_OK, "%s", arguments);
    describe(".", &after);
    ck_assert_msg(strcmp(text_str(&before), text_str(&after)) == 0, "%s", arguments);
}

START_TEST(a_mistake_changes_nothing)
{
    ck_assert_int_eq(init(DEMO), CTL_OK);
    ck_assert_int_eq(dir_make("demo/mine", 0700, NULL), ERR_OK);
    assert_refused(mistakes[_i]);
}
END_TEST

static const char *const needed[] = { "ca.crt", "private/ca.key", "private/cluster.yml",
                                      "private/rewind.password", "w/member/tls.key" };

START_TEST(a_damaged_directory_changes_nothing)
{
    char path[LIMIT_PATH];
    ck_assert_int_eq(init(DEMO), CTL_OK);
    ck_assert_int_eq(file_replace(path_join(path, "demo", needed[_i]), "a\nb", 3, 0600, NULL),
                     ERR_OK);
    assert_refused("demo --renew");
    ck_assert_int_eq(file_remove(path, NULL), ERR_OK);
    assert_refused("demo --renew");
}
END_TEST

START_TEST(the_key_of_another_ca_is_refused)
{
    ck_assert(init(DEMO) == CTL_OK && init(DEMO " --directory other") == CTL_OK);
    ck_assert_int_eq(dir_rename("other/private/ca.key", "demo/private/ca.key", NULL), ERR_OK);
    assert_refused("demo --add n3=10.0.0.13");
}
END_TEST

/* ---- --from ---- */

static void put(const char *path, const char *text)
{
    ck_assert_int_eq(file_replace(path, text, strlen(text), 0600, NULL), ERR_OK);
}

/* Merges `yaml` into the configuration in the folder "copy". */
static void edit_copy(const char *yaml)
{
    auto_json json_t *config = yaml_of("copy/pgvigil.yml"), *change;
    auto_text struct text text = text_new(LIMIT_FILE);
    ck_assert_int_eq(yaml_parse(yaml, strlen(yaml), "change", &change, NULL), ERR_OK);
    json_object_update_recursive(config, change);
    yaml_write(&text, config);
    put("copy/pgvigil.yml", text_str(&text));
}

/* The folder of n1 becomes the copy of its machine, with a year's changes. */
static void init_and_age(void)
{
    ck_assert_int_eq(init(DEMO " --pooler p=10.0.0.21"), CTL_OK);
    ck_assert_int_eq(dir_rename("demo/n1", "copy", NULL), ERR_OK);
    put("copy/member/restapi.password", "new-rest\n");
    put("copy/member/superuser.password", "new-superuser\n");
    put("copy/hook", "#!/bin/sh\n");
    put("copy/as-root", "#!/bin/sh\n");
    put("copy/fence", "#!/bin/sh\n");
    put("copy/own.key", "-----BEGIN PRIVATE KEY-----\nof-n1\n");
    edit_copy(
        "{tags: {nosync: true}, site: east, backup: {enabled: true}, ctl: {keyfile: /etc/pgvigil/own.key},"
        " postgresql: {listen: '10.0.0.11,127.0.0.1:5433', connect_address: '10.0.0.11:5433',"
        " proxy_address: '10.0.0.11:6432', callbacks: {on_start: /etc/pgvigil/hook a,"
        " on_stop: /etc/pgvigil/../passwd}, pre_promote: sh /etc/pgvigil/fence, before_stop: sudo /etc/pgvigil/as-root,"
        " parameters: {Recovery_Min_Apply_Delay: 1h},"
        " recovery_conf: {recovery_min_apply_delay: 1h}, authentication: {remote: {username: r, password: inline}}}}");
}

/* Returns what a successful command prints. */
static char *output_of(const char *arguments)
{
    fflush(stdout);
    auto_close int kept = dup(STDOUT_FILENO),
                   file = open("said", O_WRONLY | O_CREAT | O_TRUNC, 0600);
    dup2(file, STDOUT_FILENO);
    int status = init(arguments);
    fflush(stdout);
    dup2(kept, STDOUT_FILENO);
    ck_assert_int_eq(status, CTL_OK);
    return content("said");
}

START_TEST(a_replacement_has_the_present_files)
{
    init_and_age();
    auto_free char *before = content("demo/n2/pgvigil.yml"),
                   *said = output_of("demo --from copy n2");
    auto_free char *kept = content("demo/private/former/n2.1/pgvigil.yml");
    auto_json json_t *config = yaml_of("demo/n2/pgvigil.yml");
    ck_assert_str_eq(before, kept);
    ck_assert(same_content("demo/n2/member/tls.key", "demo/private/former/n2.1/member/tls.key"));
    ck_assert(same_content("demo/n2/member/restapi.password", "copy/member/restapi.password"));
    ck_assert(folder_has("demo/n2", "copy/member/superuser.password") &&
              folder_has("demo/n2", "copy/member/pooler.password"));
    ck_assert(!folder_has("demo/n2", "copy/own.key") &&
              !folder_has("demo/n2", "copy/member/tls.key"));
    ck_assert(access("demo/n2/hook", X_OK) == 0 && access("demo/n2/fence", X_OK) == 0);
    ck_assert_uint_eq(json_object_size(json_at_path(config, "postgresql.recovery_conf")), 0);
    ck_assert_ptr_null(json_at_path(config, "postgresql.parameters.Recovery_Min_Apply_Delay"));
    ck_assert(is_valid("demo/n2/member", "fd00::12"));
    ck_assert(json_true_at_path(config, "backup.enabled"));
    ck_assert(json_object_get(config, "tags") == NULL && json_object_get(config, "site") == NULL);
    ck_assert_str_eq(json_text_at_path(config, "postgresql.listen"), "[fd00::12],127.0.0.1:5433");
    ck_assert_str_eq(json_text_at_path(config, "postgresql.connect_address"), "[fd00::12]:5433");
    ck_assert_str_eq(json_text_at_path(config, "restapi.listen"), "*:8008");
    static const char *const named[] = { "pgBackRest",
                                         "pgvigil-backup.timer",
                                         "/etc/pgvigil/own.key",
                                         "Provide /etc/pgvigil/as-root",
                                         "/etc/pgvigil/../passwd",
                                         "postgresql.proxy_address",
                                         "pgvigil.yml member hook fence |" };
    for (size_t i = 0; i < sizeof(named) / sizeof(named[0]); i++)
        ck_assert_msg(strstr(said, named[i]) != NULL, "%s", named[i]);
    ck_assert(strstr(said, "pgvigil.etcd.members") == NULL && strstr(said, "HAProxy") == NULL);
}
END_TEST

START_TEST(a_witness_gets_only_the_rest_password)
{
    init_and_age();
    auto_free char *said = output_of("demo --from copy v=10.0.0.29 --replace w");
    auto_text struct text all = text_new(LIMIT_FILE);
    describe("demo/v", &all);
    ck_assert(folder_has("demo/v", "copy/member/restapi.password"));
    static const char *const absent[] = { "superuser", "replication", "rewind",
                                          "pooler",    "inline",      "backup" };
    for (size_t i = 0; i < sizeof(absent) / sizeof(absent[0]); i++)
        ck_assert_msg(strstr(text_str(&all), absent[i]) == NULL, "%s", absent[i]);
    ck_assert_str_eq(voters_in("demo/v/pgvigil.yml"), "n1 n2 v ");
    ck_assert(file_is_absent("demo/w") && strstr(said, "remove-member w") != NULL);

    assert_refused("demo --from copy v"); /* it would lose the vote */
    ck_assert_int_eq(init("demo --from copy v --replace w"), CTL_OK);
    ck_assert(is_valid("demo/v/member", "10.0.0.29"));
}
END_TEST

START_TEST(a_new_address_reaches_the_voters_and_the_poolers)
{
    init_and_age();
    auto_free char *said = output_of("demo --from copy n2=10.0.0.22");
    ck_assert(strstr(said, "peer_url: \"https://10.0.0.22:2380\"") != NULL);
    ck_assert(strstr(said, "members: [\"https://10.0.0.11:8008\", \"https://10.0.0.22:8008\"]") !=
              NULL);
    ck_assert(strstr(said, "HAProxy") != NULL && strstr(said, "remove-member") == NULL);
    assert_refused("demo --from copy n2"); /* the copy still has the former address */
    ck_assert_int_eq(init("demo --renew n2"), CTL_OK);
    ck_assert(is_valid("demo/n2/member", "10.0.0.22"));
    assert_refused("demo --from copy n3=10.0.0.13"); /* it would get that address too */
    ck_assert_int_eq(dir_remove("copy", NULL), ERR_OK);
    ck_assert_int_eq(dir_rename("demo/n2", "copy", NULL), ERR_OK);
    ck_assert_int_eq(init("demo --from copy n3=10.0.0.13"), CTL_OK);
    ck_assert_str_eq(voters_in("demo/n3/pgvigil.yml"), "n1 n2 w ");
}
END_TEST

static const char *const mistakes_with_copy[] = {
    "demo --from copy",
    "demo --from copy n2 w",
    "demo --from copy --add n3=10.0.0.13",
    "demo --from copy --witness v=10.0.0.29",
    "demo --replace n2 n3=10.0.0.13",
    "demo --from nowhere n2",
    "demo --from demo/n2 w",
    "demo --from namesake/w n2",
    "demo --from other/n1 n2",
    "demo --from namesake/n1 n2",
    "demo --from copy n3",
    "demo --from copy p",
    "demo --from copy n2=10.0.0.11",
    "demo --from copy n2=10.0.0",
    "demo --from copy ../n3=10.0.0.13",
    "demo --from copy private=10.0.0.13",
    "demo --from copy mine=10.0.0.13",
    "demo --from copy n3=10.0.0.13 --replace n9",
    "demo --from copy w --replace n2",
};

START_TEST(a_mistake_with_a_copy_changes_nothing)
{
    init_and_age();
    ck_assert(init("other n1=a") == CTL_OK && init(DEMO " --directory namesake") == CTL_OK);
    ck_assert_int_eq(dir_make("demo/mine", 0700, NULL), ERR_OK);
    for (size_t i = 0; i < sizeof(mistakes_with_copy) / sizeof(mistakes_with_copy[0]); i++)
        assert_refused(mistakes_with_copy[i]);
    ck_assert_int_eq(file_remove("copy/member/rewind.password", NULL), ERR_OK);
    assert_refused("demo --from copy n2");
    ck_assert_int_eq(dir_rename("namesake/n1", "copy/pgvigil", NULL), ERR_OK);
    assert_refused("demo --from copy w");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("init");
    TCase *tcase = tcase_create("init");
    tcase_add_checked_fixture(tcase, enter, leave);
    tcase_set_timeout(tcase, 30);
    tcase_add_test(tcase, each_machine_gets_only_its_secrets);
    tcase_add_test(tcase, certificates_fit_their_machines);
    tcase_add_test(tcase, names_stay_text);
    tcase_add_test(tcase, three_vote_or_one);
    tcase_add_test(tcase, a_new_member_gets_the_same_ca_and_passwords);
    tcase_add_test(tcase, renewal_replaces_only_certificates);
    tcase_add_loop_test(tcase, a_mistake_changes_nothing, 0,
                        sizeof(mistakes) / sizeof(mistakes[0]));
    tcase_add_loop_test(tcase, a_damaged_directory_changes_nothing, 0,
                        sizeof(needed) / sizeof(needed[0]));
    tcase_add_test(tcase, the_key_of_another_ca_is_refused);
    tcase_add_test(tcase, a_replacement_has_the_present_files);
    tcase_add_test(tcase, a_witness_gets_only_the_rest_password);
    tcase_add_test(tcase, a_new_address_reaches_the_voters_and_the_poolers);
    tcase_add_test(tcase, a_mistake_with_a_copy_changes_nothing);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
