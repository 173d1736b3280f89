#pragma once
/*
 * Each struct of the view is declared as a list of its fields. The same list gives the struct's
 * members and its JSON in a recorded view (replay/view_fields.c).
 *
 *   FIELD(type, name)                  type name;
 *   TEXT(name, size)                   char name[size];
 *   LIST(type, name, capacity, count)  size_t count; type name[capacity];
 *
 * The JSON key is the field's name.
 */
#include <stddef.h>

/* A further argument of a struct's FIELD, which puts its fields directly into the parent's object. */
#define VIEW_FLAT ""

#define VIEW_FIELD(type, name, ...) type name;
#define VIEW_TEXT(name, size, ...) char name[size];
#define VIEW_LIST(type, name, capacity, count, ...)                                                \
    size_t count;                                                                                  \
    type name[capacity];
#define VIEW_MEMBERS(FIELDS) FIELDS(VIEW_FIELD, VIEW_TEXT, VIEW_LIST)
