#include "postgres/database_name.h"

bool database_name_needs_lookup(const char *name)
{
    for (; *name != '\0'; name++)
        if ((unsigned char)*name > 0x7f)
            return true;
    return false;
}

void database_name_lookup_sql(const char *name, struct text *sql)
{
    text_add(sql, DATABASE_NAME_UNCONVERTED
             "SELECT datname FROM pg_database WHERE datname = convert_from(decode('");
    for (; *name != '\0'; name++)
        text_addf(sql, "%02x", (unsigned char)*name);
    text_add(sql, "', 'hex'), 'UTF8')::name");
}
