#pragma once
/*
 * The structs of the view, including those of include/cluster/, are declared as lists of their
 * fields. The same list gives the struct's members and its JSON in a recorded view, where the keys
 * are the fields' names (sidecar/replay/view_fields.c).
 *
 *   FIELD(type, name)                  type name;
 *   TEXT(name, size)                   char name[size];
 *   LIST(type, name, capacity, count)  size_t count; type name[capacity];
 *
 * A FIELD or TEXT can end with its JSON key in etcd and flags (lib/cluster/fields_json.h). The keys
 * are written in the order of the list.
 */
#include <stddef.h>

#define STRUCT_FIELD(type, name, ...) type name;
#define STRUCT_TEXT(name, size, ...) char name[size];
#define STRUCT_LIST(type, name, capacity, count)                                                   \
    size_t count;                                                                                  \
    type name[capacity];
#define STRUCT_MEMBERS(FIELDS) FIELDS(STRUCT_FIELD, STRUCT_TEXT, STRUCT_LIST)
