#include "controller/secrets/roles_file.h"

static json_t *role_named(const json_t *file, const char *name)
{
    size_t at;
    json_t *role;
    json_array_foreach (json_object_get(file, "roles"), at, role)
        if (text_equal(json_string_at(role, "name"), name))
            return role;
    return NULL;
}

static bool is_secret_reference(const json_t *reference)
{
    return json_string_at(reference, "name") != NULL && json_string_at(reference, "key") != NULL;
}

static const json_t *referenced_secret(const json_t *secrets, const json_t *reference)
{
    return is_secret_reference(reference)
               ? json_object_get(secrets, json_string_at(reference, "name"))
               : NULL;
}

static const char *referenced_password(const json_t *secrets, const json_t *reference)
{
    const json_t *secret = referenced_secret(secrets, reference);
    return secret != NULL ? json_string_at(secret, json_string_at(reference, "key")) : NULL;
}

static void set_password(json_t *role, const json_t *reference, const json_t *secrets)
{
    const json_t *secret = referenced_secret(secrets, reference);
    const char *name = json_string_at(reference, "name"),
               *password = referenced_password(secrets, reference);
    if (password != NULL)
        json_object_set_new(role, "password", json_string(password));
    else if (json_is_string(secret))
        json_object_set_new(role, "password_error",
                            json_sprintf("Secret %s %s", name, json_string_value(secret)));
    else if (secret != NULL)
        json_object_set_new(role, "password_error",
                            json_sprintf("Secret %s has no text in the key %s; add it, or correct "
                                         "passwordSecret.key",
                                         name, json_string_at(reference, "key")));
}

/* Returns true if the application role keeps its current password, which may be newer than the
 * Secret's because earlier versions did not apply the Secret. It is kept until the Secret changes,
 * unless the Helm values supply a password. */
static bool keeps_existing_password(const json_t *application, const json_t *secrets,
                                    const json_t *role, const json_t *previous)
{
    const json_t *before = role_named(previous, json_string_at(role, "name"));
    if (!json_true_at(application, "keep_existing") ||
        referenced_password(secrets, json_object_get(application, "source")) != NULL)
        return false;
    return json_string_at(before, "password") == NULL ||
           (json_true_at(before, "keep_existing") &&
            text_equal(json_string_at(before, "password"), json_string_at(role, "password")));
}

/* Adds the application's role and password to the roles file. The role's name is read from the
 * Secret, because an administrator may have created the Secret for a different user. */
static void add_application_role(json_t *file, const json_t *application, const json_t *secrets,
                                 const json_t *previous)
{
    const json_t *reference = json_object_get(application, "secret");
    const char *user = json_string_at(referenced_secret(secrets, reference), "user");
    if (user == NULL)
        return;
    json_t *role = role_named(file, user);
    if (role == NULL) {
        role = json_pack("{s:s,s:b}", "name", user, "password_only", 1);
        if (json_array_append_new(json_object_get(file, "roles"), role) != 0)
            return;
    }
    if (json_string_at(role, "password") != NULL || json_string_at(role, "password_error") != NULL)
        return;
    set_password(role, reference, secrets);
    json_object_set_new(role, "password_policy", json_string("on-change"));
    json_object_set_new(
        role, "keep_existing",
        json_boolean(keeps_existing_password(application, secrets, role, previous)));
}

json_t *roles_file_make(const json_t *declared, const json_t *secrets, const json_t *previous)
{
    json_t *file = json_deep_copy(declared);
    size_t at;
    json_t *role;
    json_array_foreach (json_object_get(file, "roles"), at, role) {
        set_password(role, json_object_get(role, "password_secret"), secrets);
        (void)json_object_del(role, "password_secret");
    }
    add_application_role(file, json_object_get(declared, "application"), secrets, previous);
    (void)json_object_del(file, "application");
    return file;
}

static void add_reference(json_t *references, const json_t *reference, const char *user)
{
    if (!is_secret_reference(reference))
        return;
    json_t *copy = json_deep_copy(reference);
    if (user != NULL && json_true_at(reference, "generate"))
        json_object_set_new(copy, "user", json_string(user));
    json_array_append_new(references, copy);
}

json_t *roles_file_references(const json_t *declared)
{
    json_t *references = json_array();
    const json_t *application = json_object_get(declared, "application");
    size_t at;
    const json_t *role;
    json_array_foreach (json_object_get(declared, "roles"), at, role)
        add_reference(references, json_object_get(role, "password_secret"),
                      json_string_at(role, "name"));
    add_reference(references, json_object_get(application, "secret"), NULL);
    add_reference(references, json_object_get(application, "source"), NULL);
    return references;
}

const char *roles_file_wait_reason(const json_t *declared, const char *revision,
                                   const json_t *member)
{
    const json_t *report = json_object_get(member, "pgvigil_roles");
    if (!text_equal(json_string_at(declared, "revision"), revision))
        return "the ConfigMap of roles and databases has not been updated yet";
    if (json_array_size(json_object_get(declared, "roles")) == 0 &&
        json_array_size(json_object_get(declared, "databases")) == 0)
        return NULL;
    if (text_equal(json_string_at(member, "role"), "standby_leader"))
        return NULL; /* roles and databases are applied after the promotion */
    if (!text_equal(json_string_at(report, "revision"), revision))
        return "the primary has not applied the roles and databases yet";
    const char *error = json_string_at(report, "error");
    return error != NULL && error[0] != '\0' ? error : NULL;
}
