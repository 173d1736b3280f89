# The targets of the test lab. Included by the Makefile; CONTRIBUTING.md describes them and their variables.

## demo: a three-member cluster, a switchover and two failovers; demo-down removes it
## check: unit tests, a short simulation, the guard and six failover cases (STAGES="a b")
## check-quick: lint of the changed C files, headers, scripts and the manual, and the harness (CHANGED_SINCE=commit)
## check-long: the long simulation, chart rendering, sanitizers, the demo and the main failover cases
## check-features: a cluster case for each feature, the Debian package and a short soak test
## check-kube: the short Kubernetes run
## check-clusters: the first tier of the cluster cases, or TIER=2 (SHARD=i/n, STOP_AFTER=minutes, RERUN=1)
## check-all: every stage, with the same variables
## results: the cases that have passed, failed or not run (TIER); costs prints their CPU time
## lint: formatting, static analysis and the second compiler (CHECKS); format applies clang-format
## unit: the fast unit tests (SLOW=1, ALL=1); also sim (SEEDS), mutations, coverage, fuzz (SECONDS) and cross
## integration: cluster cases on containers (CASE, LANES, PG=16, ETCD=3.6, PGBACKREST=testing)
## kube-check: cases on a real Kubernetes (CASE); kube-up and kube-down start and remove it
## soak: the randomised system test (SEED, SEEDS, MINUTES, AGAINST=commit)
## bench: the time bounds and benchmarks; also bench-kube and bench-backups
## dev-shell: a shell in the dev container

PORTABLE += check check-all check-features check-kube unit fuzz sim mutations mutation-seeds lint format coverage
PORTABLE += check-quick check-long check-ci check-clusters integration demo results costs
INNER += soak cross bench bench-backups node-image demo-image kube-check bench-kube kube-cluster-up kube-cluster-down
OUTER += dev-shell demo-down kube-programs etcd-next patroni-next other-postgres upgrade-postgres s3-server release-tools
OUTER += applications-image drivers-image debezium-image kube-neighbors cloud-emulators cert-manager compose-program argo-cd zsh-program
# In the dev container, these two compile what their prerequisites need.
OUTER += $(if $(PGVIGIL_DEV),,kube-up kube-down)
.PHONY: kube-up kube-down

HANDED_ON += SEEDS QUICK SECONDS FUZZ CASE NODE_IMAGE LANES CHECKS ALL SLOW PG
HANDED_ON += STAGES SHARD RERUN CASE_TIMEOUT SEED MINUTES AGAINST TIER KUBE_SEEDS KUBE_MINUTES
HANDED_ON += CHANGED_SINCE STOP_AFTER
ifneq ($(filter soak,$(MAKECMDGOALS)),)
HANDED_ON := $(filter-out $(if $(filter environment,$(origin SEEDS)),SEEDS),$(HANDED_ON))
endif

SEEDS   ?= 5000
SECONDS ?= 120

# Checked here too, so that the error comes before any image is built.
ifneq ($(SHARD),)
ifeq ($(shell echo '$(SHARD)' | awk -F/ '/^[1-9][0-9]*\/[1-9][0-9]*$$/ && $$1 <= $$2 && $$2 <= 9999'),)
$(error invalid SHARD=$(SHARD); use i/n with 1 <= i <= n <= 9999, such as SHARD=2/4)
endif
endif

ifneq ($(filter-out 1 2,$(TIER))$(word 2,$(TIER)),)
$(error invalid TIER=$(TIER); use 1 or 2)
endif

include tests/programs.mk

# Built on this machine where it can be: it knows the way to the module proxy, the dev container may not.
kube-programs:
	@tests/kube/build
kube-check bench-kube kube-cluster-up: kube-programs
kube-up: kube-cluster-up
kube-down: kube-cluster-down

demo-down:
	@scripts/demo/demo.sh down

ifneq ($(PGVIGIL_DEV),1)

# Cases declare what they need from the host. If that cannot be installed, they fail or skip, and the others run.
needs = $(sort $(shell tests/needs $(1) $(foreach word,$(subst ',,$(2)),'$(word)')))
ifneq ($(PGVIGIL_NATIVE),1)
integration: $(call needs,integration,$(CASE))
check-all $(if $(filter 2,$(TIER)),check-clusters): $(call needs,integration)
check-long: upgrade-postgres
check-features check-ci: upgrade-postgres s3-server compose-program
bench: upgrade-postgres s3-server patroni-next
bench-backups: s3-server
kube-check: $(call needs,kube,$(CASE))
check-all: $(call needs,kube)
endif

etcd-next:
	@scripts/setup/etcd.sh --optional 3.6 >/dev/null
patroni-next:
	@scripts/setup/pip.sh patroni-5.0.0 --no-deps patroni==5.0.0 >/dev/null || true
compose-program:
	@scripts/setup/conda.sh docker-compose=5.5 >/dev/null || true
cloud-emulators:
	@scripts/setup/azurite.sh >/dev/null || true
	@tests/kube/build fake-gcs || true
cert-manager:
	@tests/kube/build cert-manager || true
argo-cd:
	@tests/kube/build argo-cd || true
	@scripts/setup/conda.sh redis-server=8.8 >/dev/null || true
zsh-program:
	@scripts/setup/conda.sh zsh=5.9 >/dev/null || true
kube-neighbors:
	@tests/kube/build kube-router flux || true
release-tools:
	@for tool in syft cosign actionlint; do scripts/setup/tool.sh $$tool >/dev/null || true; done
applications-image:
	@tests/applications/build || true
drivers-image:
	@tests/drivers/build || true
debezium-image:
	@tests/debezium/build || true
s3-server:
	@scripts/setup/conda.sh seaweedfs=4.18 >/dev/null || true
upgrade-postgres:
	@for version in 16.14 17.10 18.6; do scripts/setup/conda.sh postgresql=$$version >/dev/null || true; done
other-postgres:
	@for major in 16 18; do scripts/setup/conda.sh postgresql=$$major >/dev/null || true; done

dev-shell:
	@scripts/setup/dev.sh bash

else

unit: $(TESTS)
	@$(if $(SANITIZE),CK_FORK=no) $(if $(SLOW),CK_INCLUDE_TAGS=slow,$(if $(ALL),,CK_EXCLUDE_TAGS=slow)) \
		tests/unit.sh $(BUILD) $(TESTS)

# libFuzzer comes with clang; its objects have a directory of their own.
ifeq ($(findstring fuzzer,$(SANITIZE)),)
fuzz:
	@$(MAKE) --no-print-directory CC=clang SANITIZE=fuzzer-no-link,address,undefined BUILD=$(BUILD) fuzz
else
fuzz: $(FUZZERS)
	@tests/fuzz/run $(SECONDS) $(FUZZERS)
endif

sim: $(BUILD)/pgvigil-sim
	$(BUILD)/pgvigil-sim --seeds $(SEEDS)

include tests/sim/mutations.mk

lint:
	@tests/lint/run $(CHECKS)

format:
	clang-format -i $(shell find include lib commit guard sidecar controller ctl backup restore upgrade pooler tests -name '*.[ch]' 2>/dev/null)

# Branches of the pure part that unit tests and simulation take.
ifeq ($(COVERAGE),)
coverage:
	@$(MAKE) --no-print-directory COVERAGE=1 BUILD=$(BUILD) coverage
else
coverage: $(TESTS) $(BUILD)/pgvigil-sim
	@find $(BUILD) -name '*.gcda' -delete
	@tests/unit.sh $(BUILD) $(TESTS)
	@$(BUILD)/pgvigil-sim --seeds $(SEEDS)
	@tests/coverage.py $(BUILD)
endif

check check-quick check-long check-all check-kube check-features check-ci check-clusters:
	@STAGES='$(STAGES)' TIER=$(TIER) tests/check.sh $@

# Without containers the members are processes, started from $(BUILD).
NODES := $(if $(filter 1,$(PGVIGIL_NATIVE)),all pgbouncer,node-image)

# Shards that start together in one tree build one after the other.
MAKE_IN_TURN = mkdir -p $(PLAIN_BUILD) && flock -o $(PLAIN_BUILD)/lock $(MAKE) --no-print-directory BUILD=$(PLAIN_BUILD)

integration: $(if $(filter debian-package machines-%,$(CASE)),deb)
	+@$(MAKE_IN_TURN) $(NODES)
	BUILD=$(BUILD) NODE_IMAGE=$(NODE_IMAGE) PG=$(PG) ETCD=$(ETCD) tests/integration/run --resume $(CASE)

results costs:
	@BUILD=$(BUILD) tests/results $(addprefix --tier=,$(TIER)) $(if $(filter costs,$@),--costs)

# The default of SEEDS is the simulation's. The long cluster cases take no such options; they read SEED themselves.
SOAK_OPTIONS := $(addprefix --seed=,$(SEED)) $(addprefix --seeds=,$(if $(filter command,$(origin SEEDS)),$(SEEDS)))
SOAK_OPTIONS += $(addprefix --minutes=,$(MINUTES)) $(addprefix --against=,$(AGAINST))
soak: node-image
	NODE_IMAGE=$(NODE_IMAGE) PG=$(PG) tests/soak/run $(CASE) $(if $(filter-out -%,$(firstword $(CASE)))$(filter --list,$(CASE)),,$(SOAK_OPTIONS))

cross:
	tests/cross/run

bench: node-image
	BUILD=$(BUILD) NODE_IMAGE=$(NODE_IMAGE) tests/integration/run --timed; bounds=$$?; tests/bench/run && exit $$bounds
bench-backups: node-image
	tests/bench/backups $(CASE)

$(if $(filter demo,$(MAKECMDGOALS)),$(info pgvigil: compiling the programs, which takes a few minutes the first time ...))
# Unless a version is asked for, the demo's containers have Debian's etcd and PgBouncer, and a tag of their own.
DEMO_IMAGE := $(or $(NODE_IMAGE),pgvigil/node:demo)
demo-image: all
	@scripts/setup/images.sh demo-base
	@WITHOUT_PGBOUNCER=1 scripts/setup/stage_image.sh node pgvigil/demo-base $(DEMO_IMAGE) $(SHIPPED)
ifeq ($(filter 1,$(PGVIGIL_NATIVE))$(PG)$(ETCD),)
demo: demo-image
	@BUILD=$(BUILD) NODE_IMAGE=$(DEMO_IMAGE) scripts/demo/demo.sh
else
# Debian 12's PgBouncer is too old.
demo: $(if $(filter 17,$(PG)),$(filter-out pgbouncer,$(NODES)),$(NODES))
	@BUILD=$(BUILD) NODE_IMAGE=$(NODE_IMAGE) scripts/demo/demo.sh
endif

# The Dockerfile's stage node, with the programs that were built here.
NODE_IMAGE ?= pgvigil/node$(if $(NODE_TAG),:$(NODE_TAG))
BASE_TAG := $(subst $(space),-,$(strip $(addprefix pg,$(filter-out 17,$(PG))) $(ETCD_TAG)))
NODE_TAG := $(subst $(space),-,$(strip $(subst $(comma),-,$(SANITIZE)) $(BASE_TAG) $(PGBACKREST)))
NODE_BASE := $(if $(PGBACKREST),node-pgbackrest,node-base)
node-image: all
	$(if $(and $(PGBACKREST),$(BASE_TAG)),$(error PGBACKREST cannot be combined with PG or ETCD; set one of them))
	@PG=$(PG) ETCD=$(ETCD) scripts/setup/images.sh $(sort node-base $(NODE_BASE))
	@scripts/setup/stage_image.sh node pgvigil/$(NODE_BASE)$(addprefix :,$(BASE_TAG)$(PGBACKREST)) $(NODE_IMAGE) $(SHIPPED)

# The Kubernetes of the tests; its programs are built on this machine, outside the dev container, where it has Go.
kube-check:
	+@$(MAKE_IN_TURN) images
	BUILD=$(BUILD) tests/kube/run --resume $(CASE)
bench-kube: images
	BUILD=$(BUILD) tests/kube/run --timed; bounds=$$?; tests/kube/bench && exit $$bounds
kube-cluster-up: images
	tests/kube/cluster up
kube-cluster-down:
	tests/kube/cluster down

dev-shell:
	@bash

endif
