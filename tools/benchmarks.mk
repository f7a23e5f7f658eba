# The benchmarks. `make bench NAME=webhook` runs one, and passes BIN and ON_NODES.
ALL := webhook gate drain outage controller wait autoscaler nodes cli kyverno check crowded-pod grants
.NOTPARALLEL:
.PHONY: all footprint $(ALL)

all: $(ALL)

.DEFAULT:
	@echo "There is no benchmark $@. NAME can be:"
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "  %-12s %s\n", $$1, $$2}' $(MAKEFILE_LIST)
	@false

webhook: ## The webhook compared with one in Go (needs wrk); writes build/bench.json
	$(BIN)/python -m tools.bench

gate: ## What the gate costs in a drain and in a burst (BASELINE=another checkout)
	$(BIN)/python -m tests.bench.gate
	$(BIN)/python -m tests.bench.first_calls $(BASELINE)

drain: ## usher drain compared with kubectl drain under a PDB
	$(BIN)/python -m tests.bench.drain

outage: ## Downtime, drain time and API load with no protection, with PDBs, and with keepAvailable
	$(BIN)/python -m tests.bench.outage
	$(BIN)/python -m tests.bench.node_bound
	$(BIN)/python -m tests.bench.full_node

SIZES ?= 250 1000 4000
controller: ## The controller compared with upstream (SIZES=…); writes build/bench-controller.json
	$(BIN)/python -m tests.bench.controller $(SIZES)

wait: ## Memory and writes while a policy holds 5,000 pods
	$(BIN)/python -m tests.bench.wait

autoscaler: ## Memory and delay of controller.annotateHeldNodes with 5,000 nodes
	$(BIN)/python -m tests.bench.autoscaler

NODES ?= 5000
PODS ?= 150000
nodes: ## The planning of node health for large clusters (NODES=…, PODS=…)
	$(BIN)/python -m tools.bench.nodes --nodes $(NODES) --pods $(PODS)

cli: ## The run time of CLI commands
	$(BIN)/python -m tools.bench.cli

kyverno: ## usher validate compared with kyverno apply
	$(BIN)/python -m tools.bench.kyverno

check: ## The time and API calls of usher check for ten times the pods
	$(BIN)/python -m tests.bench.check

crowded-pod: ## The CPU time for ten times the requests, Evictions or policies of one pod
	$(BIN)/python -m tests.bench.crowded_pod

grants: ## The CPU time of an allowed review with 1,000 grants and with none
	$(BIN)/python -m tests.bench.grants

footprint: ## Idle memory and CPU per pod on real kubelets; only by name
	$(ON_NODES) $(BIN)/python -m tests.bench.footprint
