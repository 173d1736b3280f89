#include "cluster/stops_json.h"

struct names stops_from_json(const json_t *json)
{
    struct names names = { .n = 0 };
    for (size_t i = 0; i < json_array_size(json); i++) {
        const char *name = json_string_value(json_array_get(json, i));
        if (name != NULL)
            names_add(&names, name);
    }
    return names;
}

json_t *stops_to_json(const struct names *names)
{
    json_t *json = json_array();
    for (size_t i = 0; i < names->n; i++)
        json_array_append_new(json, json_string(names->name[i]));
    return json;
}
