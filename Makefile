# Run "make help" to list the targets. CONTRIBUTING.md explains when to use them.

.DELETE_ON_ERROR:
.PHONY: $(shell awk -F: '/^[a-z0-9-]+:/ { print $$1 }' Makefile)

GO ?= go
TOOLS := bin/tools

# The end-to-end tests are separate modules, which keeps their dependencies out of go.mod.
NESTED := $(sort $(patsubst ./%/go.mod,%,$(filter-out ./scripts/tools/go.mod,$(shell find . -mindepth 2 -name go.mod -not -path './.git/*'))))

# The race detector needs a C compiler. Its checks make SQLite's translated C code several
# times slower, and that code keeps its data outside the Go heap, where the detector cannot
# see races. The checks are therefore off for that code.
CC_FOUND := $(shell command -v $$($(GO) env CC) 2>/dev/null)
RACE := $(if $(CC_FOUND),-race -gcflags='modernc.org/...=-d=checkptr=0' \
	-gcflags=modernc.org/libc=-race=false -gcflags=modernc.org/sqlite/lib=-race=false)

# The integration tag enables the tests that need servers. "make lint" runs vet.
GO_TEST := $(GO) test -tags integration -vet=off
# Most tests wait for timeouts, so run more of them at once than there are cores.
TEST := $(GO_TEST) -parallel 8 -timeout 45m

# The end-to-end packages.
E2E := $(patsubst %/,%,$(sort $(dir $(shell find $(NESTED) -name '*_test.go' -not -path '*/node_modules/*' -not -path '*/testdata/*'))))

# "make build" and "make test" also work on a system without bash.
SHELL := bash
.SHELLFLAGS := -euo pipefail -c
build test: SHELL := /bin/sh
build test: .SHELLFLAGS := -ec

# Keep the test servers' data in memory if /dev/shm has 4 GB free.
test-%: export TESTENV_DATA ?= $(shell df -k /dev/shm 2>/dev/null | awk 'NR == 2 && $$4 > 4e6 { print "/dev/shm" }')

##@ Everyday work

build: ## Build bin/oncegate
	$(GO) build -trimpath -o bin/oncegate ./cmd/oncegate

help: ## List the targets
	@awk -F ':.*## ' '/^##@/ { print "\n" substr($$0, 5) } /^[a-z-]+:.*## / { printf "  %-18s %s\n", $$1, $$2 }' Makefile

PACKAGES := ./...
test: ## Run the tests that need only Go (PACKAGES=./lock/... selects packages)
	$(GO) test -vet=off -parallel 8 -timeout 45m $(TEST_FLAGS) $(PACKAGES)
	@echo
	@echo 'Nothing failed. These tests need only Go, so they left the following to "make test-all":'
	@echo '  PostgreSQL, MariaDB, Redis, Kafka, RabbitMQ and SQS; web servers, PHP, Laravel and its agent;'
	@echo '  the dashboard in a browser; the packages and images; the protocol model; the race detector.'
	@echo 'That target needs root on Debian 12, and lists what it will install first.'

# Every part runs even if an earlier one fails. WITHOUT names parts and packages to leave out.
test-all: test-servers ## Also run the tests that need real servers (as root on Debian 12; installs the servers)
	@scripts/test-summary bin/test.log $(MAKE) --no-print-directory --keep-going \
		$(filter-out $(WITHOUT),test-promise test-root test-bench test-model test-nested)

lint: $(TOOLS)/.built ## Run gofmt, phpcs, go vet for macOS, golangci-lint and govulncheck
	@failed=0; \
	echo gofmt; \
	files=$$(git ls-files '*.go'); \
	unformatted=$$(gofmt -l $$files); \
	if [ -n "$$unformatted" ]; then echo "not formatted by gofmt:"; echo "$$unformatted"; failed=1; fi; \
	echo phpcs; \
	command -v phpcs >/dev/null || echo "phpcs is not installed; install php-codesniffer, or squizlabs/php_codesniffer with Composer"; \
	phpcs --standard=php/phpcs.xml || failed=1; \
	echo "go vet for macOS"; \
	GOOS=darwin GOARCH=arm64 CGO_ENABLED=0 $(GO) vet ./... || failed=1; \
	for dir in . $(NESTED); do \
		echo "$$dir: golangci-lint"; \
		cd $(CURDIR)/$$dir; \
		$(CURDIR)/$(TOOLS)/golangci-lint run --allow-serial-runners --config $(CURDIR)/.golangci.yml ./... || failed=1; \
	done; \
	cd $(CURDIR); \
	scripts/vulnerabilities $(TOOLS)/govulncheck . $(NESTED) || failed=1; \
	exit $$failed

$(TOOLS)/.built: scripts/tools/go.mod scripts/tools/go.sum
	$(GO) build -C scripts/tools -o $(CURDIR)/$(TOOLS)/ tool
	@touch $@

# A statement counts if any package's tests reach it. Tests that run the built program do not count.
COVER ?= ./...
cover: test-servers ## Write the tests' statement coverage to bin/cover.html (COVER=./lock/... selects packages)
	@mkdir -p bin
	$(TEST) -coverpkg=$(COVER) -coverprofile=bin/cover.out $$($(GO) list $(COVER))
	@$(GO) tool cover -html=bin/cover.out -o bin/cover.html
	@$(GO) tool cover -func=bin/cover.out | awk 'END { print $$NF, "of statements are covered; see bin/cover.html" }'

clean: ## Delete build output
	rm -rf bin dist

test-servers: ## Install the servers that are missing, without starting or enabling them (as root on Debian)
	@scripts/test-servers

# The parts of "make test-all" follow. The first checks that duplicates sent through the sidecar
# take effect once in Laravel.
test-promise:
	cd e2e/k8s && $(TEST) -count=1 -v -run '^TestPromise$$' .

# These packages start no goroutines, so they run without the race detector.
SEQUENTIAL := cmd/oncegate/internal/sender install/setup install/setup/phpapp admin/providercheck \
	config delivery docs internal/mutation keyextract provider transport/routing

MODULE = $(shell $(GO) list -m)
# The slowest packages come first.
ROOT = $(shell $(GO) list -tags integration ./cmd/... ./proxy ./lock/... ./...)
CONCURRENT = $(filter-out $(addprefix $(MODULE)/,lock/model $(SEQUENTIAL)),$(ROOT))

# In these packages, "make test" with the race detector does everything that "make test-all" does.
GO_ONLY = $(filter-out $(patsubst %/,$(MODULE)/%,$(dir $(shell grep -rl --include='*.go' '^//go:build.*integration' *))),$(CONCURRENT))

# Remove the race detector's one-second sleep at each process exit.
test test-root: export GORACE := atexit_sleep_ms=0

test-root:
	@$(if $(RACE),true,echo "no C compiler: tests run without the race detector")
	$(TEST) $(RACE) -p 4 $(filter-out $(WITHOUT),$(CONCURRENT)) || failed=1; \
	$(TEST) $(addprefix ./,$(SEQUENTIAL)); exit $${failed:-0}

# The benchmark keeps its data on disk, because MariaDB does not sync a log on tmpfs.
test-bench:
	cd e2e && TESTENV_DATA= $(TEST) ./bench
	cd e2e && $(TEST) -count=1 ./flood

test-model:
	$(GO_TEST) -timeout 2h ./lock/model

SLOWEST := $(addprefix e2e/,vps queue differential dashboard oracle faults agent k8s)
# Run three packages at a time, starting with the slowest. WITH names other targets to run
# among them.
test-nested:
	@$(MAKE) --no-print-directory --keep-going --jobs=3 --output-sync $(WITH) \
		$(addprefix test/,$(SLOWEST) $(filter-out $(SLOWEST) e2e/bench e2e/flood e2e/laravel6 e2e/cluster e2e/containers,$(E2E)))

# These tests build and run the binary, so Go's test cache cannot tell when they are stale.
test/%:
	@cd $* && $(TEST) -count=1 -skip '^TestPromise$$' $(SAMPLE) .

# "make test-sdks" runs the rest.
test/e2e/oracle: SAMPLE = -run '^TestTokens$$|^TestNodeSDKs/^(github|shopify|paddle|adyen)$$'

##@ Long tests

WITH_LARAVEL := $(CURDIR)/scripts/with-laravel
WITH_MYSQL := $(CURDIR)/scripts/with-mysql
WEBHOOK_PACKAGES := ./webhooks ./recovery ./traffic

# This is not part of "make test-all", because Debian's testing suite cannot be pinned to a version.
LARAVEL_SAMPLE := Test(Laravel.*|Once|Agent|PHPUnit|EffectDetection|WhatCountsAsAChange|TrackedHandlerNeverRepeatsAChange|InterruptedWebhookTakesEffectOnce|Competing.*|Tra.*JobOutcomes)
LARAVEL_SAMPLE_FILES := e2e/queue/{completion,differential,start}_test.go
test-laravel: test-servers ## Run a sample of the Laravel tests on current PHP and Laravel (needs the network)
	workers=$$(grep -ho '^func Test\w*' $(LARAVEL_SAMPLE_FILES) | cut -d' ' -f2 | paste -sd'|'); \
	cd e2e && $(WITH_LARAVEL) current $(TEST) -count=1 -run "^($(LARAVEL_SAMPLE)|$$workers)\$$" $(WEBHOOK_PACKAGES) ./queue ./agent

LONG_TEST := $(TEST) -count=1 -timeout 3h
AGENT_JOB_TESTS := ^Test(Transaction|Tracked|JobThatLeaves)
test-transactions: test-servers ## Run every test of the PHP agent in full, on each Laravel and on MySQL (needs micromamba)
	@$(MAKE) --no-print-directory --keep-going agent-laravel-8 agent-laravel-current agent-laravel-10 agent-laravel-6 agent-mysql

agent-laravel-8: agent-differential agent-webhooks agent-jobs

agent-laravel-current:
	@$(WITH_LARAVEL) current $(MAKE) --no-print-directory --keep-going agent-differential agent-webhooks agent-jobs

agent-laravel-10:
	cd e2e && $(WITH_LARAVEL) 10 $(LONG_TEST) ./differential
	cd e2e && $(WITH_LARAVEL) 10 $(LONG_TEST) -run '^Test(Once|Tracked.*)$$' ./webhooks ./agent ./queue

agent-laravel-6:
	cd e2e && $(WITH_LARAVEL) 6 $(LONG_TEST) ./laravel6

# The agent accepts "transaction" on MySQL only with the option in the last command.
agent-mysql:
	cd e2e && $(WITH_MYSQL) $(LONG_TEST) -run '^TestHandlers/MariaDB' ./differential -whole
	cd e2e && $(WITH_MYSQL) $(LONG_TEST) -run '^TestTracked(Handler|JobKilled)/MariaDB' ./agent ./queue -whole
	cd e2e && $(WITH_MYSQL) $(LONG_TEST) -run '^TestCompeting/MariaDB' ./agent
	cd e2e && TESTENV_MYSQLD_OPTIONS=--innodb-deadlock-detect=OFF $(WITH_MYSQL) $(LONG_TEST) \
		-run '^Test(PHPUnit|DoctorPrintsSQL|InterruptedWebhook|KillAround|TransactionJobKilled|JobThatLeaves)/MariaDB' ./agent ./queue -whole

agent-differential:
	cd e2e && $(LONG_TEST) ./differential -whole

# Most of the time goes on waiting for app_limit, so run all combinations at once.
agent-webhooks:
	cd e2e/agent && $(LONG_TEST) -parallel 12 -whole

agent-jobs:
	cd e2e && $(LONG_TEST) -run '$(AGENT_JOB_TESTS)' ./queue -whole

LARAVEL_WEBHOOK_TESTS := Test(Laravel.*|Once|OnceUnderKill|ShopRepeatsEffectsWithoutOncegate|ChunkedToPHP|URLVariants.*|MethodOverrides|CrashWindow.*|Order)
LARAVEL_WORKER_FILES := e2e/queue/{completion,crash,differential,middleware,start,unique,worker}_test.go
test-whole: test-transactions ## Run every combination that "make test-all" and "make test-laravel" only sample
	cd e2e && $(LONG_TEST) -p 1 -skip '$(AGENT_JOB_TESTS)' ./faults ./queue -whole
	cd e2e && $(LONG_TEST) -run '^TestMutants$$' ./webhooks -mutants.every=1
	cd e2e/k8s && $(LONG_TEST) -run '^TestImage$$' . -whole
	cd e2e && $(WITH_LARAVEL) current $(LONG_TEST) -run '^$(LARAVEL_WEBHOOK_TESTS)$$' $(WEBHOOK_PACKAGES) ./urls
	workers=$$(grep -ho '^func Test\w*' $(LARAVEL_WORKER_FILES) | cut -d' ' -f2 | paste -sd'|'); \
	cd e2e && $(WITH_LARAVEL) current $(LONG_TEST) -run "^($$workers)\$$" -skip '$(AGENT_JOB_TESTS)' ./queue -whole

bad-days: test-servers ## Count lost, repeated and held events in ordinary failures, on current Laravel (12 minutes)
	@mkdir -p bin
	cd e2e && $(WITH_LARAVEL) current $(LONG_TEST) ./baddays -whole -report $(CURDIR)/bin/bad-days.md
	@cat bin/bad-days.md

bad-days-brokers: test-servers ## Compare "oncegate consume" with a plain consumer in ordinary failures (15 minutes)
	@mkdir -p bin
	cd e2e && $(LONG_TEST) -parallel 200 -run '^TestBadDays$$' ./queue -outage 10m -report $(CURDIR)/bin/bad-days-brokers.md
	@cat bin/bad-days-brokers.md

test-kafka: test-servers ## Run two consumers through restarts and failures of three Kafka brokers (10 minutes)
	cd e2e && $(LONG_TEST) -run '^TestKafkaCluster$$' ./queue -cluster

test-sdks: ## Compare every signature scheme with the providers' SDKs
	cd e2e/oracle && $(LONG_TEST) -tags sdks .

model: test-servers ## Check the full protocol model (20 minutes, 8 GB of memory)
	$(GO_TEST) -count=1 -v -timeout 3h ./lock/model -whole

mutations: ## Remove one safeguard at a time and check that a test fails
	$(GO) test -count=1 -v -tags mutation -timeout 4h -run '^TestProtections$$' ./internal/mutation

FUZZ_FOR ?= 1m
fuzz: test-servers ## Run each fuzz test (FUZZ_FOR=1m; FUZZ=PATTERN selects tests)
	@GO=$(GO) scripts/fuzz $(FUZZ_FOR) '$(FUZZ)'

providers-audit: ## Check the presets against the providers' newest SDKs (needs the network)
	@cd e2e/oracle && $(GO) run ./audit $(AUDIT)

# Each run uses new seeds. A failure prints the command that repeats its seed.
FAULTS_FOR ?= 1h
FAULTS_FIRST ?= $(shell date +%s)
faults: test-servers ## Run webhooks, the inbox, jobs and consumers under random faults (FAULTS_FOR=1h)
	@mkdir -p bin
	@cd e2e && $(GO_TEST) -count=1 -timeout 0 -parallel 4 ./faults -run '^TestHistories$$' \
		-for $(FAULTS_FOR) -first $(FAULTS_FIRST) -events 150 -report $(CURDIR)/bin/faults.md
	@cat bin/faults.md
	@cd e2e && $(GO_TEST) -count=1 -timeout 0 -parallel 4 ./faults -run '^TestWorkerHistories$$' -scenarios 4 -first $(FAULTS_FIRST) -events 150
	@cd e2e && $(GO_TEST) -count=1 -timeout 0 -parallel 4 ./faults -run '^TestInboxHistories$$' \
		-scenarios 6 -first $(FAULTS_FIRST) -events 150 -report $(CURDIR)/bin/inbox-faults.md
	@cat bin/inbox-faults.md
	cd e2e && $(GO_TEST) -count=1 -timeout 30m -v ./faults -run '^TestPowerFailure$$' -cuts 40
	cd e2e && $(AWAKE) $(GO_TEST) -count=1 -timeout 0 -v -run '^TestInboxOutage$$' ./webhooks -outage.for=10m
	cd e2e && $(GO_TEST) -count=1 -timeout 30m -v ./queue -run '^Test(Pipeline|PaymentThroughKafka|Consume)$$' -kills 400 -rounds 100
	cd e2e && $(GO_TEST) -count=1 -timeout 30m -v ./queue -run '^TestConsume$$/rabbitmq' -quorum

FLOOD_FOR ?= 3m
FLOOD_STORE ?= sqlite
flood: test-servers ## Attack a proxy under a memory limit, then inject faults during floods (35 minutes)
	@mkdir -p bin
	@cd e2e && $(GO_TEST) -count=1 -timeout 0 ./flood -run '^TestFlood$$' \
		-for $(FLOOD_FOR) -rate 200 -slowdown 1 -store $(FLOOD_STORE) -report $(CURDIR)/bin/flood.md
	@cat bin/flood.md
	@cd e2e && $(GO_TEST) -count=1 -timeout 0 -parallel 4 ./faults -run '^TestHistories$$' \
		-scenarios 20 -first $(FAULTS_FIRST) -events 150 -flood -report $(CURDIR)/bin/floods.md
	@cat bin/floods.md

test-large: test-servers ## Lock 100,000 objects, deliver 100,000 events and list them in the dashboard
	$(GO_TEST) -count=1 -run '^TestMany(Locks|Pages)$$' ./lock/object -locks=100000
	$(GO_TEST) -count=1 -run '^TestManyPages$$' ./proxy -pages=20000
	$(GO_TEST) -count=1 -timeout 1h -run '^TestManyEvents$$' ./queue/dispatch -events=100000
	cd e2e/dashboard && $(GO_TEST) -count=1 -v -run '^TestEachScreenAtEachSize$$' . -thousands=100

# This skips the tests that use MariaDB's own counters, sequences and clustering.
mysql: test-servers ## Run the store's MariaDB tests on MySQL (needs micromamba)
	$(WITH_MYSQL) $(TEST) -count=1 ./lock/mysqllock ./telemetry/deliverylog/sqllog \
		-skip '^Test(Galera.*|RoutineCallsUseIndexes|Background)$$'
	cd e2e && $(WITH_MYSQL) $(TEST) -count=1 ./faults -run '^Test(Inbox)?Histories$$' -store mariadb

test-cluster: test-servers ## Run rollouts and outages on a real Kubernetes node (needs root and micromamba)
	GO=$(GO) e2e/cluster/run

test-containers: ## Follow the Compose, Sail, container and PaaS guides with podman (needs root and micromamba)
	@scripts/test-servers podman crun netavark aardvark-dns iptables busybox
	e2e/containers/run

##@ Benchmarks

ROUNDS := 9
# Set AWAKE to an empty value to let idle processors sleep.
AWAKE := $(CURDIR)/scripts/awake

# PARTS='laravel|rates' selects parts. OTHERS=PATH compares another build in the part "rates".
bench: test-servers ## Compare oncegate with deduplication inside a Laravel app (12 minutes)
	@mkdir -p bin/bench
	@GO=$(GO) scripts/build bin/bench/oncegate
	@cd e2e && $(AWAKE) $(GO_TEST) -count=1 -timeout 1h -run '^TestCompare$$' ./bench -bench.binary=$(CURDIR)/bin/bench/oncegate \
		-bench.only='$(PARTS)' -bench.others='$(OTHERS)' -bench.rounds=$(ROUNDS) -bench.each=1s -bench.out=$(CURDIR)/bin/bench
	@cat bin/bench/report.md

# SOURCES='kafka|sqs' selects brokers.
bench-consume: test-servers ## Compare "oncegate consume" with a plain consumer loop
	@cd e2e/queue && $(AWAKE) $(GO_TEST) -timeout 1h -run '^Test(Laravel)?Throughput$$/$(if $(SOURCES),($(SOURCES)),.)' -messages 3000 -repeats 3 | grep -Ev '^(PASS|ok)'

SCALE := 10000000
STORE := postgres,mariadb,redis,sqlite
bench-scale: test-servers ## Measure each store with ten million claims (30 GB of disk, 8 GB of memory)
	@mkdir -p bin
	@cd e2e && $(AWAKE) $(GO_TEST) -count=1 -timeout 24h -run '^TestScale$$' ./bench -bench.scale=$(SCALE) -bench.scale.stores=$(STORE) -bench.scale.sample=10000 -bench.scale.limit=30s -bench.scale.out=$(CURDIR)/bin/scale.md
	@cat bin/scale.md
	@cd e2e && $(AWAKE) $(GO_TEST) -count=1 -timeout 1h -v -run '^Test(DashboardLatency|Backlog)$$' ./bench -bench.scale=1000000 -bench.scale.sample=3000 -bench.scale.stores=$(STORE)
	@cd e2e/queue && $(GO_TEST) -count=1 -timeout 2h -v -run '^TestBacklog$$' -backlog 1000000

##@ Releases

dist: $(TOOLS)/.sbom ## Build the binaries, packages and images into dist
	@scripts/dist

licenses: ## Regenerate THIRD_PARTY_LICENSES
	$(GO) build -C scripts/tools -modfile=licenses.mod -o $(CURDIR)/$(TOOLS)/ tool
	scripts/licenses

dist-check: ## Build for every system, build again to compare, and run the arm64 binary under qemu-user
	@scripts/test-servers qemu-user
	cd e2e && $(GO_TEST) -count=1 -v -timeout 1h -run '^TestVPS$$/^dist$$' ./vps -release.whole

upgrade: test-servers ## Upgrade from a release and downgrade again under load (UPGRADE_FROM=TAG)
	@test -n "$(UPGRADE_FROM)" || { echo "set UPGRADE_FROM to a release tag, for example: make upgrade UPGRADE_FROM=v0.1.0" >&2; exit 1; }
	cd e2e && $(GO_TEST) -count=1 -v -timeout 1h -run '^TestUpgradeAndBack$$' ./webhooks -upgrade.from=$(UPGRADE_FROM)

# The SBOM generator has a separate module file, so that it does not affect the linters' versions.
$(TOOLS)/.sbom: scripts/tools/sbom.mod scripts/tools/sbom.sum
	$(GO) build -C scripts/tools -modfile=sbom.mod -o $(CURDIR)/$(TOOLS)/ tool
	@touch $@
