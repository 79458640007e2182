# Building Gesta requires git and make. Go is downloaded if it is missing. `make help` lists the targets.

VERSION   ?= $(shell tools/version)
RELEASE   ?= $(shell git describe --tags --always --dirty)
LDFLAGS   := -s -w -X main.version=$(VERSION)
FUZZTIME  ?= 30s
SOAK      ?= 1h
DURATION  ?= 10m
SEED      ?= 0
BENCH     ?=
COUNT     ?= 1
PKG       ?=
ONLY      ?=
PARTS     ?= 1 2 3 4 5 6 7 8
VULNDB    ?= https://vuln.go.dev
PLATFORMS := linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64
RUNS      ?= 20
RACE      ?= $(if $(HAVE_CC),true,false)

PACKAGES_DIR ?= dist/local
BENCH_DRIVER := ./internal/... ./page ./run

# Tests use the same seeds in every run, except in test-long, stress and the soak tests.
TEST_SEED  ?= 1
RAPID_SEED ?= 1

# A job compiles, links or tests one package, and is allowed 1600 MiB. JOB_LIMIT is the number of jobs that fit in
# memory, or empty if there is room for more jobs than cores. Nothing that depends on it affects the compiled packages.
MEMORY_MIB := $(shell tools/memory)
CORES      := $(or $(GOMAXPROCS),$(shell nproc 2>/dev/null || getconf _NPROCESSORS_ONLN 2>/dev/null),1)
JOB_LIMIT  := $(shell n=$$(($(MEMORY_MIB) / 1600)); [ $$n -gt $(CORES) ] || echo $$((n > 1 ? n : 1)))

ifeq ($(JOB_LIMIT),)
TOOL_MEMORY := 1500MiB
TEST_GOGC   := 400
else
TOOL_MEMORY := 1000MiB
TEST_GOGC   := 100
# The go command's temporary files would count as memory on a tmpfs.
ifneq ($(shell grep -s ' /tmp tmpfs ' /proc/mounts),)
export TMPDIR := $(or $(TMPDIR),$(shell [ -w /var/tmp ] && echo /var/tmp),/tmp)
endif
endif

# Tests keep their files in memory if there is room and TMPDIR is not set. The chaos tests use the disk.
MEMORY_DIR = $(shell [ -z '$(JOB_LIMIT)' ] && [ $(MEMORY_MIB) -gt 12000 ] && \
  [ "$$(df -Pk /dev/shm 2>/dev/null | awk 'NR == 2 { print $$4 }')" -gt 12000000 ] 2>/dev/null && \
  ! grep -q ' /dev/shm .*noexec' /proc/mounts && echo /dev/shm)
TEST_ENV   = TMPDIR='$(or $(TMPDIR),$(MEMORY_DIR),/tmp)' GOGC=$(TEST_GOGC)

# testrun replaces an argument such as tier:quick with the packages that test/testrun/tiers.go assigns to that tier.
PACKAGE_TIMEOUT = 30m
CACHED_TEST = $(TEST_ENV) TEST_SEED=$(TEST_SEED) RAPID_SEED=$(RAPID_SEED) go run ./test/testrun -vet=off -timeout $(PACKAGE_TIMEOUT)
TEST = $(CACHED_TEST) -count=1

# The seeds are read before the go command starts to record a test's inputs, so only the default seeds may use its cache.
QUICK_TEST = $(if $(filter-out 1,$(TEST_SEED) $(RAPID_SEED)),$(TEST),$(CACHED_TEST))

# If Go is missing, too old or too new, tools/golang downloads it into bin/tools/go.
ifneq ($(filter-out help clean,$(MAKECMDGOALS)),)
export PATH := $(or $(shell tools/golang),$(error cannot find or download Go))
ifneq ($(findstring $(CURDIR)/bin/tools/go/bin,$(PATH)),)
unexport GOROOT
endif
endif

# Releases and benchmarks are fully optimized. All other targets share one set of packages that compile about twice as
# fast: without the profile or DWARF, and with inlining only where the tests measure allocations or spend their time.
# docs/decisions/0035-build-optimizations.md explains the flags.
PROFILED  := release bench bench-compare bench-growth bench-console
OPTIMIZED := $(PROFILED) pgo test-release deploy release-test
INLINED   := $(patsubst %,github.com/gesta-db/gesta/%/...,api $(addprefix internal/,base event seglog index replica shard \
  view/sqlite view/pages))
# The pattern std does not match a package that only tests import. With "all" and an exception for std, a run of
# ./test/system alone would get other flags for database/sql, and compile the server again.
NOT_INLINED := github.com golang.org google.golang.org/genproto go.opentelemetry.io cel.dev go.uber.org filippo.io gopkg.in \
  go.yaml.in pgregory.net
QUICK_FLAGS := -gcflags=all=-dwarf=false $(NOT_INLINED:%='-gcflags=%/...=-dwarf=false -l') $(INLINED:%=-gcflags=%=-dwarf=false) \
  '-gcflags=github.com/goccy/go-json/...=-dwarf=false -l -N' '-toolexec=env GOGC=400 GOMEMLIMIT=$(TOOL_MEMORY)'
PGO ?= $(if $(filter $(PROFILED),$(MAKECMDGOALS)),auto,off)

# The flags travel in the environment, so that the programs that tests build use the same compiled packages.
ifeq ($(origin GIVEN_GOFLAGS),undefined)
export GIVEN_GOFLAGS := $(shell PATH='$(PATH)'; go env GOFLAGS 2>/dev/null)
endif
COMMA      := ,
GIVEN_TAGS := $(lastword $(filter -tags=%,$(GIVEN_GOFLAGS)))
export CGO_ENABLED := 0
export GOFLAGS := $(if $(filter $(OPTIMIZED),$(MAKECMDGOALS))$(filter-out off,$(PGO)),,$(QUICK_FLAGS)) \
  $(JOB_LIMIT:%=-p=%) $(GIVEN_GOFLAGS) -trimpath -pgo=$(PGO) $(if $(GIVEN_TAGS),$(GIVEN_TAGS)$(COMMA),-tags=)grpcnotrace

# SQLite takes minutes to compile for the race detector, which cannot see its memory, since that is outside Go's heap.
RACE_FLAGS := -race '-gcflags=modernc.org/sqlite/lib=-race=false -dwarf=false -l'

# The race detector needs a C compiler. Without one, the same tests run without it and print a note.
HAVE_CC := $(shell PATH='$(PATH)'; command -v "$$(go env CC | cut -d' ' -f1)" 2>/dev/null)
RACE_TEST = $(if $(HAVE_CC),CGO_ENABLED=1 $(TEST) $(RACE_FLAGS),echo "NOTE: no C compiler found; testing without the race detector" >&2; $(TEST))

STATICCHECK := bin/tools/staticcheck
PROTO_TOOLS := bin/tools/buf bin/tools/protoc-gen-go bin/tools/protoc-gen-go-grpc
BUF         := PATH="$(CURDIR)/bin/tools:$$PATH" bin/tools/buf
BUF_VERSION := 1.76.0

.DEFAULT_GOAL := help
.PHONY: help build demo library test test-all test-long stress test-race test-race-all test-sdk test-simulations test-integration test-chaos format-check lint lint-go lint-bench lint-sdk
.PHONY: console lint-console test-console screenshots bench-console
.PHONY: unit test-packed test-sdk-matrix test-previous test-openapi test-release deploy vulnerabilities soak generate
.PHONY: baseline release release-test test-bench bench bench-compare bench-growth pgo mutate fuzz soak-hostile clean
.PHONY: packages bench-init bench-page test-core test-system test-system-long soak-system
.NOTPARALLEL:

##@ Every day

# SDK_SOURCE is the default of `gesta init --from`. It is passed in the environment, because a path can contain a quote.
SDK_SOURCE ?= $(CURDIR)
build: export STAMPED_SOURCE = $(SDK_SOURCE)
build: ## build bin/gesta quickly (PGO=auto optimizes it for production)
	@tools/build -ldflags '$(LDFLAGS)'" -X \"main.sdkSource=$$STAMPED_SOURCE\"" -o bin/ ./cmd/gesta

# The projects of a packaged binary install those packages, and so compile nothing.
packages: SDK_SOURCE = $(if $(filter /%,$(firstword $(PACKAGES_DIR))),,$(CURDIR)/)$(PACKAGES_DIR)
packages: build ## build wheels and npm packages of bin/gesta and the SDKs in dist/local (PACKAGES_DIR=DIR selects another)
	@tools/sdk local '$(PACKAGES_DIR)' bin/gesta$$(go env GOEXE)

# Some quick tests wait for timers, so more packages run at once than there are cores. If memory is the limit,
# GOMAXPROCS also bounds the parallel tests within each package.
RUN_QUICK = $(if $(JOB_LIMIT),GOMAXPROCS=2) $(QUICK_TEST) -p $(or $(JOB_LIMIT),$$(($(CORES) + 1)))

test test-core: PACKAGE_TIMEOUT = 10m
test: ## run the quick tests, without root or external servers (PKG=./internal/view ONLY=TestName selects some)
	@echo "compiling and testing; each package is listed when it has passed"
	@$(RUN_QUICK) $(if $(value ONLY),-run '$(value ONLY)',-short) $(or $(PKG),tier:quick)

test-core: ## run the quick tests of storage, entities, expressions and SQL typing
	@$(RUN_QUICK) -short tier:core

##@ Trying Gesta

demo: build ## start a node, import a sample history and query it (ARGS=--exit stops it afterwards)
	@bin/gesta demo $(ARGS)

library: bin/.library/venv/installed build ## run the example web application at http://127.0.0.1:8000; needs Python
	@PATH="$(CURDIR)/bin/.library/venv/bin:$(CURDIR)/bin:$$PATH" PYTHONPYCACHEPREFIX="$(CURDIR)/bin/.library/pycache" \
	  examples/library/run bin/.library/state

bin/.library/venv/installed: examples/library/requirements.txt sdk/python/requirements-dev.txt
	python3 -m venv --clear $(@D)
	$(@D)/bin/pip install --quiet --no-compile --disable-pip-version-check -c sdk/python/requirements-dev.txt -r $< -e sdk/python
	@touch $@

##@ Test tiers

# The background targets never wait for a clock. At the lowest priority, they use the CPU time that the other tests leave idle.
BACKGROUND := test-simulations test-system test-openapi lint-bench
FOREGROUND := lint-sdk lint-console test-sdk test-console test-integration test-chaos test-race

test-all: PKG = tier:quick-only
test-all: lint-go test ## run what CI runs: the linters and every functional test; needs root and tools/servers
	@mkdir -p bin
	@nice -n 19 tools/timed $(BACKGROUND) >bin/background.log 2>&1 & \
	  trap 'kill $$! $$(pgrep -P $$!)' INT TERM; \
	  tools/timed $(FOREGROUND); failed=$$?; \
	  wait $$! || failed=1; cat bin/background.log; exit $$failed

LONG := test test-simulations test-system test-system-long test-integration test-packed test-chaos test-race-all \
  test-console test-bench fuzz soak soak-system soak-hostile

# Eight consecutive days cover all life-cycle sequences and all fuzz targets.
PART ?= $(shell echo $$(($$(date +%s) / 86400 % 8 + 1)))

test-long: ## run the long tier: fresh seeds, all chaos tests, fuzzing, today's PART of eight; needs root and tools/servers
	@seed=$$(date +%s); echo "TEST_SEED=$$seed RAPID_SEED=$$seed PART=$(PART)"; \
	  TEST_LONG=1 tools/timed $(LONG) TEST_SEED=$$seed RAPID_SEED=$$seed PARTS=$(PART) RACE_SHORT=-short \
	    PACKAGE_TIMEOUT=60m FUZZTIME=45s SOAK=3m SYSTEM_SOAK=15m DURATION=5m

test-release: deploy release-test ## run the release tier: artifacts, the previous release, all matrices in full; needs root and `tools/servers release`
	@TEST_LONG=1 tools/timed test-previous test-sdk-matrix test-system-long test-race-all PACKAGE_TIMEOUT=60m

stress: ## repeat the Go tests that changed since BASE under contention (or PACKAGES=./pkg ONLY=regexp; RUNS=20 RACE=true)
	@$(if $(HAVE_CC),,echo "NOTE: no C compiler found; testing without the race detector" >&2)
	@go build -o "bin/test/" ./test/stress
	@$(TEST_ENV) TEST_LONG=1 $(if $(filter true,$(RACE)),CGO_ENABLED=1) \
	  bin/test/stress -race=$(RACE) -runs $(RUNS) -base '$(BASE)' -run '$(ONLY)' $(PACKAGES)

##@ Parts of the tiers

# Tests of external servers and processes spend much of their time waiting, so more packages run at once than there are cores.
test-integration: ## test clusters, real databases, Kafka, docs, examples and the data of all releases
	$(TEST) -p 4 tier:integration

test-simulations: PACKAGE_TIMEOUT = 60m
test-simulations: ## run the simulators of Raft groups and clusters
	$(TEST) tier:simulations

test-system: PACKAGE_TIMEOUT = 60m
test-system: ## run all features together against a model: some seeds, and a sample of the life-cycle sequences
	$(TEST) tier:system

# A part uses one core, so several run at once.
test-system-long: ## run all life-cycle sequences of the whole-system test, in eight parts (PARTS='1 2' selects some)
	printf '%s\n' $(PARTS) | xargs -P $(or $(JOB_LIMIT),$(CORES)) -I NUMBER \
	  env $(TEST) ./test/system -run '^TestLifeCycles$$' -part NUMBER/8

# The chaos tests depend on timing, so their packages run one at a time.
test-chaos: TEST_ENV =
test-chaos: ## kill, freeze and partition real nodes, and fill their disks; needs root
	$(TEST) -p 1 tier:chaos

unit: test-simulations test-system test-integration test-chaos

test-race: ## run the quick tests of the concurrent core under the race detector
	$(RACE_TEST) -short -p 3 tier:race

test-race-all: ## run all tests of the concurrent packages under the race detector (RACE_SHORT=-short: only views in full)
	$(RACE_TEST) -p 3 tier:race-views
	$(RACE_TEST) -p 3 $(RACE_SHORT) tier:race-all

test-packed: export TEST_PACKED = 1
test-packed: ## run the tests of shards, retention and views with every sealed segment compressed
	$(TEST) ./internal/shard ./internal/retention/... ./internal/view

test-previous: ## build the previous release, upgrade from it, and compare its behavior; needs the full git history
	$(TEST) ./test/compat -previous-release

test-sdk: build ## run the SDKs' own tests, and the library example's; needs Python, Node, Maven and Chromium
	PATH="$(CURDIR)/bin:$$PATH" tools/sdk test

test-sdk-matrix: build ## run the SDK tests of the previous release, Java's long tests, and the SDKs in other hosts and with other dependencies
	PATH="$(CURDIR)/bin:$$PATH" tools/sdk previous
	TEST_LONG=1 $(TEST) ./test/sdk -run '^TestSDKs$$'
	PATH="$(CURDIR)/bin:$$PATH" tools/sdk node-hosts
	PATH="$(CURDIR)/bin:$$PATH" TEST_LONG=1 tools/sdk java test
	PATH="$(CURDIR)/bin:$$PATH" tools/sdk dependencies
	PATH="$(CURDIR)/bin:$$PATH" tools/sdk python-hosts
	PATH="$(CURDIR)/bin:$$PATH" tools/sdk adapters

test-console: build ## drive the web console in a browser (TEST_LONG=1 adds the slower tests); needs Node and Chromium
	tools/console test

test-openapi: ## check the HTTP API against its OpenAPI description
	go test -C deploy/openapi -vet=all -count=1 -timeout 60m ./...

test-bench: ## test the benchmark driver, which is a separate module; needs Linux
	go test -C bench/peers -vet=off -count=1 -timeout 60m $(BENCH_DRIVER)

##@ Searching for bugs

fuzz: ## run every fuzz target for FUZZTIME (30s), in eight parts (PARTS='1 2' selects some)
	@tools/fuzz $(FUZZTIME) $(PARTS)

soak: ## run the simulators, then the CDC test, with new seeds for SOAK (1h) each; a failure prints how to reproduce it
	go test ./test/sim ./test/sim/whole -run '^TestSoak$$' -soak $(SOAK) -timeout 0 -v
	go test ./test/cdcoracle -run '^TestRandomScripts$$' -soak $(SOAK) -timeout 0 -v

soak-system: ## run the whole-system test with new seeds for SOAK (1h); a failure prints its shortest scenario
	go test -c -vet=off -o bin/test/ ./test/system
	$(TEST_ENV) bin/test/system.test -test.run '^TestSoak$$' -test.v -soak $(or $(SYSTEM_SOAK),$(SOAK))

soak-hostile: ## run chaos tests for DURATION (10m) from SEED; needs root
	go test -count=1 -v -timeout 0 -run TestSoak ./test/chaos -soak $(DURATION) -seed $(SEED)

mutate: ## run mutation tests: check that the simulators and the whole-system test detect injected bugs (ONLY=regexp)
	go test ./test/sim/mutations -run '^TestMutations$$' -mutate -only '$(ONLY)' -timeout 0 -v

##@ Linters and generated files

lint: lint-go lint-bench lint-sdk lint-console ## check formatting, vet, staticcheck, go.mod, generated code, protocol compatibility, the SDKs and the console

format-check:
	@unformatted=$$(gofmt -l *.go $$(ls -d */ | grep -vE '^(bin|sdk)/')); \
	  if [ -n "$$unformatted" ]; then echo "run gofmt -w on:"; echo "$$unformatted"; exit 1; fi

lint-go: format-check $(STATICCHECK) $(PROTO_TOOLS)
	tools/version check
	go mod tidy -diff
	go vet ./...
	GOOS=darwin go vet ./internal/base/vfs
	GOOS=windows go vet ./internal/base/vfs
	GOGC=300 $(STATICCHECK) ./...
	$(BUF) lint
	$(BUF) breaking api --against api/baseline.binpb
	@rm -rf bin/.generated && mkdir -p bin/.generated && $(BUF) generate -o bin/.generated
	@for f in $$(cd bin/.generated && find . -name '*.go') $$(git ls-files "*.pb.go"); do \
	  cmp -s "bin/.generated/$$f" "$$f" || { echo "$$f is out of date; run make generate"; exit 1; }; done

lint-bench: $(STATICCHECK)
	go vet -C bench/peers $(BENCH_DRIVER)
	cd bench/peers && ../../$(STATICCHECK) $(BENCH_DRIVER)

lint-sdk:
	tools/sdk lint

lint-console: build
	tools/console lint

# Not part of any test tier: the vulnerability database changes daily, so the same code could pass and then fail.
vulnerabilities: bin/tools/govulncheck ## run govulncheck (VULNDB=URL selects another database)
	@if why=$$(bin/tools/govulncheck -db '$(VULNDB)' -mode query -format json example.com@v1.0.0 2>&1 >/dev/null); \
	  then bin/tools/govulncheck -db '$(VULNDB)' ./...; \
	  else echo "NOTE: nothing was checked because the vulnerability database is unreachable: $$why" >&2; [ -z "$$CI" ]; fi

generate: $(PROTO_TOOLS) ## generate the Go code and the SDKs' stubs from the .proto files
	$(BUF) generate
	PATH="$(CURDIR)/bin/tools:$$PATH" tools/sdk generate

console: ## bundle the web console into internal/server/console/dist, which is committed; needs Node
	tools/console build

screenshots: build ## regenerate the README's screenshot, and save every screen of the console in bin/screenshots
	tools/console readme
	tools/console screenshots

##@ Benchmarks

bench: build ## measure docs/benchmark-results.md (ARGS='--only SECTIONS' or --quick), or run Go benchmarks (BENCH=regexp COUNT=n)
ifeq ($(BENCH),)
	@bench/run $(ARGS)
else
	go test -run '^$$' -bench '$(BENCH)' -benchmem -count $(COUNT) ./...
endif

bench-page: ## render docs/benchmark-results.md from the data in bench/results
	go run -C bench/peers ./page '$(CURDIR)'

bench-compare: ## compare the main paths with the last release; fails if one is over 10 % slower (ARGS='-base REV -only REGEXP')
	go build -o bin/bench/ ./bench/compare
	@bin/bench/compare $(ARGS)

bench-growth: build ## measure routine operations at two sizes, or a large installation (ARGS=-installation); needs Linux
	go build -o bin/bench/ ./bench/growth
	@bin/bench/growth $(ARGS)

bench-init: packages ## measure the way from built packages to a passing test in a new Python and TypeScript project
	@bench/init '$(PACKAGES_DIR)'

bench-console: build ## measure the console's time to the first rows, and its heap during a live tail (ARGS='--events N --seconds N')
	tools/console bench $(ARGS)

pgo: ## record the profile for profile-guided optimization from a mixed workload
	go run ./bench/profile cmd/gesta/default.pgo

##@ Releases

release: ## build archives, packages, images, the chart, SDKs, checksums and the SBOM in dist/ (PUSH=registry/name pushes the image)
	tools/version check $(RELEASE_TAG)
	rm -rf dist
	go run -C deploy/release . -to '$(CURDIR)/dist' -version '$(VERSION)' -ldflags '$(LDFLAGS)' $(if $(PUSH),-push '$(PUSH)') $(PLATFORMS)

release-test: ## install and run the release artifacts for this platform; needs root
	go vet -C deploy/release ./...
	go test -C deploy/release -count=1 -timeout 30m ./...

deploy: ## validate the Helm chart, the image and the Compose file, and vet the servers of the benchmarks
	go test -C deploy -vet=all -count=1 -timeout 30m ./...
	go vet -C bench/peers ./...

baseline: bin/tools/buf ## record a release for the compatibility tests (RELEASE=TAG)
	$(BUF) build api --exclude-source-info -o api/baseline.binpb
	go test -count=1 -timeout 30m ./test/compat -run '^Test(Record|(Postgres|MySQL|Kafka)Upgrade)$$' -record '$(RELEASE)'
	tools/sdk baseline '$(RELEASE)'

##@ Other

help: ## list the targets
	@awk -F ':.*## ' '/^##@ / { printf "%s%s:\n", n++ ? "\n" : "", substr($$0, 5) } \
	  /^[a-z-]+:.*## / { printf "  make %-17s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

clean: ## remove build output
	rm -rf bin dist

bin/tools/%: tools/go.mod tools/go.sum
	go build -C tools -o ../bin/tools/ $$(go list -C tools tool | grep '/$*$$')
	@touch $@

# Compiling buf takes minutes, so it is installed from its publisher's npm package.
bin/tools/buf: bin/.buf/$(BUF_VERSION)
	mkdir -p bin/tools && cp $</node_modules/@bufbuild/buf-*/bin/buf $@

bin/.buf/$(BUF_VERSION):
	npm install --prefix $@.tmp --no-audit --no-fund --ignore-scripts --loglevel=error @bufbuild/buf@$(BUF_VERSION)
	mv $@.tmp $@
