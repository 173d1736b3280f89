# Builds, installs and packages pgvigil; "make help" lists the targets. The tests' rules are in tests/*.mk.

VERSION := 1.3.0

.DEFAULT_GOAL := all
.DELETE_ON_ERROR:
.SUFFIXES:
MAKEFLAGS += --no-builtin-rules

# CROSS=aarch64-linux-gnu- compiles for another architecture with Debian's tools and libraries for it (tests/cross).
ifeq ($(origin CC),default)
CC := $(CROSS)gcc
endif
ifeq ($(origin AR),default)
AR := $(CROSS)ar
endif
STRIP := $(CROSS)strip
ifneq ($(CROSS),)
MUSL_CC := $(CC) -specs=/usr/lib/$(patsubst %-gnu-,%-musl,$(CROSS))/musl-gcc.specs
export PKG_CONFIG_LIBDIR := /usr/lib/$(CROSS:-=)/pkgconfig:/usr/share/pkgconfig
endif

Q := $(if $(V),,@)
# The demo announces its build in one line.
progress = $(if $(V)$(filter demo,$(MAKECMDGOALS)),,@echo '  $(1)')
empty :=
space := $(empty) $(empty)
comma := ,

BUILD   ?= build
PLAIN_BUILD := $(BUILD)
PREFIX  ?= /usr/local
MUSL_CC ?= musl-gcc
# Empty where there is none.
CCACHE  := $(shell command -v ccache)

# These targets run in a Debian 13 container, where PGVIGIL_DEV is 1; the PORTABLE ones also run without an engine.
PORTABLE := deb manifests
INNER     = $(PORTABLE) images
# These compile nothing.
OUTER    := help clean push release helm headers docs
# The variables that are passed on to the container.
HANDED_ON := BUILD COMMIT_REQUIRED SANITIZE COVERAGE WERROR V CC ETCD PGBACKREST DEB_VERSION SOURCE_DATE_EPOCH
HANDED_ON += PGBOUNCER_REFRESH

# SNAPSHOT=1 accepts an expired package index. The name is common, so it counts only on the command line.
ifeq ($(origin SNAPSHOT),command line)
export PGVIGIL_SNAPSHOT := $(SNAPSHOT)
HANDED_ON += SNAPSHOT
endif

# ---- which compiler, which flags --------------------------------------------------

# A directory of its own, so that neither build makes the other one stale.
ifneq ($(SANITIZE),)
override BUILD := $(BUILD)-$(subst $(comma),-,$(SANITIZE))
endif

ifneq ($(COVERAGE),)
override BUILD := $(BUILD)-coverage
endif

IS_CLANG := $(findstring clang,$(shell $(CC) --version 2>/dev/null))
# The one word that musl-gcc calls. Its own default is the distribution's compiler, which may be too old.
export REALGCC := $(if $(IS_CLANG)$(word 2,$(CC)),gcc,$(CC))
# accepted COMPILER,FLAG: the flag, if that compiler knows it.
accepted = $(shell $(1) $(2) -fsyntax-only -x c /dev/null 2>/dev/null && echo $(2))

WARNINGS := -Wall -Wextra
WARNINGS += -Wconversion          # LSNs and milliseconds must not be cut silently
WARNINGS += -Wshadow              # in one function a name means one thing
WARNINGS += -Wformat=2            # no format from a variable: logs and SQL carry foreign text
WARNINGS += -Wstrict-prototypes   # f() is not f(void)
WARNINGS += -Wmissing-prototypes  # what no header declares is static
WARNINGS += -Wvla                 # every buffer has a ceiling that can be read in the source
WARNINGS += -Wcast-qual           # const is what the pure part promises
WARNINGS += -Wwrite-strings       # literals are const
WARNINGS += -Wundef               # a mistyped macro is not zero
WARNINGS += -Wswitch-enum         # a new enum value must visit every switch
WARNINGS += -Wpointer-arith       # void has no size
WARNINGS += -Wno-missing-field-initializers # designated initialisers leave the rest zero on purpose
ifeq ($(IS_CLANG),)
WARNINGS += -Wduplicated-cond     # a chain of ifs that asks the same twice
WARNINGS += -Wduplicated-branches # both branches alike: one of them is wrong
WARNINGS += -Wlogical-op          # && where & was meant
endif
ifneq ($(WERROR),)
WARNINGS += -Werror
endif

# What the Dockerfile's stage build installs.
DEBIAN_PACKAGES := gcc make pkg-config musl-tools libuv1-dev libcurl4-openssl-dev libwebsockets-dev \
	libwebsockets-evlib-uv libjansson-dev libpq-dev libyaml-dev libssl-dev
PACKAGES := libuv libcurl libwebsockets jansson libpq yaml-0.1 openssl
# As system headers, so that the warnings are about our code.
PACKAGE_CFLAGS := $(patsubst -I%,-isystem%,$(shell pkg-config --cflags $(PACKAGES) 2>/dev/null))
PACKAGE_LIBS   := $(shell pkg-config --libs $(PACKAGES) 2>/dev/null) -lresolv

DEFINES  := -D_GNU_SOURCE -DPGVIGIL_VERSION='"$(VERSION)"'
INCLUDES := -Iinclude -I.
STANDARD := -std=gnu23
# From GCC 15 on, {0} would otherwise clear only the first member of a union, and no padding.
ZERO_INIT       := $(call accepted,$(CC),-fzero-init-padding-bits=all)
GUARD_ZERO_INIT := $(call accepted,$(REALGCC),-fzero-init-padding-bits=all)
HARDEN   := -fstack-protector-strong -fPIE

OPTIMIZE := -O2 -g
ifeq ($(SANITIZE),)
HARDEN   += -D_FORTIFY_SOURCE=2
else
# Reports need only line numbers. For a debugger, add CFLAGS=-g2.
OPTIMIZE := -O1 -g1 -fno-omit-frame-pointer -fsanitize=$(SANITIZE) -fno-sanitize-recover=all
SANITIZE_LIBS := -fsanitize=$(SANITIZE) $(if $(IS_CLANG),,-static-libasan -static-libubsan)
endif

ifneq ($(COVERAGE),)
# Without assertions: their failing branch is one that no test should take.
OPTIMIZE := -O0 -g --coverage -DNDEBUG
HARDEN := -fPIE
SANITIZE_LIBS := --coverage
endif

# tests/lint/purity follows calls from section to section. With the same flags, lint gets its objects from ccache.
SECTIONS := -ffunction-sections -fdata-sections

COMPILE_FLAGS = $(STANDARD) $(ZERO_INIT) $(OPTIMIZE) $(HARDEN) $(SECTIONS) $(WARNINGS) $(DEFINES) $(INCLUDES) $(PACKAGE_CFLAGS) $(CFLAGS)
LINK_FLAGS    = -pie -Wl,-z,relro,-z,now -Wl,--as-needed $(SANITIZE_LIBS) $(LDFLAGS)

# ---- sources ----------------------------------------------------------------------

sources = $(sort $(shell find $(1) -name '*.c' 2>/dev/null))
objects = $(patsubst %.c,$(BUILD)/obj/%.o,$(1))
library = $(patsubst %,$(BUILD)/lib%.a,$(1))

# Each of these folders is a program: its main.c, and a library of the rest, which the tests link too.
PROGRAM_DIRS := guard restore upgrade sidecar controller backup pooler ctl
PROGRAMS     := $(patsubst %/pgvigil-ctl,%/pgvigilctl,$(addprefix $(BUILD)/pgvigil-,$(PROGRAM_DIRS)))

GUARD_OBJ := $(patsubst %.c,$(BUILD)/musl/%.o,$(call sources,guard))

.PHONY: all guard install
## all: build the programs with this machine's compiler (BUILD, CC, V=1, WERROR=1, SANITIZE=address,undefined)
all: $(PROGRAMS) commit-libraries
guard: $(BUILD)/pgvigil-guard

# ---- compile ----------------------------------------------------------------------

# What the objects were built with. Another compiler, Debian or flag (the dev
# container and its host share this directory) means: build again.
FLAGS_STAMP := $(BUILD)/flags
FLAGS_NOW = $(shell $(CC) --version 2>/dev/null | head -n 1) $(shell . /etc/os-release 2>/dev/null; echo $$PRETTY_NAME) $(COMPILE_FLAGS)

$(FLAGS_STAMP): ;

$(BUILD)/obj/%.o: %.c $(FLAGS_STAMP)
	@mkdir -p $(@D)
	$(call progress,CC      $<)
	$(Q)$(CCACHE) $(CC) $(COMPILE_FLAGS) $(OBJECT_CFLAGS) -MMD -MP -c -o $@ $<

# Embedded with .incbin, which -MMD does not see.
$(BUILD)/obj/sidecar/api/page.o: sidecar/api/page.html

%.a:
	@mkdir -p $(@D)
	$(call progress,AR      $@)
	$(Q)rm -f $@ && $(AR) rcsD $@ $^

$(foreach dir,$(PROGRAM_DIRS),$(eval $(call library,$(dir)): $(call objects,$(filter-out $(dir)/main.c,$(call sources,$(dir))))))
$(call library,pgvigil): $(call objects,$(call sources,lib))

define LINK
@mkdir -p $(@D)
$(call progress,LINK    $@)
$(Q)$(CC) $(LINK_FLAGS) -o $@ $(filter %.o,$^) -Wl,--start-group $(filter %.a,$^) -Wl,--end-group $(1) $(PACKAGE_LIBS)
endef

$(addprefix $(BUILD)/pgvigil-,sidecar controller backup pooler): $(BUILD)/pgvigil-%: $(BUILD)/obj/%/main.o $(call library,% pgvigil)
	$(call LINK)

# Static, because they run in PostgreSQL's image. Sanitizers need dynamic linking.
$(addprefix $(BUILD)/pgvigil-,restore upgrade): $(BUILD)/pgvigil-%: $(BUILD)/obj/%/main.o $(call library,% pgvigil)
	$(call progress,LINK    $@)
	$(Q)$(CC) $(if $(SANITIZE_LIBS),$(LINK_FLAGS),-static $(LDFLAGS)) -o $@ $^ $(filter -L% -ljansson,$(PACKAGE_LIBS)) -lm

$(BUILD)/pgvigilctl: $(call objects,ctl/main.c) $(call library,ctl pgvigil)
	$(call LINK)

# ---- the guard: static, against musl, so that it runs in any image -----------------

# musl-gcc sees musl's headers only; the kernel's are put in by name, glibc's stay out.
KERNEL_HEADERS := $(BUILD)/musl/kernel
MULTIARCH := $(shell $(CC) -print-multiarch 2>/dev/null)
GUARD_FLAGS = $(STANDARD) $(GUARD_ZERO_INIT) -Os -g -fstack-protector-strong $(SECTIONS) \
	$(filter-out -Wlogical-op,$(WARNINGS)) $(DEFINES) $(INCLUDES) -isystem $(KERNEL_HEADERS)

$(KERNEL_HEADERS)/.done:
	@mkdir -p $(@D)
	@ln -sfn /usr/include/linux $(@D)/linux
	@ln -sfn /usr/include/asm-generic $(@D)/asm-generic
	@for d in /usr/include/$(MULTIARCH)/asm /usr/include/asm; do [ -d $$d ] && ln -sfn $$d $(@D)/asm && break; done
	@touch $@

$(BUILD)/musl/%.o: %.c $(FLAGS_STAMP) | $(KERNEL_HEADERS)/.done
	@mkdir -p $(@D)
	$(call progress,MUSL    $<)
	$(Q)$(CCACHE) $(MUSL_CC) $(GUARD_FLAGS) -MMD -MP -c -o $@ $<

ifeq ($(SANITIZE),)
$(BUILD)/pgvigil-guard: $(GUARD_OBJ)
	@mkdir -p $(@D)
	$(call progress,LINK    $@)
	$(Q)$(MUSL_CC) -static -Wl,--gc-sections -o $(BUILD)/musl/pgvigil-guard.debug $^
	$(Q)$(STRIP) -o $@ $(BUILD)/musl/pgvigil-guard.debug
else
# musl has no sanitizers: the same sources against glibc are what runs under them.
$(BUILD)/pgvigil-guard: $(GUARD_OBJ:$(BUILD)/musl/%=$(BUILD)/obj/%)
	$(call LINK)
endif

-include $(patsubst %.o,%.d,$(call objects,$(call sources,lib $(PROGRAM_DIRS))) $(GUARD_OBJ))

include commit/library.mk

# What the images get.
SHIPPED := $(PROGRAMS) $(COMMIT_LIBRARIES)

# ---- install ----------------------------------------------------------------------

UNITS := $(wildcard deploy/systemd/*.service deploy/systemd/*.timer)

# PgBouncer with the patches in deploy/pgbouncer. The dev container takes that of the images.
PGBOUNCER := $(BUILD)/pgbouncer
.PHONY: pgbouncer
ifeq ($(PGVIGIL_DEV)$(PGVIGIL_NATIVE),1)
pgbouncer:
	@mkdir -p $(BUILD) && REFRESH=$(PGBOUNCER_REFRESH) scripts/setup/images.sh pgbouncer
	@docker run --rm --network none pgvigil/pgbouncer$(if $(PGBOUNCER_REFRESH),:release) cat /unpacked/usr/sbin/pgbouncer >$(PGBOUNCER).new
	@chmod 0755 $(PGBOUNCER).new && mv $(PGBOUNCER).new $(PGBOUNCER)
else
pgbouncer: $(PGBOUNCER)
$(PGBOUNCER): $(wildcard deploy/pgbouncer/* deploy/pgbouncer/debian/*) $(FLAGS_STAMP)
	$(call progress,BUILD   $@)
	$(Q)deploy/pgbouncer/build.sh $@ >$@.log 2>&1 || { tail -n 5 $@.log >&2; false; }
endif

## install: install the programs, their manual pages and completion, PgBouncer and the systemd units (PREFIX=/usr/local, DESTDIR)
# Only a pooler needs PgBouncer, so a system that cannot build it gets the rest.
install: install-programs
	@umask 022 && python3 -B deploy/debian/from_help.py $(DESTDIR)$(PREFIX) || echo "pgvigil: installed without manual pages," \
		"shell completion and the configuration's schema. They need python3, and programs that can run on this machine." >&2
	+@$(MAKE) --no-print-directory install-pgbouncer || echo "pgvigil: installed without PgBouncer. For a pooler, correct" \
		"the error above and repeat this, or use session mode with another PgBouncer in pgbouncer.bin." >&2

## install-programs: only the programs, the commit libraries and the units; PgBouncer's source is downloaded from Debian
.PHONY: install-programs install-pgbouncer
install-pgbouncer: pgbouncer
	install -D -m 0755 $(PGBOUNCER) $(DESTDIR)$(PREFIX)/lib/pgvigil/pgbouncer
	install -D -m 0644 deploy/pgbouncer/COPYRIGHT $(DESTDIR)$(PREFIX)/share/doc/pgvigil/copyright.pgbouncer

install-programs: all
	install -d $(DESTDIR)$(PREFIX)/bin $(DESTDIR)$(PREFIX)/lib/pgvigil $(DESTDIR)$(PREFIX)/lib/systemd/system
	install -m 0755 $(PROGRAMS) $(wildcard deploy/kubectl/kubectl-pgvigil) $(DESTDIR)$(PREFIX)/bin/
	$(if $(COMMIT_LIBRARIES),install -m 0644 $(COMMIT_LIBRARIES) $(DESTDIR)$(PREFIX)/lib/pgvigil/)
	$(if $(wildcard deploy/kubectl),ln -sf kubectl-pgvigil $(DESTDIR)$(PREFIX)/bin/kubectl_complete-pgvigil)
	for unit in $(UNITS); do \
		sed 's|/usr/local/bin/|$(PREFIX)/bin/|g' $$unit >$(DESTDIR)$(PREFIX)/lib/systemd/system/$${unit##*/} && \
		chmod 0644 $(DESTDIR)$(PREFIX)/lib/systemd/system/$${unit##*/} || exit 1; \
	done

## docs: build the manual as a site in build-site/
docs:
	@scripts/docs/build.sh $(BUILD)-site

## clean: remove the build directories
clean:
	rm -rf $(BUILD) $(BUILD)-*

help:
	@sed -n 's/^## //p' Makefile $(wildcard tests/lab.mk) | \
		awk '{ name = $$1; sub(/:$$/, "", name); sub(/^[^ ]* /, ""); printf "make %-15s %s\n", name, $$0 }'

# ---- packages and images ----------------------------------------------------------

## deb: build the Debian package, as build/pgvigil_VERSION_ARCHITECTURE.deb
## images: build the images that the chart runs (ETCD=3.6, PGBACKREST=testing)
## push: build them on fresh base layers, and push them to REGISTRY=host/folder (NEWER_PGBACKREST=none)
## release: also push the chart, and write the package, plugin, SBOMs and checksums (REGISTRY, COSIGN_KEY)
## manifests: regenerate deploy/kubernetes/pgvigil.yaml, the descriptions of the chart's values and the runbook's table of alerts

# These use this machine's registry login.
push release:
	+@BUILD=$(BUILD) VERSION=$(VERSION) scripts/release/release.sh $@

ifneq ($(PGVIGIL_DEV),1)
deb: headers
endif
headers:
	@scripts/setup/headers.sh --optional

helm:
	@tests/kube/build helm
manifests: helm

ETCD_TAG := $(addprefix etcd,$(filter-out 3.5,$(ETCD)))

ifeq ($(PGVIGIL_DEV),1)
include deploy/debian/deb.mk

# PostgreSQL is not ours: pgvigil/postgres stands in for the official image where no registry answers.
images: all
	@scripts/setup/images.sh postgres etcd runtime pgbackrest tools
	@docker tag pgvigil/etcd$(addprefix :,$(ETCD_TAG)) pgvigil/etcd:$(VERSION)$(addprefix -,$(ETCD_TAG))
	@scripts/setup/stage_image.sh sidecar pgvigil/tools$(addprefix :,$(PGBACKREST)) pgvigil/sidecar:$(VERSION) $(SHIPPED)
	$(if $(PGBACKREST),@docker tag pgvigil/sidecar:$(VERSION) pgvigil/sidecar:$(VERSION)-newer-pgbackrest)
	@scripts/setup/stage_image.sh controller pgvigil/runtime pgvigil/controller:$(VERSION) $(PROGRAMS)

manifests:
	@cp deploy/prometheus/pgvigil.rules.yml charts/pgvigil/files/
	@python3 scripts/docs/chart_values.py
	@python3 scripts/docs/alerts.py
	@echo '# The chart with its defaults, release db in namespace default; made by `make manifests`.' >deploy/kubernetes/pgvigil.yaml
	@echo '---' >>deploy/kubernetes/pgvigil.yaml
	@$$(tests/kube/build --print helm)/helm template db charts/pgvigil --namespace default --skip-tests | \
		sed 1d >>deploy/kubernetes/pgvigil.yaml
endif

# The product builds without its tests.
-include tests/lab.mk

# ---- where the goals run ----------------------------------------------------------

.PHONY: $(INNER) $(OUTER)

ifneq ($(PGVIGIL_DEV),1)
GIVEN := $(foreach v,$(HANDED_ON),$(if $(filter command environment,$(origin $(v))),'$(v)=$($(v))'))
INNER_MAKE = make --no-print-directory $(if $(filter -j%,$(MAKEFLAGS)),,-j$$(nproc)) $(GIVEN) $@
$(PORTABLE):
	@scripts/setup/run.sh $@ $(INNER_MAKE)
$(filter-out $(PORTABLE),$(INNER)):
	@scripts/setup/dev.sh $(INNER_MAKE)
endif

# Goals that run elsewhere compile nothing here.
COMPILES := $(if $(MAKECMDGOALS),$(filter-out $(OUTER) $(if $(PGVIGIL_DEV),,$(INNER)),$(MAKECMDGOALS)),all)
ifneq ($(COMPILES),)
MISSING := $(shell for program in $(firstword $(CC)) $(firstword $(MUSL_CC)) pkg-config; do command -v $$program >/dev/null || echo $$program; done; \
	for package in $(PACKAGES); do pkg-config --exists $$package 2>/dev/null || echo $$package; done)
ifneq ($(MISSING),)
$(error missing build dependencies: $(MISSING). On Debian 12 or 13, run: apt-get install $(DEBIAN_PACKAGES))
endif
ifeq ($(call accepted,$(CC),$(STANDARD)),)
$(error $(CC) does not support C23. Put GCC 14 or later first in PATH. With Docker, "make deb" and "make images" need no compiler)
endif
ifneq ($(file <$(FLAGS_STAMP)),$(strip $(FLAGS_NOW)))
$(shell mkdir -p $(BUILD))
$(file >$(FLAGS_STAMP),$(strip $(FLAGS_NOW)))
endif
endif
