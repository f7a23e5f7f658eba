# `make help` lists the targets.
SHELL := /bin/bash
PYTHON ?= python3
VENV := .venv
BIN := $(VENV)/bin
READY := $(VENV)/.ready
INSTALL := pip install --quiet --disable-pip-version-check
# Dependabot reads these flags from each lock file's header.
LOCK := uv pip compile --quiet --universal --python-version 3.15 --generate-hashes \
	--no-strip-extras --no-emit-index-url
CODE := kube_usher.py rules drain cluster webhook controller certs cli sdk tests examples tools

# Tests start hundreds of Python processes, which need the bytecode cache.
unexport PYTHONDONTWRITEBYTECODE
# The commands of one run share their failed downloads, so that only the first one waits.
ifndef USHER_TEST_RUN
export USHER_TEST_RUN := $(shell echo $$$$-$$(date +%s))
endif

.DEFAULT_GOAL := help
.NOTPARALLEL:
.PHONY: playground test-all test-core test-extended test-nodes test-autoscalers binaries
.PHONY: test-kubernetes-1-38 test-database test-extended-chart test-extended-drains test-extended-api
.PHONY: test-offline test-prebuilt test-extended-e2e test-extended-nodes unit-tests rule-tests
.PHONY: slow-tests test-models test-sweep test-tenant-sweep hold-models test-lowest
.PHONY: help setup run demo test check format lint types layers fast-tests e2e fix fuzz chaos soak bench
.PHONY: controlplane rule docs chart kustomize site image krew sbom release lock clean

EVERYDAY := setup demo playground check test fix docs chart kustomize bench
DESCRIBE = awk -F ':.*\#\# ' '/^[a-z0-9-]+:.*\#\# / {printf "  make %-20s %s\n", $$1, $$2}' Makefile

help: ## Show this help
	@echo "Everyday targets:"
	@for name in $(EVERYDAY); do $(DESCRIBE) | grep "^  make $$name "; done
	@printf '\nOther targets:\n'
	@$(DESCRIBE) | grep -v $(foreach name,$(EVERYDAY),-e '^  make $(name) ')

setup: $(READY) ## Create the virtual environment from the hash-locked requirements

$(BIN)/python:
	@$(PYTHON) -c 'import sys; sys.exit(sys.version_info < (3, 15))' || \
		{ echo "Python 3.15 or newer is needed; try make PYTHON=python3.15"; exit 1; }
	$(PYTHON) -m venv --clear $(VENV)

# An environment that uv has made lacks pip.
$(BIN)/pip: | $(BIN)/python
	@[ -e $@ ] || $(BIN)/python -m ensurepip --default-pip >/dev/null

$(READY): requirements/dev.txt pyproject.toml sdk/pyproject.toml | $(BIN)/pip
	$(BIN)/$(INSTALL) --require-hashes -r requirements/dev.txt
	$(BIN)/$(INSTALL) --no-deps --no-build-isolation -e . -e sdk
	@touch $@

# `make run` and `make playground` skip the development packages, which take a minute to install.
$(VENV)/.runtime $(VENV)/.playground: $(VENV)/.%: requirements/%.txt | $(BIN)/pip
	@echo "Installing $< into $(VENV) ..."
	@$(BIN)/$(INSTALL) --no-compile --require-hashes -r $<
	@touch $@

run: $(VENV)/.runtime ## Like demo, but keep serving
	@$(BIN)/python -m examples.demo --keep

demo: $(VENV)/.runtime ## Start the webhook on localhost, send it sample reviews, and stop
	@$(BIN)/python -m examples.demo

playground: ## Watch a real drain on a local control plane; needs Linux on x86-64
	@$(PYTHON) -m tools.playground.platforms
	@$(MAKE) --no-print-directory --silent $(VENV)/.runtime $(VENV)/.playground
	@$(BIN)/python -m tools.playground

SKIPS := build/skipped.jsonl
test: setup ## Lint, types, unit tests and core end-to-end tests; needs no Go
	@rm -f $(SKIPS)
	@PYTEST_ADDOPTS="$$PYTEST_ADDOPTS --skips=$(SKIPS)" $(MAKE) --no-print-directory check test-core
	@$(BIN)/python -m tests.plugins.skip_summary $(SKIPS)

test-all: export USHER_TEST_OLD_UPGRADES = 1
test-all: test test-models test-offline test-prebuilt test-nodes test-extended ## All tests; needs Go and root

check: setup format lint types layers fast-tests ## Format, lint, types, layers and fast tests

format: setup ## Check the formatting
	$(BIN)/ruff format --check $(CODE)

lint: setup ## Lint the code and the Dockerfile
	$(BIN)/ruff check $(CODE)
	$(BIN)/hadolint Dockerfile

types: setup ## Check the types
	$(BIN)/mypy

layers: setup ## Check the import contracts
	$(BIN)/lint-imports

# Coverage slows tests down two to five times, so it is measured only where it is enforced.
# test_reads.py evaluates every rule thousands of times and runs without it.
fast-tests: unit-tests rule-tests ## All quick tests that need no cluster

PURE_TESTS := tests/rules tests/drain tests/cli/crd/test_crd.py

unit-tests: setup ## Those outside the next target
	$(BIN)/pytest -n auto --dist worksteal -m "not e2e and not slow and not real_nodes" \
		$(addprefix --ignore=,$(PURE_TESTS))

rule-tests: setup ## Those of rules/, drain/ and cli/crd/, which must cover every line
	$(BIN)/pytest -m "not slow" tests/rules/test_reads.py
	$(BIN)/pytest -n auto --dist worksteal -m "not slow" $(PURE_TESTS) \
		--ignore tests/rules/test_reads.py --cov=rules --cov=drain --cov=cli/crd --cov-report=
	$(BIN)/coverage report --include='rules/*,drain/*,cli/crd/*' --fail-under=100 --skip-covered

LOWEST := build/lowest
INSTALL_LOWEST := $(BIN)/uv pip install --quiet --python $(LOWEST) --resolution lowest-direct
test-lowest: setup ## The quick tests with the lowest versions in pyproject.toml
	$(BIN)/uv venv --quiet --clear --python $(BIN)/python $(LOWEST)
	$(INSTALL_LOWEST) --editable '.[dev]'
	$(LOWEST)/bin/pytest -n auto --dist worksteal

# These tests mostly wait, so there are more processes than cores. On two cores, eight were slower
# than five. GOMAXPROCS=1 halves the CPU time of an idle API server, and GOGC=800 shortens each
# run of Helm and kubectl.
E2E_PROCESSES ?= 5
E2E = GOMAXPROCS=1 GOGC=800 $(BIN)/pytest -n $(E2E_PROCESSES) --dist loadfile --no-loadscope-reorder
CORE := core and not needs_go
# Naming the files saves each process from importing all the other tests.
CORE_FILES = $(shell grep -rl --include='test_*.py' pytest.mark.core tests sdk/tests)
E2E_FILES = $(shell grep -rl --include='test_*.py' pytest.mark.e2e tests sdk/tests | sort)

test-core: setup ## The core end-to-end tests, on a prebuilt Kubernetes 1.30
	$(E2E) -m "$(CORE)" $(CORE_FILES)

# tests/fewer.py explains these markers.
DEFAULT_RUN := USHER_TEST_FEWER=1 USHER_TEST_PREBUILT_ONLY=1
EXTENDED := needs_go or exhaustive or scaled

test-prebuilt: setup ## The other end-to-end tests of .ci/run, on Kubernetes 1.30 and 1.34
	$(DEFAULT_RUN) $(E2E) -m "e2e and not (core or needs_go)" --durations=20 $(E2E_FILES)

# The first two use one core, and .ci/run builds the image on the other one meanwhile.
test-offline: FUZZ_REQUESTS = 10000
test-offline: site fuzz slow-tests ## Slow unit tests, fuzzing and the site

HOLD_MODELS := tests/gate/test_hold_model.py
SWEEP := tests/sweep
TENANT_SWEEP := tests/tenant_sweep

# The sweeps and the hold models repeat a trial exactly only with the same hash seed.
test-models: test-tenant-sweep test-sweep hold-models ## The two sweeps and the hold models

test-sweep: setup ## Replay short scenes while each kind of API request fails
	PYTHONHASHSEED=0 $(BIN)/pytest -n 2 --dist worksteal $(SWEEP)

test-tenant-sweep: setup ## Store odd, large and many objects, and check on another namespace
	PYTHONHASHSEED=0 $(BIN)/pytest -m "not e2e" $(TENANT_SWEEP)

hold-models: setup ## Random drains, compared with models of a hold
	PYTHONHASHSEED=0 $(BIN)/pytest -n 2 --dist worksteal $(HOLD_MODELS)

slow-tests: setup ## The slow tests that need no cluster
	$(DEFAULT_RUN) PYTHONHASHSEED=0 $(BIN)/pytest -n 2 --dist loadfile --ignore $(HOLD_MODELS) \
		--ignore $(SWEEP) --ignore $(TENANT_SWEEP) -m "slow and not (e2e or needs_go or real_nodes)"

test-extended: test-lowest test-extended-e2e test-extended-nodes ## The extended stages of .ci/run; needs Go and root

test-extended-e2e: test-extended-chart test-extended-drains test-extended-api ## The next three

EXTENDED_E2E = $(E2E) -m "($(EXTENDED)) and not real_nodes" --durations=20
CHART_TESTS := tests/chart tests/compat tests/docs tests/examples tests/image
DRAIN_TESTS := tests/cli tests/gate tests/outage tests/upgrade tests/wait \
	$(addprefix tests/controller/add_ons/,cluster_autoscaler surge wait_responder)
# This test compares the times of two clusters, so nothing runs beside it.
NODE_FAILURES := tests/node_failures

test-extended-chart: binaries ## The extended tests of the chart, upgrades and examples
	$(EXTENDED_E2E) $(CHART_TESTS)

test-extended-drains: binaries ## The extended tests of drains, commands and node failures
	$(EXTENDED_E2E) $(DRAIN_TESTS)
	$(BIN)/pytest $(NODE_FAILURES)

test-extended-api: binaries ## The extended tests of admission, the controller and all else
	$(MAKE) fuzz
	$(EXTENDED_E2E) $(addprefix --ignore=,$(CHART_TESTS) $(DRAIN_TESTS) $(NODE_FAILURES))

# The local cluster needs cgroup v1, so machines with cgroup v2 use kind.
CLUSTER ?= $(if $(wildcard /sys/fs/cgroup/cgroup.controllers),kind,local)
ON_local := GOMAXPROCS=1 $(BIN)/python -m tools.nodes
ON_kind := tools/nodes/kind.sh
ON_NODES = $(or $(ON_$(CLUSTER)),$(error CLUSTER must be local or kind))

test-nodes: setup ## Build the image and test it on real kubelets (CLUSTER=local|kind)
	$(ON_NODES) $(BIN)/pytest --verbose --durations=10 -m "not exhaustive" tests/nodes

test-extended-nodes: setup ## The extended tests on real kubelets
	$(ON_NODES) $(BIN)/pytest --verbose -m "$(EXTENDED)" tests/nodes

e2e: binaries ## All end-to-end and slow tests (E2E_PROCESSES=2 uses less memory)
	$(E2E) -m "e2e or slow"

test-autoscalers: binaries ## The real Karpenter and VPA updater; Linux only, not part of CI
	$(GO_BUILD) vpa-updater karpenter
	@mkdir -p build
	unshare --map-root-user --net sh -c 'ip link set lo up && "$$@"' - \
		$(BIN)/pytest --timeout=3600 --basetemp build/autoscalers tests/gate/optional_autoscalers.py \
		tests/gate/optional_karpenter.py

test-database: setup ## Drains of the real CloudNativePG on real kubelets; needs Go and root, not part of CI
	$(GO_BUILD) cloudnative-pg
	$(ON_local) --database $(BIN)/pytest --verbose --capture=no tests/nodes/optional_database.py

test-kubernetes-1-38: binaries ## Kubernetes 1.38 with and without its eviction controllers; not part of CI
	$(GO_BUILD) kube-apiserver-1.38 kube-controller-manager-1.38 oracle-1.38
	USHER_TEST_ORACLE=oracle-1.38 $(BIN)/pytest tests/oracle tests/differential tests/vectors/test_admission.py
	$(BIN)/pytest --verbose --timeout=3600 tests/upstream/optional_1_38.py

# The two settings save about 30% of the compiler's time. The linker drops debug information anyway.
GO_BUILD = GOGC=400 GOFLAGS="$$(go env GOFLAGS) -gcflags=all=-dwarf=false" \
	$(BIN)/python -m tools.controlplane build

binaries: setup ## Build the test clusters' programs; needs Go
	$(GO_BUILD)

fix: setup ## Format, and apply automatic lint fixes
	$(BIN)/ruff format $(CODE)
	$(BIN)/ruff check --fix $(CODE)

FUZZ_REQUESTS ?= 200000
fuzz: setup ## Send mutated request bodies to a running webhook (FUZZ_REQUESTS=…)
	$(BIN)/python -m tests.webhook.fuzz --requests $(FUZZ_REQUESTS)

chaos: setup ## 500 evictions while controller and API server are killed and restarted
	$(BIN)/pytest tests/controller/test_e2e_chaos.py

SCHEDULES ?= 10000
REPOSITORIES ?= 2000
SOAK_TIMEOUT ?= --timeout=21600
soak: setup ## Random schedules of failures and holds, and GitOps repositories (SCHEDULES=…, REPOSITORIES=…)
	USHER_SCHEDULES=$(SCHEDULES) $(BIN)/pytest -n auto $(SOAK_TIMEOUT) tests/controller/test_schedules.py
	PYTHONHASHSEED=0 USHER_HOLD_SCHEDULES=$(SCHEDULES) $(BIN)/pytest -n auto $(SOAK_TIMEOUT) $(HOLD_MODELS)
	PYTHONHASHSEED=0 USHER_SWEEP=all $(BIN)/pytest -n auto $(SOAK_TIMEOUT) $(SWEEP)
	USHER_REPOSITORIES=$(REPOSITORIES) $(BIN)/pytest -n auto $(SOAK_TIMEOUT) tests/cli/gitops/test_generated_repositories.py

bench: setup ## Run the benchmarks, or one of tools/benchmarks.mk (NAME=…)
	@$(MAKE) --no-print-directory --file tools/benchmarks.mk BIN=$(BIN) ON_NODES='$(ON_NODES)' $(NAME)

controlplane: setup ## Run a real API server (MODE=native|crd|crd-1.30|crd-1.34)
	$(BIN)/python -m tools.controlplane up --mode $(or $(MODE),native)

rule: setup ## Scaffold a rule: make rule NAME=my-rule
	$(BIN)/python -m tools.generate.rule $(NAME)

docs: setup ## Generate the documents that come from code
	$(BIN)/usher explain -o markdown > docs/rules.md
	$(BIN)/python -m tools.generate.findings
	$(BIN)/python -m tools.generate.metrics > docs/metrics.md
	$(BIN)/python -m tools.generate.platforms
	$(BIN)/python -m tools.generate.references
	$(BIN)/python -m tools.generate.schemas
	$(BIN)/python -m tools.generate.pictures

chart: setup ## Generate the chart's CRDs, README and schema descriptions
	$(BIN)/python -m tools.generate.chart

kustomize: setup ## Generate charts/kustomize and docs/rbac.md from the chart
	$(BIN)/python -m tools.generate.kustomize
	$(BIN)/python -m tools.generate.rbac > docs/rbac.md

site: setup ## Build the documentation into site/; broken links are errors
	NO_MKDOCS_2_WARNING=1 $(BIN)/mkdocs build --strict

ENGINE ?= docker
IMAGE ?= usher:dev
image: ## Build the image (ENGINE=podman IMAGE=registry/usher:tag); needs a container engine
	$(ENGINE) build --tag $(IMAGE) --build-arg REVISION="$$(git rev-parse HEAD)" \
		--build-arg SOURCE_DATE_EPOCH="$$(git log -1 --format=%ct)" .

URL ?= https://example.com/releases
krew: setup ## Build kubectl's plugin for krew, to be found at URL=…; writes build/krew
	$(BIN)/python -m tools.krew.build $(URL)

sbom: setup ## Write build/sbom.cdx.json: the image's Python packages (CycloneDX)
	@mkdir -p build
	$(BIN)/cyclonedx-py requirements --pyproject pyproject.toml --output-reproducible \
		-o build/sbom.cdx.json requirements/runtime.txt

VERSION ?= $(shell sed -n 's/^VERSION: Final = "\(.*\)"/\1/p' cluster/release.py)
release: setup ## Build and check all that is published (VERSION=…); sign by KEY=…, publish to REGISTRY=… INDEX=…
	@$(BIN)/python -m tools.release $(VERSION) --engine "$(ENGINE)" --url "$(URL)" \
		--key "$(KEY)" --registry "$(REGISTRY)" --index "$(INDEX)"

lock: setup ## Pin the dependencies again, with hashes
	$(BIN)/python -m tools.generate.requirements
	$(BIN)/$(LOCK) requirements/runtime.in -o requirements/runtime.txt
	$(BIN)/$(LOCK) requirements/dev.in -o requirements/dev.txt
	$(BIN)/$(LOCK) requirements/build.in -o requirements/build.txt
	$(BIN)/$(LOCK) requirements/playground.in -c requirements/dev.txt -o requirements/playground.txt

clean: ## Remove everything that these targets made in this folder
	rm -rf $(VENV) build site .mypy_cache .pytest_cache .ruff_cache .hypothesis .coverage*
