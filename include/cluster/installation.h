#pragma once
/* The reply to GET /pgvigil/installation, which the sidecar writes and doctor reads. */

/* In "lacks", this precedes the name of a database that could not be read. */
#define INSTALLATION_LACKS_DATABASE "access to the database "

/* "unlogged" leaves out a table whose comment has this text. */
#define INSTALLATION_DISPOSABLE "pgvigil: disposable"
