/* Characters that look like YAML's syntax, and encodings. */
#include <check.h>
#include <string.h>

#include "base/clean.h"
#include "base/limits.h"
#include "settings/yaml.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

#define COUNT(array) ((int)(sizeof(array) / sizeof((array)[0])))
#define BYTES(text) text, sizeof(text) - 1
#define NBSP "\u00a0"

struct sample {
    const char *bytes;
    size_t len;
    const char *expected;
};

static const struct sample refused[] = {
    { BYTES("a:\n\tb: 1\n"), "f: line 2, column 1: found a tab" },
    { BYTES("a:\n  b: 1\n\tc: 2\n"), "f: line 3, column 1: found a tab" },
    { BYTES("a:\n  b: 1\n \tc: 2\n"), "f: line 3, column 2: found a tab" },
    { BYTES("a:\r\n  b: 1\r\n\tc: 2\r\n"), "f: line 3, column 1: found a tab" },
    { BYTES("a: |\n  x\n\ty\n"), "f: line 3, column 1: found a tab" },
    { BYTES("a:\n" NBSP NBSP "b: 1\n"),
      "f: line 2, column 1: found a non-breaking space (U+00A0)" },
    { BYTES("a:\n  b: 1\n" NBSP " c: 2\n  d: 3\n"), "f: line 3, column 1: found a non-breaking" },
    { BYTES("a:" NBSP "1\nb: 2\n"), "f: line 1, column 3: found a non-breaking" },
    { BYTES("z: 0\na:" NBSP "1\nb: 2\n"), "f: line 2, column 3: found a non-breaking" },
    { BYTES("a:\n  password:" NBSP "hunter2\n"), "f: line 2, column 12: found a non-breaking" },
    { BYTES("# \u00e9\U0001f600\r\na: x" NBSP "\r\n"),
      "f: line 2, column 5: found a non-breaking" },
    { BYTES("a: x" NBSP "# why\n"), "f: line 1, column 5: found a non-breaking" },
    { BYTES("a: 'x'" NBSP "\n"), "f: line 1, column 7: found a non-breaking" },
    { BYTES("a:\n  -" NBSP "x\n"), "f: line 2, column 4: found a non-breaking" },
    { BYTES("a: [x," NBSP "y]\n"), "f: line 1, column 7: found a non-breaking" },
    { BYTES("a: 1\n" NBSP "\nb: 2\n"), "f: line 2, column 1: found a non-breaking" },
    { BYTES("\ufeffa: \u201cx\u201d\n"),
      "f: line 1, column 4: found a typographic quote (U+201C)" },
    { BYTES("a: \"x\u201d\nb: 1\nc: 2\n"), "f: line 1, column 6: found a typographic quote" },
    { BYTES("a:\n  \u2013 x\n"), "f: line 2, column 3: found a typographic dash" },
    { BYTES("a: 1\nb\uff1a2\nc: 3\n"), "f: line 2, column 2: found a full-width colon" },
    { BYTES("a: 1\n\ufeffb: 2\n"), "f: line 2, column 1: found a byte order mark" },
    { BYTES("na\u200bme: 1\n"), "f: line 1, column 3: found a zero-width space" },
    { BYTES("a: 1\n# caf\xe9\n"), "f: line 2, column 6: found the byte 0xE9" },
    { BYTES("a:\n\xa0 b: 1\n"), "0xA0 (a non-breaking space in Latin-1)" },
    { BYTES("a: 1\n\x1a"), "f: line 2, column 1: found a control character (U+001A)" },
    { BYTES("a\0:\0 \0x\0"), "UTF-16 without a byte order mark" },
    { BYTES("\xff\xfez\0:\0\n\0\t\0x\0"), "f: line 2, column 1: found a tab" },
    { BYTES("\xfe\xff\0z\0:\0 \0x\0\xa0"), "f: line 1, column 5: found a non-breaking" },
    { BYTES("```yaml\na: 1\n```\n"), "f: line 1, column 1: found a Markdown code fence" },
    { BYTES("listen: *:5432\n"), "f: line 1, column 9: found *, which cannot start" },
    { BYTES("password: @hunter2\n"), "f: line 1, column 11: found @, which cannot start" },
    { BYTES("a: %x\n"), "f: line 1, column 4: found %, which cannot start" },
    { BYTES("a: `x`\n"), "f: line 1, column 4: found `, which cannot start" },
    { BYTES("a: caf\xe9 au lait\n"), "f: line 1, column 7: found the byte 0xE9" },
    { BYTES("a: \xf4\xbf\xbf\xbf\n"), "f: line 1, column 4: found the byte 0xF4" },
    { BYTES("a: \u00e9\xc2\x85"
            "b: \x7f\n"),
      "found a control character (U+007F)" },
    { BYTES("a: 1\rb:\r\tc: 2\r"), "f: line 3, column 1: found a tab" },
    { BYTES("\xff\xfez\0:\0 \0\x3d\xd8\x00\xde\x21\xff\xa0\0"), "column 6: found a non-breaking" },
    { BYTES("a: 1 # " NBSP "\nb: c: d\n"), "f: line 2, column 5: mapping values" },
};

START_TEST(the_character_is_named_with_its_place)
{
    json_t *tree = NULL;
    struct err err;
    const struct sample *sample = &refused[_i];
    ck_assert_int_eq(yaml_parse_hand_edited(sample->bytes, sample->len, "f", &tree, NULL, &err),
                     ERR_INVALID);
    ck_assert_msg(strstr(err.text, sample->expected) != NULL, "%s", err.text);
    ck_assert_ptr_null(strstr(err.text, "hunter2"));
}
END_TEST

/* The value of z. */
static const struct sample accepted[] = {
    { BYTES("\ufeffz: x\r\n"), "x" },
    { BYTES("z:\tx\t# c\n"), "x" },
    { BYTES("\xff\xfez\0:\0 \0x\0\r\0\n\0"), "x" },
    { BYTES("\xfe\xff\0z\0:\0 \0x"), "x" },
    { BYTES("#" NBSP "\u201cc\u201d\nz: x\n"), "x" },
    { BYTES("z: '" NBSP "\u201cx'\n"), NBSP "\u201cx" },
    { BYTES("z: |-\n  " NBSP "x\n"), NBSP "x" },
    { BYTES("z: Z\u00fcrich\n"), "Z\u00fcrich" },
};

START_TEST(other_forms_are_read_without_a_word)
{
    auto_json json_t *tree = NULL;
    auto_text struct text warnings = text_new(LIMIT_FILE);
    struct err err;
    const struct sample *sample = &accepted[_i];
    ck_assert_msg(yaml_parse_hand_edited(sample->bytes, sample->len, "f", &tree, &warnings, &err) ==
                      ERR_OK,
                  "%s", err.text);
    ck_assert_pstr_eq(json_string_value(json_object_get(tree, "z")), sample->expected);
    ck_assert_str_eq(text_str(&warnings), "");
}
END_TEST

START_TEST(inside_a_value_and_in_a_password_it_is_kept_with_a_warning)
{
    auto_json json_t *tree = NULL;
    auto_text struct text warnings = text_new(LIMIT_FILE);
    ck_assert_int_eq(yaml_parse_hand_edited(BYTES("a: host" NBSP "all\npassword: \u201chunter2\n"),
                                            "f", &tree, &warnings, NULL),
                     ERR_OK);
    ck_assert_pstr_eq(json_string_value(json_object_get(tree, "password")), "\u201chunter2");
    ck_assert_ptr_nonnull(strstr(text_str(&warnings), "f: line 1, column 8: found a non-breaking"));
    ck_assert_ptr_nonnull(strstr(text_str(&warnings), "f: line 2, column 11: found a typographic"));
    ck_assert_ptr_null(strstr(text_str(&warnings), "hunter2"));
}
END_TEST

START_TEST(what_is_written_is_read_back)
{
    auto_json json_t *tree = json_pack("{ss}", "a" NBSP, "\u201cx\u201d");
    auto_json json_t *again = NULL;
    auto_text struct text yaml = text_new(LIMIT_FILE);
    yaml_write(&yaml, tree);
    ck_assert_int_eq(yaml_parse_hand_edited(yaml.data, yaml.len, "f", &again, NULL, NULL), ERR_OK);
    ck_assert(json_equal(tree, again));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("settings/yaml_characters");
    TCase *tcase = tcase_create("characters");
    tcase_add_loop_test(tcase, the_character_is_named_with_its_place, 0, COUNT(refused));
    tcase_add_loop_test(tcase, other_forms_are_read_without_a_word, 0, COUNT(accepted));
    tcase_add_test(tcase, inside_a_value_and_in_a_password_it_is_kept_with_a_warning);
    tcase_add_test(tcase, what_is_written_is_read_back);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
