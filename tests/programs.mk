# Builds the unit tests, the fuzzers and the simulator. Included by lab.mk.

CHECK_CFLAGS   := $(patsubst -I%,-isystem%,$(shell pkg-config --cflags check 2>/dev/null))
CHECK_LIBS      = $(shell pkg-config --libs check 2>/dev/null)

FAKE_SRC       := $(call sources,tests/fake)
SIM_SRC        := $(call sources,tests/sim)
SUPPORT_SRC    := $(call sources,tests/unit/support)
TEST_SRC       := $(filter %_test.c,$(call sources,tests/unit))
FUZZ_SRC       := $(call sources,tests/fuzz)

ALL_SRC := $(call sources,lib $(PROGRAM_DIRS)) $(FAKE_SRC) $(SIM_SRC) $(SUPPORT_SRC) $(TEST_SRC) $(FUZZ_SRC)
include tests/controller_sim/rules.mk
ALL_SRC += $(CONTROLLER_SIM_SRC)
ALL_OBJ := $(call objects,$(ALL_SRC))

# Each harness twice: with its corpus, as one of the unit tests; and with libFuzzer.
FUZZ_NAMES := $(patsubst tests/fuzz/%_fuzz.c,%,$(filter %_fuzz.c,$(FUZZ_SRC)))
FUZZERS    := $(patsubst %,$(BUILD)/fuzz/%_fuzz,$(or $(FUZZ),$(FUZZ_NAMES)))
TESTS := $(patsubst tests/unit/%.c,$(BUILD)/unit/%,$(TEST_SRC)) $(patsubst %,$(BUILD)/unit/fuzz/%_fuzz,$(FUZZ_NAMES))

.PHONY: libs objects unit-programs tidy
libs: $(call library,pgvigil sidecar guard fake)
# Every source compiled, nothing linked: what lint looks at.
objects: $(ALL_OBJ)
unit-programs: $(TESTS)
# clang-tidy on every source that has changed, or whose headers have.
tidy: $(patsubst %.c,$(BUILD)/tidy/%.ok,$(ALL_SRC) $(call sources,commit))
$(BUILD)/tidy/commit/%.ok: COMPILE_FLAGS = $(COMMIT_FLAGS) -isystem $(call headers,$(firstword $(call majors,$(PG_HEADERS))))

$(BUILD)/obj/tests/%.o: OBJECT_CFLAGS = $(CHECK_CFLAGS)
# A unit test compiles in half the time without optimization. Lint keeps it, for the warnings that need it.
UNIT_CFLAGS := $(if $(WERROR),,-O0 -U_FORTIFY_SOURCE)
$(BUILD)/obj/tests/unit/%.o: OBJECT_CFLAGS = $(CHECK_CFLAGS) $(UNIT_CFLAGS)
# mold links the hundreds of test programs in less than half the time.
UNIT_LDFLAGS := $(if $(CROSS),,$(if $(shell command -v ld.mold),-fuse-ld=mold -Wl$(comma)--no-threads))

# clang-tidy drops -MMD unless it is passed with -Wp, and it writes an absolute path that the host may not have.
$(BUILD)/tidy/%.ok: %.c $(FLAGS_STAMP) .clang-tidy
	@mkdir -p $(@D)
	$(if $(V),,@echo '  TIDY    $<')
	$(Q)clang-tidy --quiet $< -- $(COMPILE_FLAGS) $(CHECK_CFLAGS) -Wp,-MMD,$(@:.ok=.d) -Wp,-MT,$@,-MP 2>/dev/null || { rm -f $(@:.ok=.d); false; }
	@sed -i 's| $(CURDIR)/| |' $(@:.ok=.d) && touch $@

$(call library,fake): $(call objects,$(FAKE_SRC))
$(call library,support): $(call objects,$(SUPPORT_SRC))

$(BUILD)/pgvigil-sim: $(call objects,$(SIM_SRC)) $(call library,fake sidecar pooler guard pgvigil)
	$(call LINK)

$(BUILD)/unit/%: $(BUILD)/obj/tests/unit/%.o $(call library,support fake sidecar controller ctl backup pooler guard pgvigil)
	$(call LINK,$(UNIT_LDFLAGS) $(CHECK_LIBS))

$(filter $(BUILD)/unit/restore/%,$(TESTS)): $(call library,restore)
$(filter $(BUILD)/unit/upgrade/%,$(TESTS)): $(call library,upgrade)

# A harness stands in for parts of the libraries: it comes first.
FUZZ_LIBS := $(call library,support fake sidecar guard pgvigil)
$(BUILD)/unit/fuzz/%_fuzz: $(BUILD)/obj/tests/fuzz/%_fuzz.o $(BUILD)/obj/tests/fuzz/replay.o $(FUZZ_LIBS)
	$(call LINK,$(UNIT_LDFLAGS))

$(BUILD)/fuzz/%_fuzz: $(BUILD)/obj/tests/fuzz/%_fuzz.o $(FUZZ_LIBS)
	$(call LINK,-fsanitize=fuzzer)

-include $(filter $(BUILD)/obj/tests/%,$(ALL_OBJ:.o=.d)) $(wildcard $(ALL_SRC:%.c=$(BUILD)/tidy/%.d))
