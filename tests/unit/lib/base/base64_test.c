#include "base/base64.h"

#include <check.h>
#include <string.h>

#include "base/clean.h"
#include "tests/unit/support/suite.h"

/* RFC 4648, part 10, and bytes that are not text. */
static const struct {
    const char *bytes;
    size_t len;
    const char *base64;
} vectors[] = {
    { "", 0, "" },
    { "f", 1, "Zg==" },
    { "fo", 2, "Zm8=" },
    { "foo", 3, "Zm9v" },
    { "foob", 4, "Zm9vYg==" },
    { "fooba", 5, "Zm9vYmE=" },
    { "foobar", 6, "Zm9vYmFy" },
    { "\xff\xfe\x00\xfb", 4, "//4A+w==" },
};

START_TEST(base64_both_ways)
{
    auto_text struct text text = text_new(100);
    base64_add(&text, vectors[_i].bytes, vectors[_i].len);
    ck_assert_str_eq(text_str(&text), vectors[_i].base64);
    char back[20];
    size_t len = 99;
    size_t base64_len = strlen(vectors[_i].base64);
    ck_assert_int_eq(base64_decode(vectors[_i].base64, base64_len, back, &len, NULL), ERR_OK);
    ck_assert_uint_eq(len, vectors[_i].len);
    ck_assert_mem_eq(back, vectors[_i].bytes, len);
    ck_assert_int_eq(back[len], '\0');
}
END_TEST

static const char *const not_base64[] = { "Zg=",  "Zg",   "Z===",     "====",    "Zm9v=m9v",
                                          "Zm 9", "Zm9-", "Zg==Zg==", "    Zm9v" };

START_TEST(base64_refused)
{
    char back[20];
    size_t len = 99;
    const char *text = not_base64[_i];
    ck_assert_int_eq(base64_decode(text, strlen(text), back, &len, NULL), ERR_PROTOCOL);
    ck_assert_uint_eq(len, 99);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("base/base64");
    TCase *tcase = tcase_create("base64");
    tcase_add_loop_test(tcase, base64_both_ways, 0, sizeof(vectors) / sizeof(vectors[0]));
    tcase_add_loop_test(tcase, base64_refused, 0, sizeof(not_base64) / sizeof(not_base64[0]));
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
