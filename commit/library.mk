# The commit library, for each PostgreSQL whose server headers are installed. Included by the Makefile.

# scripts/setup/headers.sh fetches those of other versions.
FETCHED_HEADERS := $(if $(PG_CONFIG),,$(wildcard build-headers/[0-9]*))
ifeq ($(CROSS),)
PG_CONFIG ?= $(wildcard /usr/lib/postgresql/*/bin/pg_config /usr/pgsql-*/bin/pg_config) $(shell command -v pg_config)
endif

# MAJOR:DIRECTORY for each installation.
PG_INSTALLED := $(foreach program,$(PG_CONFIG),$(shell $(program) --version --includedir-server | \
	awk 'NR == 1 { printf "%d:", $$2 } NR == 2'))
PG_HEADERS := $(foreach pair,$(PG_INSTALLED),$(if $(wildcard $(lastword $(subst :, ,$(pair)))/postgres.h),$(pair)))
PG_HEADERS += $(foreach folder,$(FETCHED_HEADERS),$(notdir $(folder)):$(folder))

# The library uses PostgreSQL's internals, so an unknown version is left out.
majors  = $(filter 15 16 17 18 19,$(sort $(foreach pair,$(1),$(firstword $(subst :, ,$(pair))))))
headers = $(patsubst $(1):%,%,$(firstword $(filter $(1):%,$(PG_HEADERS))))

COMMIT_LIBRARIES := $(patsubst %,$(BUILD)/pgvigil_commit-%.so,$(call majors,$(PG_HEADERS)))
COMMIT_MISSING   := $(filter-out $(call majors,$(PG_HEADERS)),$(sort $(call majors,$(PG_INSTALLED)) $(COMMIT_REQUIRED)))

# PostgreSQL's headers need the first two options, and its macros fail our other warnings.
COMMIT_FLAGS = $(STANDARD) -fno-strict-aliasing -fwrapv -O2 -fPIC -fstack-protector-strong -D_GNU_SOURCE -U_FORTIFY_SOURCE \
	-Wall -Wextra -Wshadow -Wmissing-prototypes -Wvla $(if $(WERROR),-Werror) $(CFLAGS)

# It names no C library and no version of one, so it loads beside any.
$(BUILD)/pgvigil_commit-%.so: commit/pgvigil_commit.c commit/library.mk $(FLAGS_STAMP)
	$(call progress,CC      $@)
	$(Q)$(CC) $(COMMIT_FLAGS) -isystem $(call headers,$*) -shared -nostdlib -Wl,-z,relro,-z,now -o $@ $< -lgcc

define COMMIT_WARNING
pgvigil: no commit library for PostgreSQL$(addprefix $(space),$(COMMIT_MISSING)), because the server headers are missing. \
Without it, a failover can lose a commit whose wait was canceled. \
Install postgresql-server-dev-VERSION, set PG_CONFIG, or run scripts/setup/headers.sh.
endef

# COMMIT_REQUIRED names the versions without which the build fails.
.PHONY: commit-libraries
commit-libraries: $(COMMIT_LIBRARIES)
	$(if $(COMMIT_MISSING)$(if $(COMMIT_LIBRARIES),,none),@echo '$(COMMIT_WARNING)' >&2)
	$(if $(filter $(COMMIT_REQUIRED),$(COMMIT_MISSING)),@false)
