# Mutation tests: see tests/sim/README.md.
#   QUICK=1   search only briefly where a recorded seed no longer fails
#   CASE=A,B  only these mutations
# `make mutation-seeds` also records the seeds that it finds.
MUTATE = tests/sim/mutate.py --build $(BUILD) $(if $(QUICK),--quick) $(subst $(comma), ,$(CASE))

mutations mutation-seeds: export MUTANT_COMPILE = $(CCACHE) $(CC) $(COMPILE_FLAGS)
mutations mutation-seeds: export MUTANT_LINK = $(CC) $(LINK_FLAGS)
mutations mutation-seeds: export MUTANT_OBJECTS = $(call objects,$(SIM_SRC))
mutations mutation-seeds: export MUTANT_LIBRARIES = $(call library,sidecar pooler guard pgvigil)

mutations: $(BUILD)/pgvigil-sim
	@$(MUTATE)

mutation-seeds: $(BUILD)/pgvigil-sim
	@$(MUTATE) --record
