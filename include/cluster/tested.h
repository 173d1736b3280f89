#pragma once
/* A later major version of PostgreSQL runs, with a warning. */

enum { POSTGRES_NEWEST_TESTED = 18 };
