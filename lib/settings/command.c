#include "settings/command.h"

#include <string.h>

#include "base/clean.h"

static const char blanks[] = " \t\r\n";

/* Parses one word and returns the rest of the command, or NULL if it ends inside quotes or after a
 * backslash. */
static const char *parse_shell_word(const char *at, struct text *word)
{
    char quote = '\0';
    for (; *at != '\0' && (quote != '\0' || strchr(blanks, *at) == NULL); at++) {
        if (*at == quote) {
            quote = '\0';
            continue;
        }
        if (quote == '\0' && (*at == '\'' || *at == '"')) {
            quote = *at;
            continue;
        }
        if (*at == '\\' && (quote == '\0' || (quote == '"' && (at[1] == '"' || at[1] == '\\'))))
            at++;
        if (*at == '\0')
            return NULL;
        text_add_bytes(word, at, 1);
    }
    return quote == '\0' ? at : NULL;
}

enum err_code command_split(const char *command, struct text_list *words, struct err *err)
{
    const char *at = command + strspn(command, blanks);
    while (*at != '\0') {
        auto_text struct text word = text_new(strlen(command));
        at = parse_shell_word(at, &word);
        if (at == NULL)
            return err_set(err, ERR_INVALID,
                           "the command ends inside quotes or after a backslash; complete it");
        if (words->n == COMMAND_WORDS_MAX)
            return err_set(err, ERR_INVALID,
                           "the command has more than %d words; move it into a script",
                           COMMAND_WORDS_MAX);
        text_list_add(words, text_take(&word));
        at += strspn(at, blanks);
    }
    return ERR_OK;
}
