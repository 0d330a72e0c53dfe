# make test         everything that can fail, on real servers (installs them as root)
# make test-unit    the quick part of that, with the race detector
# make lint         gofmt, golangci-lint (with vet and staticcheck), govulncheck
# make bench        what oncegate costs, as a table: a quarter of an hour on an idle machine
# make storm        a million duplicates of one event; 100,000 objects, events of one object, and strangers' pages: some minutes
# make model        the claim protocol's model with two mishaps: twenty minutes, 8 GB of memory
# make mutations    the tests without one protection after the other: an hour
# make faults       an hour of histories in which things break: FAULTS_FOR=10m for less
# make inbox-faults 10,000 such histories in an inbox: ten minutes
# make inbox-outage Laravel is stopped for ten minutes under 200 events a second, and then gets them: OUTAGE_FOR=1m for less
# make floods       twenty worlds of histories per store and policy, with strangers who flood: half an hour
# make flood        strangers attack a gate in a container's memory, beside honest traffic: three minutes, FLOOD_FOR=10m for longer
# make mysql        MariaDB's tests and histories on MySQL, which Debian lacks: MYSQLD=/path/to/mysqld; some minutes
# make story        from webhook to queued job and consumer while everything is killed at random: some minutes
# make rollouts     pods come and go with a real pod's times, ten times: some minutes
# make apiserver    deploy/k8s against a Kubernetes API server, which it builds first: a quarter of an hour, then seconds
# make bench-scale  what ten million claims cost in each store (STORE=redis: in one): some 30 GB of disk and 8 GB of memory
# make mutants      every mutation of every preset's samples, over HTTP: a minute
# make providers-audit  the presets against the newest versions of the providers' SDKs: some minutes, and the network
# make build        bin/oncegate
# make dist         what is released, into dist: see docs/guides/install.md
# make dist-check   a release for every system, and its arm64 binary under qemu (Debian's qemu-user): ten minutes
# make upgrade      from the release UPGRADE_FROM to this tree and back, on every store, while events come: two minutes

SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DELETE_ON_ERROR:
.PHONY: apiserver bench bench-consume bench-scale build dist faults flood floods rollouts mutants mutations providers-audit storm story test test-servers test-promise test-unit test-bench test-model test-nested lint model clean

GO ?= go
TOOLS := bin/tools

# Modules of their own, so that what only tests need stays out of go.mod.
NESTED := $(sort $(patsubst ./%/go.mod,%,$(filter-out ./tools/go.mod,$(shell find . -mindepth 2 -name go.mod -not -path './.git/*'))))

# The race detector needs a C compiler; without one the tests run all the same.
# SQLite is C that was translated, and several times slower where its pointers are checked.
CC_FOUND := $(shell command -v $$($(GO) env CC) 2>/dev/null)
RACE := $(if $(CC_FOUND),-race -gcflags='modernc.org/...=-d=checkptr=0')

# In parallel beyond the cores, since most tests wait for leases and limits to pass.
# vet is among the linters.
TEST := $(GO) test -vet=off -parallel 8 -timeout 30m

# The tests' servers keep their data in memory, where 4 GB of it are to be had.
test-%: export TESTENV_DATA ?= $(shell df -k /dev/shm 2>/dev/null | awk 'NR == 2 && $$4 > 4e6 { print "/dev/shm" }')

build:
	$(GO) build -trimpath -o bin/oncegate ./cmd/oncegate

# Each part runs, whatever those before it find; make names those that failed.
test: test-servers
	@$(MAKE) --no-print-directory --keep-going $(filter-out $(WITHOUT),test-promise test-root test-bench test-model test-nested)

test-servers:
	@scripts/test-servers

# What oncegate is for, from end to end.
test-promise:
	cd e2e/k8s && $(TEST) -count=1 -v -run '^TestPromise$$' .

# These start no goroutines, so the race detector has nothing to find there.
SEQUENTIAL := docs|keyextract|provider|transport/routing

# The root module's tests. Its quick part leaves out what is about database servers: their
# drivers, and the request flow on each.
.PHONY: test-root
test-unit: NOT_PACKAGES := |lock/(mysql|pg|redis)lock|queue/consume/amqpsource|telemetry/deliverylog/sqllog|internal/testenv|witness
test-unit: NOT_TESTS := |/^(mysql|pg|redis)lock$$

# The longest packages first. Without GORACE each process that a test starts sleeps
# for a second when it ends.
test-root test-unit:
	@$(if $(RACE),true,echo "no C compiler: tests run without the race detector")
	GORACE=atexit_sleep_ms=0 $(TEST) $(RACE) -p 4 -skip '^TestBudget$$$(NOT_TESTS)' \
		$$($(GO) list ./cmd/... ./proxy ./lock/... ./... | grep -Evx 'oncegate/(bench|docs/model|$(SEQUENTIAL)$(NOT_PACKAGES))') \
		|| failed=1; \
	$(TEST) ./$(subst |, ./,$(SEQUENTIAL)); exit $${failed:-0}

# The short forms of what measures: alone, and without the race detector. On the disk, for
# MariaDB does not sync a log that lies in memory.
test-bench:
	TESTENV_DATA= $(TEST) ./bench
	$(TEST) -run '^TestBudget$$' ./cmd/oncegate
	cd e2e && $(TEST) -count=1 ./flood

test-model:
	$(GO) test -vet=off -timeout 1h ./docs/model

# Never from the cache: they run a binary that they build. What needs Kubernetes'
# own programs is left to `make apiserver`.
# Two packages at a time, the longest first.
E2E := $(patsubst %/,%,$(sort $(dir $(shell find $(NESTED) -name '*_test.go' -not -path '*/node_modules/*' -not -path '*/testdata/*'))))
test-nested:
	@$(MAKE) --no-print-directory --keep-going --jobs=2 --output-sync \
		$(addprefix test/,e2e e2e/faults e2e/k8s $(filter-out e2e e2e/faults e2e/k8s e2e/flood e2e/apiserver,$(E2E)))

test/%:
	@cd $* && $(TEST) -count=1 -skip '^TestPromise$$' .

# Of the binary as it is released. PARTS='sqlite|redis' measures these alone, OTHERS=PATH another build too.
BENCH_RESULT := bin/bench/$(shell date -u +%Y-%m-%dT%H%M).md
ROUNDS := 3
# AWAKE= lets idle processors sleep.
AWAKE := $(CURDIR)/scripts/awake
bench: test-servers
	@mkdir -p bin/bench
	@GO=$(GO) scripts/build bin/oncegate-bench
	@$(AWAKE) $(GO) test -vet=off -count=1 -timeout 15m -run '^TestCompare$$' ./bench -bench.binary=$(CURDIR)/bin/oncegate-bench \
		-bench.only='$(PARTS)' -bench.others='$(OTHERS)' -bench.rounds=$(ROUNDS) -bench.each=2s -bench.out=$(CURDIR)/$(BENCH_RESULT)
	@$(if $(PARTS),true,$(MAKE) --no-print-directory bench-consume >>$(BENCH_RESULT))
	@cat $(BENCH_RESULT)

# SOURCES='kafka|redis' measures these alone.
bench-consume:
	@cd e2e/queue && $(AWAKE) $(GO) test -vet=off -run '^TestThroughput$$/$(if $(SOURCES),($(SOURCES)),.)' -messages 3000 -repeats $(ROUNDS) | grep -Ev '^(PASS|ok)'

SCALE := 10000000
STORE := postgres,mariadb,redis,sqlite
bench-scale: test-servers
	@mkdir -p bin
	@$(AWAKE) $(GO) test -count=1 -timeout 24h -run '^TestScale$$' ./bench -bench.scale=$(SCALE) -bench.scale.stores=$(STORE) -bench.scale.sample=10000 -bench.scale.limit=30s -bench.scale.out=$(CURDIR)/bin/scale.md
	@cat bin/scale.md
	@$(AWAKE) $(GO) test -count=1 -timeout 1h -v -run '^Test(FirstScreen|Backlog)$$' ./bench -bench.scale=1000000 -bench.scale.sample=3000 -bench.scale.stores=$(STORE)
	@cd e2e/queue && $(GO) test -count=1 -timeout 2h -v -run '^TestBacklog$$' -backlog 1000000

# The short form, of 200 000, is among the other tests.
STORM := 1000000
storm:
	$(GO) test -count=1 -v -timeout 1h -run '^TestStorm$$' ./bench -bench.storm=$(STORM)
	$(GO) test -count=1 -run '^TestMany(Turns|Pages)$$' ./lock -turns=100000
	$(GO) test -count=1 -run '^TestManyPages$$' ./proxy -pages=20000
	$(GO) test -count=1 -timeout 1h -run '^TestManyEvents$$' ./queue/inbox -events=100000

# The short form is among the other tests.
model: test-servers
	$(GO) test -count=1 -v -timeout 3h ./docs/model -whole

# That its edits still fit is among the other tests.
mutations:
	$(GO) test -count=1 -v -tags mutation -timeout 2h -run '^Test(Protections|Mends)$$' ./internal/mutation

# The short form, of some thousands, is among the other tests.
mutants:
	cd e2e && $(GO) test -count=1 -parallel 8 -v -run '^TestMutants$$' . -mutants.every=1 | grep -v -e '^=== ' -e '--- PASS'

providers-audit:
	@cd e2e/oracle && $(GO) run ./audit $(AUDIT)

# Each time with other seeds; a failure says how to run its seed alone.
FAULTS_FOR ?= 1h
FAULTS_FIRST ?= $(shell date +%s)

faults: test-servers
	@mkdir -p bin
	@cd e2e && $(GO) test -count=1 -timeout 0 -parallel 4 ./faults -run '^TestHistories$$' \
		-for $(FAULTS_FOR) -first $(FAULTS_FIRST) -events 150 -report $(CURDIR)/bin/faults.md
	@cat bin/faults.md
	@cd e2e && $(GO) test -count=1 -timeout 0 -parallel 4 ./faults -run '^TestWorkerHistories$$' -worlds 4 -first $(FAULTS_FIRST) -events 150

.PHONY: inbox-faults inbox-outage

# The short forms of both are among the other tests.
inbox-faults: test-servers
	@mkdir -p bin
	@cd e2e && $(GO) test -count=1 -timeout 0 -parallel 4 ./faults -run '^TestInboxHistories$$' \
		-worlds 6 -first $(FAULTS_FIRST) -events 150 -report $(CURDIR)/bin/inbox-faults.md
	@cat bin/inbox-faults.md

OUTAGE_FOR ?= 10m
OUTAGE_STORE ?= SQLite
inbox-outage: test-servers
	cd e2e && $(AWAKE) $(GO) test -count=1 -timeout 0 -v -run '^TestInboxOutage$$' . -outage.for=$(OUTAGE_FOR) -outage.store=$(OUTAGE_STORE)

# The short form is among the other tests: every other world there is flooded.
FLOODED_WORLDS ?= 20
floods: test-servers
	@mkdir -p bin
	@cd e2e && $(GO) test -count=1 -timeout 0 -parallel 4 ./faults -run '^TestHistories$$' \
		-worlds $(FLOODED_WORLDS) -first $(FAULTS_FIRST) -events 150 -flood -report $(CURDIR)/bin/floods.md
	@cat bin/floods.md

# The short form, with fewer events and calmer strangers, is among the other tests.
FLOOD_FOR ?= 3m
FLOOD_STORE ?= sqlite
flood: test-servers
	@mkdir -p bin
	@cd e2e && $(GO) test -count=1 -timeout 0 ./flood -run '^TestFlood$$' \
		-for $(FLOOD_FOR) -rate 200 -calm 1 -store $(FLOOD_STORE) -report $(CURDIR)/bin/flood.md
	@cat bin/flood.md

# Without those whose own SQL is MariaDB's: its counters, sequences and clusters.
.PHONY: mysql
mysql: export TESTENV_MYSQLD = $(or $(MYSQLD),$(error say where MySQL's server is: make mysql MYSQLD=/path/to/mysqld))
mysql: test-servers
	$(TEST) -count=1 ./lock/mysqllock ./telemetry/deliverylog/sqllog ./witness \
		-skip '^Test(Galera.*|OneStatement|WaitingIsIndexed|Background|StepBackInTimeReadsNoMoreThanItReturns)$$'
	cd e2e && $(TEST) -count=1 ./faults -run '^Test(Inbox)?Histories$$' -store mariadb

# The times that docs/guides/kubernetes.md speaks of, and requests of 3 s. One kind of
# sidecar after the other.
rollouts:
	cd e2e && $(GO) test -count=1 -timeout 30m -parallel 1 -v -run '^TestPodRollout$$' . -pod.real -pod.rollouts=10 -pod.rate=100

story: test-servers
	cd e2e && $(GO) test -count=1 -timeout 30m -v ./queue -run '^Test(Story|Consume)$$' -kills 400 -rounds 100
	cd e2e && $(GO) test -count=1 -timeout 30m -v ./queue -run '^TestConsume$$/rabbitmq' -quorum

KUBERNETES := bin/kubernetes

$(KUBERNETES)/helm:
	GOBIN=$(CURDIR)/$(KUBERNETES) $(GO) install helm.sh/helm/v4/cmd/helm@v4.2.1

apiserver: $(KUBERNETES)/.built $(KUBERNETES)/helm
	$(GO) build -o $(KUBERNETES)/oncegate ./cmd/oncegate
	cd e2e/apiserver && $(GO) test -count=1 -timeout 20m . -programs=$(CURDIR)/$(KUBERNETES)

# Pinned by a module file of their own, since Kubernetes' modules and oncegate's
# choose other versions. PodMonitor's definition is a file in the operator's module.
$(KUBERNETES)/.built: e2e/apiserver/kubernetes.mod e2e/apiserver/kubernetes.sum
	cd e2e/apiserver && $(GO) mod download -modfile=kubernetes.mod github.com/prometheus-operator/prometheus-operator
	CGO_ENABLED=0 $(GO) build -C e2e/apiserver -modfile=kubernetes.mod -trimpath -o $(CURDIR)/$(KUBERNETES)/ \
		go.etcd.io/etcd/server/v3 k8s.io/kubernetes/cmd/kube-apiserver k8s.io/kubernetes/cmd/kube-controller-manager k8s.io/kubernetes/cmd/kubectl
	@touch $@

# All of them, whatever the first ones find.
lint: $(TOOLS)/.built
	@failed=0; \
	echo gofmt; \
	unformatted=$$(gofmt -l $$(git ls-files '*.go')); \
	if [ -n "$$unformatted" ]; then echo "not formatted by gofmt:"; echo "$$unformatted"; failed=1; fi; \
	for dir in . $(NESTED); do \
		echo "$$dir: golangci-lint"; \
		cd $(CURDIR)/$$dir; \
		$(CURDIR)/$(TOOLS)/golangci-lint run --allow-serial-runners --config $(CURDIR)/.golangci.yml ./... || failed=1; \
	done; \
	cd $(CURDIR); \
	scripts/vulnerabilities $(TOOLS)/govulncheck . $(NESTED) || failed=1; \
	exit $$failed

# The linters are pinned in tools/go.mod and built from there.
$(TOOLS)/.built: tools/go.mod tools/go.sum
	$(GO) build -C tools -o ../$(TOOLS)/ tool
	@touch $@

dist: $(TOOLS)/.sbom
	@scripts/dist

.PHONY: dist-check upgrade

# The short form, for this machine alone, is among the other tests.
dist-check: test-servers
	cd e2e && $(GO) test -count=1 -v -timeout 1h -run '^TestVPS$$/^dist$$' . -release.whole

# UPGRADE_FROM is the tag of the release to upgrade from. A short form of this test,
# from this tree to itself on SQLite, runs with the other tests.
upgrade: test-servers
	@test -n "$(UPGRADE_FROM)" || { echo "set UPGRADE_FROM to a release tag, for example: make upgrade UPGRADE_FROM=v1.0.0" >&2; exit 1; }
	cd e2e && $(GO) test -count=1 -v -timeout 1h -run '^TestUpgradeAndBack$$' . -upgrade.from=$(UPGRADE_FROM)

# What writes SBOMs has a module file of its own, so that it and the linters
# don't choose each other's versions.
$(TOOLS)/.sbom: tools/sbom.mod tools/sbom.sum
	$(GO) build -C tools -modfile=sbom.mod -o ../$(TOOLS)/ tool
	@touch $@

clean:
	rm -rf bin dist
