# SPDX-License-Identifier: Apache-2.0
#
# The targets delegate to the scripts in .github/tools and the commands in e2e.

SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help
.DELETE_ON_ERROR:

PREFIX    := github.com/k0smotron/k0smotron
MODULES   := shared bootstrap controlplane-incluster controlplane-machines e2e
PROVIDERS := bootstrap controlplane-incluster controlplane-machines
OUT       ?= $(CURDIR)/dist
STEP      := .github/tools/step
SCENARIOS ?= install hosted machines upgrades gitops monitoring gateway kubernetes join docker
# Maximum number of concurrent scenarios. Each idle control plane Machine uses about a sixth of a CPU core.
E2E_PARALLEL     ?= 3
# Results are cached by their inputs. Set NO_TEST_CACHE=1 to rerun passing tests, for example to find flakes.
LAB_TEST  := env $$(../.github/tools/inputs) go test -p 1 -v $(if $(NO_TEST_CACHE),-count=1) $(if $(CORE),-short)

HOME_ERROR := $(shell .github/tools/check-home)
$(if $(HOME_ERROR),$(error $(HOME_ERROR)))

# Tests, linters and releases use the same build flags so that they share the build cache. The race detector requires cgo.
GOFLAGS     := $(filter-out -trimpath,$(shell go env GOFLAGS 2>/dev/null)) -trimpath
CGO_ENABLED := $(if $(RACE),1,0)

export PREFIX MODULES OUT GOFLAGS CGO_ENABLED

##@ Demo

.PHONY: demo
demo: ## Create a management cluster and a k0s cluster, with kind or else in the lab. DEMO=kind or DEMO=lab selects one.
	@exec .github/tools/demo up

.PHONY: demo-clean
demo-clean: ## Remove the demo. Keeps the caches, and the packages that the lab installed.
	@exec .github/tools/demo clean

redeploy-%: ## Rebuild a provider and redeploy it to the demo, for example redeploy-bootstrap.
	@exec .github/tools/demo redeploy $*

.PHONY: tools
tools: ## Download the pinned kind, kubectl and clusterctl, and print their directories in the format of PATH.
	@set -o pipefail; .github/tools/build binaries kind kubernetes:kubectl capi:clusterctl | paste -s -d : -

##@ Development

.PHONY: help
help: ## Show this help.
	@awk 'BEGIN {FS = ":.*## "} \
	  /^##@/ {printf "\n%s\n", substr($$0, 5)} \
	  /^[a-z0-9%-]+:.*## / {printf "  make %-16s %s\n", $$1, $$2}' $(MAKEFILE_LIST)
	@printf '\nFor a single module: make <target>-<module>, where <target> is test, lint, format, fuzz, bench or tidy.\nModules: $(MODULES)\n'

.PHONY: test-unit
test-unit: ## Run the providers' tests that need only Go.
	@.github/tools/test --unit shared $(PROVIDERS)

.PHONY: test
test: test-tools ## Also run the tests that need an API server (envtest) or other programs. Does not require root.
	@.github/tools/test $(MODULES)

.PHONY: test-exhaustive
test-exhaustive: ## Run the same tests with 100,000 simulations per simulator and every injected fault.
	@EXHAUSTIVE=1 $(MAKE) --no-print-directory test

test-tools:
	@$(STEP) "test the gates" env GOWORK=off go test -C .github/tools/gates -timeout 3m ./...

test-%:
	@.github/tools/test $*

.PHONY: test-templates
test-templates: ## Validate the cluster templates against the infrastructure providers' CRDs (downloads them).
	@$(STEP) "test templates" sh -c 'cd e2e && KUBEBUILDER_ASSETS=$$(../.github/tools/envtest) go test -v -count=1 -timeout 30m -tags templates ./templates'
	@$(STEP) "k0s schema" go test -C shared -count=1 ./k0sconfig -run K0sCRD

.PHONY: lint
lint: lint-tools $(addprefix lint-,$(MODULES)) ## Lint code and API types.

lint-tools:
	@$(STEP) "lint tools" .github/tools/lint-module .github/tools/gates

lint-%:
	@$(STEP) "lint $*" .github/tools/lint-module $*

.PHONY: vet-darwin
vet-darwin: ## Check that all modules and their tests compile for macOS.
	@$(STEP) "vet for macOS" env GOOS=darwin go vet -tags e2e,k0scontract,templates $(MODULES:%=./%/...)

.PHONY: fuzz
fuzz: $(addprefix fuzz-,$(MODULES)) ## Run every fuzz target for FUZZTIME (default 10s).

fuzz-%:
	@$(STEP) "fuzz $*" .github/tools/fuzz-module $*

.PHONY: bench
bench: $(addprefix bench-,$(MODULES)) ## Run the benchmarks; compare two outputs with benchstat.

bench-%:
	@$(STEP) "bench $*" .github/tools/bench-module $*

##@ Generated files

.PHONY: generate
generate: manifests chart api-reference monitoring ## Generate code, CRDs, roles, webhooks, charts, references and alerts.

.PHONY: manifests
manifests: $(addprefix manifests-,shared $(PROVIDERS)) ## Generate deep copies, CRDs, roles and webhook configurations.

manifests-%:
	@$(STEP) "generate $*" .github/tools/generate-module $*

.PHONY: chart
chart: ## Generate the Helm charts from the kustomize output.
	@$(STEP) "charts" .github/tools/dist chart

.PHONY: api-reference
api-reference: ## Generate docs/reference/api from the API types.
	@$(STEP) "API reference" .github/tools/api-reference

.PHONY: monitoring
monitoring: ## Generate the alerts, scrape configuration, dashboards and metrics reference in docs.
	@$(STEP) "monitoring" go test -C e2e ./monitoring -run TestGeneratedFiles -update

.PHONY: tidy
tidy: ## Sync dependency versions across the workspace and tidy every module.
	@$(STEP) "work sync" go work sync
	@for module in $(MODULES); do $(MAKE) --no-print-directory tidy-$$module || exit; done

tidy-%:
	@$(STEP) "tidy $*" sh -c 'cd $* && GOWORK=off go mod tidy'

.PHONY: format
format: $(addprefix format-,$(MODULES)) ## Format all code.

format-%:
	@$(STEP) "format $*" .github/tools/lint-module --format $*

.PHONY: verify
verify: ## Check that generated files are up to date and run the repository checks.
	@.github/tools/verify

##@ Documentation

.PHONY: docs
docs: ## Build the documentation site into dist/site; fails on broken links and anchors.
	@$(STEP) "docs" .github/tools/mkdocs build --site-dir "$$(mkdir -p "$(OUT)" && cd "$(OUT)" && pwd)/site"

.PHONY: docs-serve
docs-serve: ## Serve a live preview of the documentation site on port 8000.
	@.github/tools/mkdocs serve --no-strict

##@ Release

.PHONY: dist
dist: ## Build the release of every provider into dist/, for linux/amd64 and linux/arm64.
	@$(STEP) "dist" .github/tools/with-tools syft -- .github/tools/dist all

.PHONY: dist-local
dist-local: ## Build installable providers into dist/, for the host's architecture only.
	@$(STEP) "dist-local" .github/tools/dist local

.PHONY: test-release
test-release: dist ## Publish dist/ to a local server, verify it, and start the managers of both architectures.
	@$(STEP) "test the release" .github/tools/test-release

.PHONY: release-check
release-check: ## Check that this checkout can be released as TAG=<directory>/vX.Y.Z.
	@$(STEP) "release check" .github/tools/run dist/cmd/release check "$(TAG)" "$(CURDIR)"

.PHONY: publish
publish: release-check ## Publish and sign TAG from dist/. The release workflow runs this target.
	@$(STEP) "publish" .github/tools/with-tools helm cosign -- .github/tools/run dist/cmd/release publish "$(TAG)" "$(OUT)"

##@ Local lab (requires Linux, root and apt)

RUN := exec .github/tools/run

lab-check:
	@.github/tools/lab-check

.PHONY: programs
programs: ## Download or build the lab's binaries, such as Kubernetes and etcd, unless they are cached.
	@$(STEP) "programs" .github/tools/build binaries kubernetes etcd konnectivity coredns capi certmanager >/dev/null

.PHONY: lab-up
lab-up: lab-check ## Create or update the management cluster and the providers, without a workload cluster.
	@$(RUN) lab up

.PHONY: lab-docker
lab-docker: lab-check ## Like lab-up, and add a Docker engine and Cluster API's Docker provider.
	@$(RUN) lab docker

.PHONY: lab-status
lab-status: ## Show the state of the lab and how to access it.
	@$(RUN) lab status

.PHONY: lab-down
lab-down: ## Remove the management cluster and all machines.
	@$(RUN) lab down

.PHONY: lab-bench
lab-bench: lab-check ## Compare the startup time of a hosted control plane with standalone k0s.
	@$(RUN) bench

.PHONY: lab-bench-memory
lab-bench-memory: lab-check ## Compare garbage collection settings with 50,000 objects; PROFILES=default,100,2Gi selects them.
	@$(RUN) bench -memory "$${PROFILES:-default,2Gi}"

.PHONY: conformance
conformance: lab-check ## Run Cluster API's e2e specs on its Docker provider; FOCUS=<regexp> selects specs.
	@$(STEP) "conformance" go test -C e2e -v -count=1 -tags e2e -timeout 3h ./conformance \
	  -ginkgo.v -ginkgo.no-color -ginkgo.timeout=3h -ginkgo.focus='$(FOCUS)'

.PHONY: kubernetes-conformance
kubernetes-conformance: lab-check ## Run Kubernetes' conformance specs; accepts CLUSTER=Hosted|Gateway|Machines, FOCUS and RESUME=1.
	@$(STEP) "Kubernetes conformance" env CONFORMANCE_REPORTS="$$(mkdir -p "$(OUT)" && cd "$(OUT)" && pwd)/kubernetes-conformance" \
	  go test -C e2e -v -count=1 -tags e2e -timeout 0 -run '$(CLUSTER)' ./scenarios/kubernetes

.PHONY: soak
soak: lab-check ## Check linearizability under faults; accepts SOAK_DURATION=30m, SOAK_SEED=<n> and FOCUS=<regexp>.
	@$(STEP) "soak" go test -C e2e -v -count=1 -tags e2e -timeout 0 -run '$(FOCUS)' ./scenarios/soak

.PHONY: k0s-contract
k0s-contract: lab-check programs ## Verify that the lab's k0s behaves as the providers' golden files assume.
	@$(STEP) "k0s contract" sh -c 'cd e2e && $(LAB_TEST) -tags k0scontract -timeout 20m ./k0scontract'

.PHONY: e2e
e2e: lab-check ## Run the scenarios in the lab; CORE=1 runs only the core scenarios.
	@[ -n "$(CORE)" ] || .github/tools/build binaries kine kuberouter s3 >/dev/null
	@$(STEP) "scenarios" sh -c 'cd e2e && $(LAB_TEST) -tags e2e -parallel $(E2E_PARALLEL) -timeout 3h $(SCENARIOS:%=./scenarios/%)'
