# Run `make` to list the targets. All targets need Go, git, make and bash. Targets with further dependencies install them through
# `needs-…` if permitted, or list them before any slow step starts. The first run of a target downloads Go modules.
# This file must work in make 3.81, the version in macOS, which ignores .SHELLFLAGS. Longer recipes are scripts in .ci.

SHELL := bash -euo pipefail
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
WHAT      ?= demo postgres test ci

BIN       := $(CURDIR)/bin
SANDBOX   := $(BIN)/sandbox
MODULES   := . cmd/sandbox cmd/internal/e2e/certmanager cmd/internal/e2e/flux
LDFLAGS   := -s -w -X quorate.dev/quorate/cmd/internal/cli.Version=$(VERSION)
LINT      := $(CURDIR)/.ci/golangci-lint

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
install image dist dist-check bench microbench: export NO_INLINING :=
export CGO_ENABLED := 0
# Less frequent garbage collection saves an eighth to a third of the compilers' CPU time, and uses up to 700 MB per compiler.
GOGC ?= 400
export GOGC
# Property tests try the same cases in every run. `make soak` uses 0, which selects a random seed.
export RAPID_SEED ?= 1

.PHONY: help
help: ## list the targets
	@echo 'usage: make TARGET [VARIABLE=value]'
	@awk -F ':.*## ' '/^##@ /{printf "\n%s\n", substr($$0, 5)} /^[a-z0-9-]+:.*## /{printf "  %-18s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

NEEDS := needs-cc needs-runc needs-containers needs-zookeeper needs-postgres needs-names needs-terminal needs-browser needs-chroot
.PHONY: $(NEEDS)
$(NEEDS): needs-%:
	@.ci/packages $*

##@ Build and try

.PHONY: build build-quorate build-sandbox
build: build-quorate build-sandbox ## build bin/quorate and bin/sandbox

build-quorate:
	go build -ldflags '$(LDFLAGS)' -o bin/quorate ./cmd/quorate

build-sandbox:
	cd cmd/sandbox && go build -ldflags '-s -w' -o '$(SANDBOX)' .

.PHONY: sandbox-binaries
sandbox-binaries: build-sandbox ## build and cache the sandbox's Kubernetes binaries (about 10 minutes on two cores the first time)
	bin/sandbox build --kubernetes='$(QUORATE_KUBERNETES)'

.PHONY: demo demo-down
demo: ## simulate a rollout, then run it on three local Kubernetes control planes; CONTROL_PLANE_DIR=DIR uses your binaries
	bash docs/examples/bank/demo.sh up

demo-down: build-sandbox ## stop the demo and delete its files
	bash docs/examples/bank/demo.sh down

.PHONY: demo-real demo-real-down container-binaries
demo-real: needs-containers build container-binaries ## run the demo with real containers: etcd in three regions under continuous client writes (Linux, root)
	bash docs/examples/etcd/demo.sh up

demo-real-down: build-sandbox ## stop the demo-real sandbox and delete its files
	bash docs/examples/etcd/demo.sh down

.PHONY: demo-postgres demo-postgres-down
demo-postgres: needs-postgres ## install PostgreSQL in real containers, kill the primary's region, and count lost commits (Debian, root)
	bash docs/examples/postgres/demo.sh up

demo-postgres-down: build-sandbox ## stop the demo-postgres sandbox and delete its files
	bash docs/examples/postgres/demo.sh down

.PHONY: demo-kind demo-kind-down
demo-kind: ## follow the first-deployment guide in three kind clusters (needs kind and Docker; it has not run with either)
	bash docs/examples/kind/demo.sh up

demo-kind-down: ## delete the clusters and files of demo-kind
	bash docs/examples/kind/demo.sh down

container-binaries: needs-runc build-sandbox ## build and cache the binaries for the sandbox's containers runtime (about 5 minutes the first time, and 10 more without micromamba)
	bin/sandbox build --containers --kubernetes='$(QUORATE_KUBERNETES)'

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

.PHONY: image image-check
image: ## build the container image for amd64 and arm64, and push it, without Docker: IMAGE=registry.example.com/quorate:TAG
	@VERSION='$(VERSION)' LDFLAGS='$(LDFLAGS)' .ci/image

image-check: ## test `make image` against a registry on loopback
	@.ci/image-check

.PHONY: dist dist-check
dist: ## build archives, .deb, .rpm, the container image, SBOMs and checksums in dist/: PLATFORMS='linux/amd64 …' (15 minutes for all, uncached)
	@VERSION='$(VERSION)' LDFLAGS='$(LDFLAGS)' .ci/dist $(PLATFORMS)

dist-check: ## verify that the release build is reproducible, using two clones: PLATFORMS=linux/amd64
	@.ci/dist-check $(if $(filter command% environment%,$(origin PLATFORMS)),$(PLATFORMS),linux/amd64)

##@ Test

.PHONY: test test-unit test-python
test: export OPTIONAL = --optional
# Only the command line selects tests, so that a variable in the environment cannot shorten a run.
PKG :=
RUN :=
test: export TEST_PKG := $(value PKG)
test: export TEST_RUN := $(value RUN)
test: ## run the tests that need only Go, including full rollouts in the simulator; with Python, also those of the PostgreSQL scripts. PKG=./planner/simulator and RUN=Drain select Go tests
ifeq ($(value PKG)$(value RUN),)
	@echo 'Skipping tests that need clusters, containers or DNS servers; `make test-all` includes them.'
	@.ci/stages test-python test-unit
else
	@.ci/test-selected
endif

# Most tests have small heaps, so a higher GOGC saves a tenth of their CPU time. GOMEMLIMIT applies to each process.
test-unit test-wide test-safety: export GOGC := 1600
test-unit test-wide test-safety: export GOMEMLIMIT := 1GiB

test-unit:
	@.ci/test-unit

test-python: ## run the unit tests of the PostgreSQL profile's scripts (needs Python 3.11)
	@.ci/test-python $(OPTIONAL)

.PHONY: test-wide test-safety
test-safety: ## try every safety check on every operation, and follow its advice; part of `make test-wide`
	@. .ci/lib.sh; QUORATE_SAMPLE=wide go_test 'safety all' -timeout 20m -run '^Test(EveryCheck|AdviceAfter)' ./planner/simulator

test-wide: ## rerun the tests that `make test` only samples, with more seeds, crash points and variants
	@.ci/test-wide

# The stages that `make test` skips, cheapest first.
MORE := test-lock test-wide test-bugs test-race test-integration test-names test-browser test-containers test-sandbox

.PHONY: test-all
test-all: ## run all tests, including the race detector, real control planes, DNS servers and containers (needs cc; over 30 minutes on two cores once built)
	@.ci/stages test-python test-unit $(MORE)

.PHONY: test-more
test-more: ## run only the tests that `make test` skips
	@.ci/stages --more $(MORE)

.PHONY: test-race test-integration test-names test-browser test-containers test-sandbox test-cgroup-v2 test-lock test-bugs
test-race: needs-cc ## run the unit tests of quorate's concurrent packages with the race detector (needs cc)
	@.ci/test-race

test-integration: build sandbox-binaries ## run the integration tests against real control planes on loopback
	@.ci/test-integration

.PHONY: test-adapter test-snapshots test-zones
test-adapter: sandbox-binaries
	@.ci/test-adapter

test-snapshots: container-binaries
	@.ci/test-snapshots

# locality.zone: podLabel needs Kubernetes 1.35, which conda-forge does not have.
test-zones: export QUORATE_KUBERNETES = newest
test-zones: sandbox-binaries
	@NO_SERVERS=1 .ci/test-stories zones -timeout 20m -run '^TestLifecycle$$'

gate/%:
	@.ci/gate-stage '$*'

test-names: ## run the DNS tests against BIND, Knot, PowerDNS, NSD and Unbound, and print a compatibility matrix
	@.ci/test-names

test-browser: ## check HTML reports for layout and accessibility at phone and desktop widths (needs Chromium, npm)
	@. .ci/lib.sh; .ci/packages browser || skip_stage 'browser tests: missing dependencies'; \
	QUORATE_BROWSER="$$(command -v chromium)"; QUORATE_AXE="$$(.ci/axe)"; export QUORATE_BROWSER QUORATE_AXE; \
	go_test 'browser all' -count 1 -timeout 10m -run '^TestHTMLReportInBrowser$$' ./cmd/internal/report

test-containers: ## run the tests that need real nodes and containers, in isolated namespaces (Linux, root)
	@.ci/test-containers containers -timeout 45m

# Every end-to-end test uses the sandbox, so `.ci/run --full` omits these tests. A change to cmd/sandbox selects them in .ci/run.
test-sandbox: ## test the sandbox's own lifecycle, crash recovery and cleanup (Linux, root)
	@. .ci/lib.sh; .ci/packages containers || skip_stage 'sandbox tests: missing dependencies'; \
	make --no-print-directory container-binaries QUORATE_KUBERNETES=newest; cd cmd/sandbox; \
	QUORATE_SANDBOX_IT=1 QUORATE_CONTAINERS=1 go_test 'sandbox all' -count 1 -timeout $(SOAK_TIMEOUT) -run '^Test(Sandbox|Containers)Lifecycle' .

test-cgroup-v2: needs-runc build-sandbox ## run the containers sandbox in a QEMU virtual machine that has only cgroup v2 (Debian, root)
	@.ci/cgroup-v2

test-lock: ## model-check the deployment lock and PostgreSQL's failover, planner/rollout/*.pml, with spin (needs cc)
	@. .ci/lib.sh; .ci/packages spin || skip_stage 'lock model check: missing dependencies'; .ci/lock-model $(LOCK_MODEL)

BUGS ?= 1
test-bugs: ## inject BUGS=1 bugs from cmd/devtools/seeded/bugs.yaml into the lock, safety checks and state code, and verify that tests catch them
	@. .ci/lib.sh; QUORATE_BUGS=$(BUGS) go_test 'bugs all' -count 1 -timeout 3h -run TestSeededBugsAreCaught ./cmd/devtools/seeded

SOAK_TIMEOUT ?= 30m
RUN_SHARDS    = .ci/stages $(addprefix soak/,$(or $(SHARDS),$(shell .ci/soak --list $(1))))

.PHONY: soak soak-stories soak-containers soak-versions
soak: ## run the shards in .ci/stages.txt, at most 30 minutes each (a few: 60 or 100): SHARDS='recovery histories' (default: all, takes hours), SEEDS=5000, CHECKS=5000
	@$(call RUN_SHARDS)

# The soak tests the newest Kubernetes, unless QUORATE_KUBERNETES=prebuilt selects conda-forge's.
soak/%: export QUORATE_KUBERNETES ?= newest
soak-stories soak-containers: export QUORATE_KUBERNETES ?= newest
soak/race-%: SOAK_TIMEOUT = 60m
soak/nats soak/manual-changes soak/manual-routine: SOAK_TIMEOUT = 60m
soak/journey soak/postgres-jobs: SOAK_TIMEOUT = 100m
soak/%:
	@SEEDS='$(SEEDS)' CHECKS='$(CHECKS)' SOAK_TIMEOUT='$(SOAK_TIMEOUT)' .ci/soak '$*'

soak-stories: sandbox-binaries ## run every variant of the end-to-end scenarios (`make test-integration` runs a sample): STORIES=TestAdopt
	@$(if $(STORIES),.ci/test-stories soak/stories -tags soak -count 1 -timeout 90m -run '$(STORIES)',$(call RUN_SHARDS,stories))

soak-containers: needs-zookeeper ## run every variant of the container scenarios (`make test-containers` runs a sample): STORIES=TestDrill
	@$(if $(STORIES),.ci/test-containers soak/containers -tags soak -count 1 -timeout 4h -run '$(STORIES)',$(call RUN_SHARDS,containers))

soak-versions: SHARDS = $(KUBERNETES:v%=kubernetes-%)
soak-versions: ## run full rollouts on older Kubernetes versions: KUBERNETES='v1.29 v1.35' (each is built on first use)
	@$(call RUN_SHARDS,kubernetes)

RELEASE_SHARDS ?= journey guides manual-routine manual-changes postgres-readme postgres-guide patroni-sample postgres-import \
	postgres-regrow etcd-recover nats histories release

.PHONY: release-check
release-check: ## run the shards that a release needs, for at most four hours; a re-run on the same commit resumes (Linux, root)
	@SEEDS='$(if $(filter file,$(origin SEEDS)),500,$(SEEDS))' .ci/release-check $(RELEASE_SHARDS)

.PHONY: fuzz
fuzz: ## run each fuzz target in turn: FUZZTIME=20s
	@grep -rnoE --include='*_test.go' '^func Fuzz[A-Za-z0-9_]+' . | sort | while IFS=: read -r file _ func; do \
		echo "== $${func#func } in $$(dirname "$$file")"; \
		(cd "$$(dirname "$$file")" && go test -run '^$$' -fuzz "^$${func#func }\$$" -fuzztime $(FUZZTIME) .) || exit 1; \
	done

.PHONY: bench
bench: needs-names needs-runc build sandbox-binaries container-binaries ## benchmark quorate against its performance targets and comparable tools (up to 20 minutes once built); ONLY=apply,status selects some; RECORD=1 updates docs/benchmarks.md
	go build -o $(BIN)/bench ./cmd/devtools/bench
	$(BIN)/bench -quorate $(BIN)/quorate -sandbox $(SANDBOX) -only '$(ONLY)' $(if $(filter 1,$(RECORD)),-record docs/benchmarks.md)

# Benchmark with the default garbage collector setting, as in production.
bench microbench: export GOGC := 100

.PHONY: bench-write-gap
bench-write-gap: ## measure the write gaps of real etcd and PostgreSQL during restarts and failovers (needs root)
	@rm -f bin/write-gap.md
	@QUORATE_ROUNDS=5 QUORATE_FIGURES=$(CURDIR)/bin/write-gap.md \
		.ci/test-containers soak/write-gap -tags soak -count 1 -timeout 120m -run TestWriteGap
	@cat bin/write-gap.md

.PHONY: bench-throughput
bench-throughput: ## compare pgbench on quorate's PostgreSQL with a plain one, and measure the CPU time of each part (needs root)
	@rm -f bin/throughput.md
	@QUORATE_ROUNDS=5 QUORATE_FIGURES=$(CURDIR)/bin/throughput.md \
		.ci/test-containers soak/throughput -tags soak -count 1 -timeout 60m -run TestThroughput
	@cat bin/throughput.md

.PHONY: bench-build
bench-build: ## time the demos, `make test` and .ci/run with cold and warm caches, and update docs/benchmarks.md: WHAT='demo postgres test ci', FETCH=1 (takes hours)
	go build -o $(BIN)/bench ./cmd/devtools/bench
	$(BIN)/bench -waits '$(WHAT)' $(if $(filter 1,$(FETCH)),-modules) -record docs/benchmarks.md

.PHONY: microbench
microbench: ## run the Go benchmarks and save the results to bin/microbench.txt for benchstat: BENCH=. COUNT=10
	@mkdir -p $(BIN)
	go test -run '^$$' -bench '$(BENCH)' -benchmem -count $(COUNT) ./... | tee $(BIN)/microbench.txt

##@ Maintain

# These linters analyse all dependencies, which takes minutes for the cert-manager and Flux modules although each has one short file.
DEEP := staticcheck,govet,unparam,contextcheck,unused,modernize,exhaustive,nolintlint

.PHONY: lint
lint: ## run ruff, mypy and golangci-lint, which come from conda-forge if micromamba is installed, and look for dead code
	@.ci/lint-python
	@echo '== deadcode'; dead=$$(GOMEMLIMIT=4GiB go run -modfile=.tools/lint/go.mod golang.org/x/tools/cmd/deadcode -test -tags soak ./...); \
	[[ -z $$dead ]] || { echo "$$dead"; echo 'Neither quorate nor a test calls these functions. Delete them.'; exit 1; }
	@for module in $(MODULES); do \
		echo "== golangci-lint in $$module"; less=; [[ $$module != cmd/internal/e2e/* ]] || less=--disable=$(DEEP); \
		(cd $$module && $(LINT) run --config $(CURDIR)/.golangci.yml $$less ./...) || exit 1; \
	done

.PHONY: format
format: ## format the Go files
	@for module in $(MODULES); do (cd $$module && $(LINT) fmt --config $(CURDIR)/.golangci.yml ./...); done

.PHONY: generate generate-check
generate: ## regenerate all generated files, including the reference in docs/
	@for module in $(MODULES); do (cd $$module && go generate ./...); done

generate-check: ## fail if a generated file is stale
	@.ci/unchanged $(MAKE) --no-print-directory generate

.PHONY: docs
docs: build-quorate ## build the manual as a searchable site in bin/site, and check its links (needs micromamba or MkDocs)
	@.ci/docs

.PHONY: pictures
pictures: needs-terminal needs-browser build sandbox-binaries ## regenerate the terminal captures and screenshots in docs/ from real runs (needs tmux, Chromium, root)
	go build -o $(BIN)/pictures ./cmd/devtools/pictures
	bash docs/terminal/capture.sh
	QUORATE_SAMPLES=1 $(MAKE) --no-print-directory soak/postgres-readme

.PHONY: clean
clean: ## remove bin/ and dist/ (the sandbox's binaries stay in the cache)
	rm -rf bin dist
