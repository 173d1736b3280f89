#include "postgres/warnings.h"

void warnings_add_sql(struct text *sql, const char *lines)
{
    text_add(sql,
             "DO $$DECLARE known text := (" WARNINGS_READ_SQL "); added text := encode(decode('");
    for (; *lines != '\0'; lines++)
        text_addf(sql, "%02x", (unsigned char)*lines);
    text_add(sql, "', 'hex'), 'escape'); BEGIN IF strpos(known, added) > 0 THEN RETURN; END IF;"
                  " IF to_regrole('" WARNINGS_ROLE "') IS NULL THEN"
                  "  CREATE ROLE " WARNINGS_ROLE "; END IF;"
                  " EXECUTE format('COMMENT ON ROLE " WARNINGS_ROLE " IS %L', known || added);"
                  " END$$;");
}
