#include "settings/password.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/text.h"

enum err_code password_trim_and_validate(const char *text, char **ret_password, struct err *err)
{
    size_t len = strlen(text);
    while (len > 0 && (text[len - 1] == '\n' || text[len - 1] == '\r'))
        len--;
    if (len == 0)
        return err_set(err, ERR_INVALID, "the password is empty");
    if (strcspn(text, "\r\n") < len)
        return err_set(err, ERR_INVALID, "the password has more than one line");
    if (len > PASSWORD_MAX)
        return err_set(err, ERR_INVALID, "the password is longer than %d bytes", PASSWORD_MAX);
    json_t *utf8 = json_stringn(text, len);
    if (utf8 == NULL)
        return err_set(err, ERR_INVALID, "the password is not UTF-8 text");
    json_decref(utf8);
    *ret_password = mem_strndup(text, len);
    return ERR_OK;
}

enum err_code password_read_file(const char *path, char **ret_password, struct err *err)
{
    auto_text struct text content = text_new((size_t)8 * PASSWORD_MAX);
    enum err_code code = file_read(path, &content, err);
    if (code != ERR_OK)
        return code;
    if (strlen(text_str(&content)) != content.len)
        code = err_set(err, ERR_INVALID, "the password contains a zero byte");
    else
        code = password_trim_and_validate(text_str(&content), ret_password, err);
    if (content.data != NULL)
        explicit_bzero(content.data, content.len);
    return code == ERR_OK ? ERR_OK : err_wrap(err, "%s", path);
}

char *password_generate(void)
{
    enum { PASSWORD_LEN = 32 };
    static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
    char *password = mem_new(PASSWORD_LEN + 1);
    size_t len = 0;
    while (len < PASSWORD_LEN) {
        unsigned char byte;
        if (getrandom(&byte, 1, 0) == 1 && byte < 248) /* 4 * 62 avoids modulo bias */
            password[len++] = letters[byte % 62];
    }
    return password;
}

char *password_free(char *password)
{
    if (password != NULL)
        explicit_bzero(password, strlen(password));
    free(password);
    return NULL;
}
