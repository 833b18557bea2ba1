# Run `make` to list the targets. All targets need Go, git, make and bash. Targets with further dependencies install them through
# `needs-…` if permitted, or list them before any slow step starts. The first run of a target downloads Go modules.

SHELL       := bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help
.NOTPARALLEL:
.DELETE_ON_ERROR:

ifneq ($(filter-out help uninstall clean,$(MAKECMDGOALS)),)
ifeq ($(shell command -v go),)
$(error Go is not in PATH. Install the version in go.mod or later: https://go.dev/doc/install)
endif
endif

VERSION   ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)
PREFIX    ?= /usr/local
PLATFORMS ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64 windows/arm64
FUZZTIME  ?= 20s
SEEDS     ?= 5000
CHECKS    ?= 5000
BENCH     ?= .
COUNT     ?= 10
WHAT      ?= demo test ci

BIN       := $(CURDIR)/bin
SANDBOX   := $(BIN)/sandbox
RESULTS   := $(BIN)/test-results
MODULES   := . cmd/sandbox cmd/internal/e2e/certmanager cmd/internal/e2e/flux
LDFLAGS   := -s -w -X quorate.dev/quorate/cmd/internal/cli.Version=$(VERSION)
# Each group of tools has its own module, so that running tests does not build the linter.
# `go tool` ignores the build flags in GOFLAGS, so it would compile a second copy of the standard library. Most of the linter's packages
# are analysers that are not enabled, so they are compiled without inlining.
LINT      := go run -modfile=$(CURDIR)/.tools/lint/go.mod '-gcflags=github.com/...=-l -dwarf=false' \
	github.com/golangci/golangci-lint/v2/cmd/golangci-lint
FORMAT     = --format pkgname --format-hide-empty-pkg $(if $(TIMES),--jsonfile "$(TIMES)/$$(date +%s%N).json")
RUN_TESTS  = go run -modfile=$(CURDIR)/.tools/test/go.mod $(1) gotest.tools/gotestsum $(FORMAT)
GOTESTSUM  = $(call RUN_TESTS)
# The race detector needs cgo. gotestsum does not, so reuse the binary that the other test targets build.
RACE       = $(call RUN_TESTS,-exec 'env CGO_ENABLED=1')
COUNT_AS  := $(CURDIR)/.ci/record $(RESULTS)

# All targets and clones share the build cache: -trimpath removes paths, and only the race detector enables cgo.
# Tests skip vet, which `make lint` runs: analysing client-go again takes minutes with a cold cache.
# The version comes from LDFLAGS, so Go does not call git, which rejects a repository owned by another user.
# DWARF debug information is omitted, which saves a tenth of the compile time.
ALWAYS             := -trimpath -vet=off -buildvcs=false -gcflags=all=-dwarf=false
# Disabling inlining cuts the compile time of these modules by a third, and costs quorate 5% more CPU time. The sandbox's builds use the
# same flags (cmd/sandbox/internal/binaries/build.go), so that they share the compiled packages.
NO_INLINING        ?= quorate.dev k8s.io/api k8s.io/client-go github.com/google/gnostic-models github.com/cert-manager sigs.k8s.io/gateway-api
NO_INLINING_FLAGS   = $(foreach module,$(NO_INLINING),'-gcflags=$(module)/...=-l -dwarf=false')
INHERITED          := $(filter-out $(ALWAYS) $(NO_INLINING_FLAGS),$(shell go env GOFLAGS 2>/dev/null))
export GOFLAGS      = $(strip $(INHERITED) $(ALWAYS) $(NO_INLINING_FLAGS))
install dist dist-check bench microbench: export NO_INLINING :=
# The directory in which `make test-times` logs test and compile times.
TIMES ?=
export CGO_ENABLED := 0
# Less frequent garbage collection saves an eighth to a third of the compilers' CPU time, and uses up to 700 MB per compiler.
GOGC ?= 400
export GOGC
# Property tests try the same cases in every run. `make soak` uses 0, which selects a random seed.
export RAPID_SEED ?= 1
soak: export RAPID_SEED := 0

# The packages with tests that need no sandbox. Packages without tests are compiled as dependencies, or by `make lint`.
TESTED      = go list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./... | grep -vE '/e2e(/containers)?$$'
# The TESTED packages that start goroutines. Packages whose tests import client-go (slow to recompile with -race),
# and packages that only use mutexes, run with the race detector in `make soak`.
RACING      = go list -f '{{range .GoFiles}}{{$$.Dir}}/{{.}} {{end}}' \
	$$(go list -test -f '{{.ImportPath}} {{.Deps}}' $$($(TESTED)) | grep '^[^ ]*\.test ' | grep -v k8s.io/client-go | cut -d' ' -f1 | sed 's/\.test$$//') | \
	xargs grep -lE '^\s*go [a-z]|\.Go\(|errgroup"' | xargs -n 1 dirname | sort -u
# The end-to-end tests that need third-party DNS servers.
NAMED       := ^(TestDNSPropagationLatency|TestDNSRecordsSurviveAPIServerOutages|TestConcurrentDNSSyncsConverge|TestDNSRecordsPublishedToBIND|TestDNSSyncReloadsTSIGKey|TestChainedCoreDNSResolvesAllClusters)$$
# Tests that run external programs bypass the test cache. With REUSE=1, cached results are used if those programs are unchanged too.
FRESH        = $(if $(REUSE),-ldflags "-X quorate.dev/quorate.Inputs=$$($(CURDIR)/.ci/inputs $(1) || date +%s%N)",-count 1)
SERVERS     := named knotd pdns_server nsd unbound
EXPORT_TOOLS = tools="$$($(SANDBOX) build --print-path)"; \
	export QUORATE_SANDBOX=$(SANDBOX) QUORATE_KUBECTL="$$tools/kubectl" QUORATE_KUSTOMIZE="$$tools/kustomize"
# Shell setup for end-to-end tests: exports the paths of their programs, and sets `without` to skip NAMED if DNS servers are missing.
E2E_SETUP = $(EXPORT_TOOLS); \
	QUORATE_TERRAFORM="$$(.ci/terraform)"; export QUORATE_TERRAFORM QUORATE_E2E=1; \
	without=(); \
	if .ci/packages names runc && $(SANDBOX) build --containers; then \
		export QUORATE_NAMESERVERS=1 QUORATE_COREDNS="$$($(SANDBOX) build --containers --print-path)/coredns"; \
	else \
		echo "skipped: end-to-end DNS server tests: missing dependencies (see above)" | tee -a $(RESULTS); [ -z "$${CI:-}" ]; \
		without=(-skip '$(NAMED)'); \
	fi; \
	if ! .ci/packages prometheus; then \
		echo "skipped: end-to-end monitoring tests: missing dependencies (see above)" | tee -a $(RESULTS); [ -z "$${CI:-}" ]; \
		without=(-skip "$${without[1]:+$${without[1]}|}^TestMonitorFiresAlerts|^TestAlertRules"); \
	fi
BUILD_CERT_MANAGER := go -C cmd/internal/e2e/certmanager build -o /dev/null .
# The sandbox that the integration tests share. It is stopped on exit, even after a failure.
SHARED      := make-test
# Exits a stage that cannot run on this machine, and records it as skipped. In CI, the stage fails instead.
SKIP         = { echo "skipped: $(1)" | tee -a $(RESULTS); [ -z "$${CI:-}" ]; exit; }

.PHONY: help
help: ## list the targets
	@echo 'usage: make TARGET [VARIABLE=value]'
	@awk -F ':.*## ' '/^##@ /{printf "\n%s\n", substr($$0, 5)} /^[a-z-]+:.*## /{printf "  %-18s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

NEEDS := needs-cc needs-runc needs-containers needs-names needs-terminal needs-browser needs-chroot
.PHONY: $(NEEDS)
$(NEEDS): needs-%:
	@.ci/packages $*

##@ Build and try

.PHONY: build build-quorate build-sandbox
build: build-quorate build-sandbox ## build bin/quorate and bin/sandbox

build-quorate:
	go build -ldflags '$(LDFLAGS)' -o bin/quorate ./cmd/quorate

build-sandbox:
	cd cmd/sandbox && go build -ldflags '-s -w' -o $(SANDBOX) .

.PHONY: sandbox-binaries
sandbox-binaries: build-sandbox ## build and cache the sandbox's Kubernetes binaries (about 10 minutes on two cores the first time)
	$(SANDBOX) build

.PHONY: demo demo-down
demo: build-quorate ## simulate a rollout, then run it on three local Kubernetes control planes (built on first use)
	bash docs/examples/bank/demo.sh up

demo-down: build-sandbox ## stop the demo and delete its files
	bash docs/examples/bank/demo.sh down

.PHONY: demo-real demo-real-down container-binaries
demo-real: needs-containers build container-binaries ## run the demo with real containers: etcd in three regions under continuous client writes (Linux, root)
	bash docs/examples/etcd/demo.sh up

demo-real-down: build-sandbox ## stop the demo-real sandbox and delete its files
	bash docs/examples/etcd/demo.sh down

container-binaries: needs-runc build-sandbox ## build and cache the binaries for the sandbox's containers runtime (about 3 more minutes the first time)
	$(SANDBOX) build --containers

##@ Install and release

# Under sudo, install the existing binary: root has a separate build cache, and git rejects a repository owned by another user.
BUILT := $(if $(and $(SUDO_USER),$(wildcard bin/quorate)),,build-quorate)
SHARE  = $(DESTDIR)$(PREFIX)/share
BASH   = $(SHARE)/bash-completion/completions/quorate
ZSH    = $(SHARE)/zsh/site-functions/_quorate
FISH   = $(SHARE)/fish/vendor_completions.d/quorate.fish

.PHONY: install install-texts uninstall
install: $(BUILT) install-texts ## install quorate, shell completions and man pages: PREFIX=/usr/local, DESTDIR for packaging
	install -d '$(DESTDIR)$(PREFIX)/bin'
	install -m 755 bin/quorate '$(DESTDIR)$(PREFIX)/bin/quorate'

install-texts:
	@install -d '$(SHARE)/man/man1' || \
		{ echo 'Cannot create the installation directory. Use a writable prefix, such as `make install PREFIX=$$HOME/.local`, or run `sudo make install`.' >&2; exit 1; }
	@bin/quorate man '$(SHARE)/man/man1'
	@complete() { install -d "$$(dirname "$$2")"; bin/quorate completion "$$1" > "$$2"; }; \
	complete bash '$(BASH)'; complete zsh '$(ZSH)'; complete fish '$(FISH)'

uninstall: ## remove the files installed by `make install`; pass the same PREFIX and DESTDIR
	rm -f '$(DESTDIR)$(PREFIX)/bin/quorate' '$(SHARE)/man/man1/quorate.1' '$(SHARE)'/man/man1/quorate-*.1 '$(BASH)' '$(ZSH)' '$(FISH)'

.PHONY: dist dist-check
dist: ## build archives, .deb, .rpm, the container image, SBOMs and checksums in dist/: PLATFORMS='linux/amd64 …' (15 minutes for all, uncached)
	@VERSION='$(VERSION)' LDFLAGS='$(LDFLAGS)' .ci/dist $(PLATFORMS)

dist-check: ## verify that the release build is reproducible, using two clones: PLATFORMS=linux/amd64
	@.ci/dist-check $(if $(filter command% environment%,$(origin PLATFORMS)),$(PLATFORMS),linux/amd64)

##@ Test

.PHONY: test test-unit
test: ## run the tests that need only Go, including full rollouts in the simulator
	@echo 'Skipping tests that need clusters, containers or DNS servers; `make test-all` includes them.'
	@.ci/stages test-unit

# Most tests have small heaps, so a higher GOGC saves a tenth of their CPU time. GOMEMLIMIT applies to each process.
test-unit test-wide: export GOGC := 1600
test-unit test-wide: export GOMEMLIMIT := 1GiB

# Some tests mostly wait for real timers, so oversubscribe a machine with one or two cores. There, GOMAXPROCS=1 reduces the CPU time of
# the compiler and the linker, and -cpu 2 overrides it for the tests.
FEW_CORES  = $(filter 1 2,$(shell getconf _NPROCESSORS_ONLN))
UNIT_FLAGS = $(if $(FEW_CORES),-p 3 -cpu 2) -parallel 8 -timeout 20m
ONE_THREAD = $(if $(FEW_CORES),GOMAXPROCS=1)

# The sandbox is a separate module. Its tests run in the background, and their output is printed last. The main module's quick packages
# go first, so that the slow ones do not compete with the sandbox's tests. --version builds gotestsum once, before both runs need it.
test-unit:
	@mkdir -p $(BIN); status=0; $(GOTESTSUM) --version > /dev/null; \
	packages="./dns/... ./internal/... ./kustomize/... $$($(TESTED))"; \
	(cd cmd/sandbox; packages="$$($(TESTED))"; \
		$(ONE_THREAD) $(GOTESTSUM) --hide-summary skipped --post-run-command '$(COUNT_AS) unit/sandbox' -- \
			$(UNIT_FLAGS) $(if $(FEW_CORES),-p 1) $$packages) > $(BIN)/sandbox-tests.out 2>&1 & sandbox=$$!; \
	$(ONE_THREAD) $(GOTESTSUM) --hide-summary skipped --post-run-command '$(COUNT_AS) unit' -- $(UNIT_FLAGS) $$packages || status=1; \
	wait $$sandbox || status=1; cat $(BIN)/sandbox-tests.out; exit $$status

.PHONY: test-wide
test-wide: ## rerun the tests that `make test` only samples, with more seeds, crash points and variants
	@mkdir -p $(BIN); selection="$$(.ci/sampled $(UNIT_FLAGS))"; \
	QUORATE_SAMPLE=wide $(GOTESTSUM) --hide-summary skipped --post-run-command '$(COUNT_AS) wide' -- -timeout 20m $$selection

# The stages that `make test` skips, cheapest first.
MORE := test-lock test-wide test-bugs test-race test-integration test-names test-browser test-containers test-sandbox

.PHONY: test-all
test-all: ## run all tests, including the race detector, real control planes, DNS servers and containers (needs cc; over 30 minutes on two cores once built)
	@.ci/stages test-unit $(MORE)

.PHONY: test-more
test-more: ## run only the tests that `make test` skips
	@.ci/stages --more $(MORE)

# Simulator tests with concurrency: Lease renewals, watches and competing runs. `make soak` runs all simulator tests with -race.
BESIDE     := Lease|Renew|Watch|Evictions|Pause|Stop|Abort|Fenced|Runner|SecondRun|Interrupted|Goroutines
# The race detector recompiles every package.
.PHONY: test-race
test-race: needs-cc ## run the unit tests of quorate's concurrent packages with the race detector (needs cc)
	@mkdir -p $(BIN); packages="$$($(RACING) | grep -v '/planner/fleet$$')"; status=0; \
	$(RACE) --hide-summary skipped --post-run-command '$(COUNT_AS) race' -- -race -timeout 15m $$packages || status=1; \
	$(RACE) --post-run-command '$(COUNT_AS) race/fleet' -- -race -timeout 15m -run '$(BESIDE)' ./planner/fleet || status=1; \
	exit $$status

# A skipped test fails this stage, because it indicates a missing dependency. The first tests mostly wait, so the programs for the
# end-to-end tests are compiled meanwhile. A failed background build is repeated in the foreground, which reports the error.
.PHONY: test-integration
test-integration: build sandbox-binaries ## run the integration tests against real control planes on loopback
	@mkdir -p $(BIN); $(EXPORT_TOOLS); \
	set -m; { nice -n 19 $(BUILD_CERT_MANAGER) && .ci/packages runc --check && nice -n 19 $(SANDBOX) build --containers; } \
		< /dev/null > /dev/null 2>&1 & builds=$$!; set +m; \
	trap '[ -z "$$builds" ] || kill -- -$$builds 2> /dev/null || true; $(SANDBOX) down --name $(SHARED)' EXIT; status=0; \
	$(SANDBOX) up --name $(SHARED) --cluster one=test-region; \
	QUORATE_TEST_KUBECONFIG="$$($(SANDBOX) kubeconfig --name $(SHARED))" \
		$(GOTESTSUM) --post-run-command '$(COUNT_AS) integration all' -- -p 1 $(call FRESH,quorate sandbox) -timeout 10m ./kustomize/build/... ./regions/kube/... || status=1; \
	$(SANDBOX) down --name $(SHARED); \
	echo 'Waiting for the builds of cert-manager and the containers runtime, which take minutes the first time.'; \
	wait $$builds || $(BUILD_CERT_MANAGER); builds=; $(E2E_SETUP); \
	$(GOTESTSUM) --post-run-command '$(COUNT_AS) integration/stories all' -- -p 1 -parallel 6 $(call FRESH,quorate sandbox containers-runtime $(SERVERS) prometheus) -timeout 40m "$${without[@]}" ./cmd/internal/e2e/... || status=1; \
	exit $$status

# Runs third-party DNS servers on loopback.
.PHONY: test-names
test-names: ## run the DNS tests against BIND, Knot, PowerDNS, NSD and Unbound, and print a compatibility matrix
	@mkdir -p $(BIN); .ci/packages names runc || $(call SKIP,DNS server tests: missing dependencies); \
	make --no-print-directory build-sandbox; \
	$(SANDBOX) build --containers || $(call SKIP,DNS server tests: failed to build CoreDNS); \
	export QUORATE_COREDNS="$$($(SANDBOX) build --containers --print-path)/coredns" QUORATE_NAMESERVERS=1 QUORATE_MATRIX=$(BIN)/matrix.txt; \
	$(GOTESTSUM) --post-run-command '$(COUNT_AS) names all' -- $(call FRESH,"$$QUORATE_COREDNS" $(SERVERS)) -p 2 -parallel 4 -timeout 10m ./dns/...; \
	[ ! -e $(BIN)/matrix.txt ] || cat $(BIN)/matrix.txt

.PHONY: test-browser
test-browser: ## check HTML reports for layout and accessibility at phone and desktop widths (needs Chromium, npm)
	@mkdir -p $(BIN); .ci/packages browser || $(call SKIP,browser tests: missing dependencies); \
	QUORATE_BROWSER="$$(command -v chromium)"; QUORATE_AXE="$$(.ci/axe)"; export QUORATE_BROWSER QUORATE_AXE; \
	$(GOTESTSUM) --post-run-command '$(COUNT_AS) browser all' -- -count 1 -timeout 10m -run '^TestHTMLReportInBrowser$$' ./cmd/internal/report

# The container tests often wait. Meanwhile, the snapshot tests run, and NATS is built for the last container tests.
.PHONY: test-containers
test-containers: ## run the tests that need real nodes and containers, in isolated namespaces (Linux, root)
	@mkdir -p $(BIN); .ci/packages containers || $(call SKIP,container tests: missing dependencies); \
	make --no-print-directory build; \
	reason="$$($(SANDBOX) preflight --runtime containers 2>&1)" || $(call SKIP,container tests: $$(tr '\n' ' ' <<< "$$reason")); \
	$(SANDBOX) build --containers; \
	tools="$$($(SANDBOX) build --containers --print-path)"; \
	export QUORATE_SANDBOX=$(SANDBOX) QUORATE_COREDNS="$$tools/coredns" QUORATE_KUBECTL="$$tools/kubectl" QUORATE_CONTAINERS=1; \
	{ QUORATE_CONTAINER_TOOLS="$$tools" $(GOTESTSUM) --post-run-command '$(COUNT_AS) containers/snapshots all' -- $(VARIANTS) -run '^TestEtcd' ./cmd/internal/helperpod \
		&& nice -n 19 $(SANDBOX) build --nats; } > $(BIN)/snapshot-tests.out 2>&1 & snapshots=$$!; status=0; \
	$(GOTESTSUM) --post-run-command '$(COUNT_AS) containers all' -- $(call FRESH,quorate sandbox containers-runtime busybox) -timeout 45m $(VARIANTS) ./cmd/internal/e2e/containers || status=1; \
	wait $$snapshots || status=1; cat $(BIN)/snapshot-tests.out; exit $$status

# Every end-to-end test uses the sandbox, so CI omits these tests. Run them after you change cmd/sandbox.
.PHONY: test-sandbox
test-sandbox: ## test the sandbox's own lifecycle, crash recovery and cleanup (Linux, root)
	@mkdir -p $(BIN); .ci/packages containers || $(call SKIP,sandbox tests: missing dependencies); \
	cd cmd/sandbox; QUORATE_SANDBOX_IT=1 QUORATE_CONTAINERS=1 \
		$(GOTESTSUM) --post-run-command '$(COUNT_AS) sandbox all' -- -count 1 -timeout 40m -run '^Test(Sandbox|Containers)Lifecycle' .

.PHONY: test-lock
test-lock: ## model-check the deployment lock, planner/rollout/lock.pml, with spin (needs cc)
	@mkdir -p $(BIN); .ci/packages spin || $(call SKIP,lock model check: missing dependencies); \
	.ci/lock-model

.PHONY: test-times
test-times: ## profile test and compile times of an uncached .ci/run (Linux, over an hour); RECORD=1 updates cmd/devtools/times/costs.yaml
	go build -o $(BIN)/times ./cmd/devtools/times
	rm -rf $(BIN)/noted; mkdir -p $(BIN)/noted
	$(BIN)/times watch $(BIN)/noted/processor & watch=$$!; trap 'kill $$watch' EXIT; status=0; \
	TIMES=$(BIN)/noted QUORATE_COMPILED=$(BIN)/noted/compiled GOFLAGS="$$GOFLAGS -toolexec=$(BIN)/times" \
		$(MAKE) --no-print-directory bench-build WHAT=ci || status=$$?; \
	[ $$status != 0 ] || export COSTS=$(if $(filter 1,$(RECORD)),cmd/devtools/times/costs.yaml); \
	$(BIN)/times list $(BIN)/noted; exit $$status

BUGS ?= 1
.PHONY: test-bugs
test-bugs: ## inject BUGS=1 bugs from cmd/devtools/seeded/bugs.yaml into the lock, safety checks and state code, and verify that tests catch them
	QUORATE_BUGS=$(BUGS) $(GOTESTSUM) --post-run-command '$(COUNT_AS) bugs all' -- -count 1 -timeout 3h -run TestSeededBugsAreCaught ./cmd/devtools/seeded

.PHONY: soak
soak: needs-cc soak-versions ## run soak-versions, then the randomised tests with many more seeds: SEEDS=5000 CHECKS=5000 (needs cc; takes hours)
	.ci/packages spin && .ci/lock-model --all
	$(MAKE) --no-print-directory dist-check
	rm -f $(BIN)/figures.txt
	QUORATE_FIGURES=$(BIN)/figures.txt QUORATE_SEEDS=$(SEEDS) RAPID_CHECKS=$(CHECKS) $(RACE) -- -race -count 1 -timeout 6h ./regions/... ./dns/... ./kustomize/... ./planner/... ./internal/...
	QUORATE_SAMPLE=wide $(RACE) -- -race -timeout 1h ./cmd/...
	cd cmd/sandbox; $(RACE) -- -race -timeout 15m ./...
	$(MAKE) --no-print-directory soak-stories soak-containers test-sandbox
	$(MAKE) --no-print-directory test-bugs BUGS=1000
	cat $(BIN)/figures.txt

# One version per Kubernetes minor release for which the sandbox has module files.
KUBERNETES ?= $(patsubst cmd/sandbox/components/kubernetes-%.mod,%,$(wildcard cmd/sandbox/components/kubernetes-*.mod))
# Covers the full lifecycle, zone placement without API server support, and never-ready pods, which some controller versions do not replace.
STORY      := ^(TestLifecycle|TestStatefulSetPerZone|TestBrokenImageStopsAfterOneReplica|TestRevertingImageRestartsOnlyUpdatedReplica|TestInstallRecoversFromBrokenImage)$$

.PHONY: soak-stories
soak-stories: build sandbox-binaries ## run every variant of the end-to-end scenarios (`make test-integration` runs a sample): STORIES=TestAdopt
	@mkdir -p $(BIN); $(E2E_SETUP); \
	$(GOTESTSUM) -- -tags soak -parallel 6 -count 1 -timeout 90m "$${without[@]}" -run '$(or $(STORIES),.)' ./cmd/internal/e2e

.PHONY: soak-containers
soak-containers: ## run every variant of the container scenarios (`make test-containers` runs a sample): STORIES=TestDrill
	@mkdir -p $(BIN); .ci/packages zookeeper || $(call SKIP,container soak tests: missing dependencies); \
	make --no-print-directory test-containers VARIANTS='-tags soak -count 1 -timeout 4h -run $(or $(STORIES),.)'

.PHONY: soak-versions
soak-versions: build ## run full rollouts on older Kubernetes versions: KUBERNETES='v1.29 v1.35' (each is built on first use)
	@mkdir -p $(BIN); status=0; for version in $(KUBERNETES); do \
		echo "== Kubernetes $$version"; \
		$(SANDBOX) build --kubernetes "$$version"; \
		QUORATE_SANDBOX=$(SANDBOX) QUORATE_KUBERNETES="$$version" \
			$(GOTESTSUM) -- -tags soak -parallel 6 -count 1 -timeout 60m -run '$(STORY)' ./cmd/internal/e2e || status=1; \
	done; exit $$status

.PHONY: fuzz
fuzz: ## run each fuzz target in turn: FUZZTIME=20s
	@grep -rnoE --include='*_test.go' '^func Fuzz[A-Za-z0-9_]+' . | sort | while IFS=: read -r file _ func; do \
		echo "== $${func#func } in $$(dirname "$$file")"; \
		(cd "$$(dirname "$$file")" && go test -run '^$$' -fuzz "^$${func#func }\$$" -fuzztime $(FUZZTIME) .) || exit 1; \
	done

.PHONY: bench
bench: needs-names needs-runc build sandbox-binaries container-binaries ## benchmark quorate against its performance targets and comparable tools (up to 20 minutes once built); ONLY=apply,status selects some; RECORD=1 updates docs/benchmarks.md
	go build -o $(BIN)/bench ./cmd/devtools/bench
	$(BIN)/bench -quorate $(BIN)/quorate -sandbox $(SANDBOX) -version $(VERSION) -only '$(ONLY)' $(if $(filter 1,$(RECORD)),-record docs/benchmarks.md)

# Benchmark with the default garbage collector setting, as in production.
bench microbench: export GOGC := 100

.PHONY: bench-build
bench-build: ## time `make demo`, `make test` and .ci/run with cold and warm caches, and update docs/build-times.md: WHAT='demo test ci', FETCH=1 (takes hours)
	go build -o $(BIN)/bench ./cmd/devtools/bench
	$(BIN)/bench -waits '$(WHAT)' -version $(VERSION) $(if $(filter 1,$(FETCH)),-modules) -record docs/build-times.md

.PHONY: microbench
microbench: ## run the Go benchmarks and save the results to bin/microbench.txt for benchstat: BENCH=. COUNT=10
	@mkdir -p $(BIN)
	go test -run '^$$' -bench '$(BENCH)' -benchmem -count $(COUNT) ./... | tee $(BIN)/microbench.txt

##@ Maintain

# These linters analyse all dependencies, which takes minutes for the cert-manager and Flux modules although each has one short file.
DEEP := staticcheck,govet,unparam,contextcheck,unused,modernize,exhaustive,nolintlint

.PHONY: lint
lint: ## run golangci-lint, built from source at the version in .tools/lint/go.mod (minutes the first time)
	@for module in $(MODULES); do \
		echo "== golangci-lint in $$module"; less=(); [[ $$module != cmd/internal/e2e/* ]] || less=(--disable '$(DEEP)'); \
		(cd $$module && $(LINT) run --config $(CURDIR)/.golangci.yml "$${less[@]}" ./...) || exit 1; \
	done

.PHONY: format
format: ## format the Go files
	@for module in $(MODULES); do (cd $$module && $(LINT) fmt --config $(CURDIR)/.golangci.yml ./...); done

.PHONY: generate generate-check
generate: ## regenerate all generated files, including the reference in docs/
	@for module in $(MODULES); do (cd $$module && go generate ./...); done

generate-check: ## fail if a generated file is stale
	@.ci/unchanged $(MAKE) --no-print-directory generate

.PHONY: pictures
pictures: needs-terminal needs-browser build sandbox-binaries ## regenerate the terminal captures and screenshots in docs/ from real runs (needs tmux, Chromium)
	go build -o $(BIN)/pictures ./cmd/devtools/pictures
	bash docs/terminal/capture.sh

.PHONY: clean
clean: ## remove bin/ and dist/ (the sandbox's binaries stay in the cache)
	rm -rf $(BIN) dist
