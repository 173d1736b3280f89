# The controller's simulation (README.md), a part of `make sim` and `make mutations`. Included by programs.mk.
CONTROLLER_SIM     := $(BUILD)/pgvigil-controller-sim
CONTROLLER_SIM_SRC := $(call sources,tests/controller_sim)

$(CONTROLLER_SIM): $(call objects,$(CONTROLLER_SIM_SRC)) $(call library,controller pgvigil)
	$(call LINK)

ifeq ($(PGVIGIL_DEV),1)
.PHONY: controller-sim controller-mutations
sim: controller-sim
controller-sim: $(CONTROLLER_SIM)
	$< --seeds $$(($(SEEDS) / 4 + 1))

mutations mutation-seeds: $(if $(CASE),,controller-mutations)
controller-mutations: export MUTANT_COMPILE = $(CCACHE) $(CC) $(COMPILE_FLAGS)
controller-mutations: export MUTANT_LINK = $(CC) $(LINK_FLAGS)
controller-mutations: export MUTANT_OBJECTS = $(call objects,$(CONTROLLER_SIM_SRC))
controller-mutations: export MUTANT_LIBRARIES = $(call library,controller pgvigil)
controller-mutations: export MUTANT_PROGRAM = $(notdir $(CONTROLLER_SIM))
controller-mutations: export MUTANT_TABLE = tests/controller_sim/mutations.toml
controller-mutations: $(CONTROLLER_SIM)
	@$(MUTATE) $(if $(RECORD)$(filter mutation-seeds,$(MAKECMDGOALS)),--record)
endif
