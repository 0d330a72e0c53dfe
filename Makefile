# Run "make help" to list the targets. CONTRIBUTING.md explains when to use them.

.DELETE_ON_ERROR:
.PHONY: build test test-all lint long test-servers cover bench dist licenses clean help

export GO ?= go
TOOLS := bin/tools

# The end-to-end tests are separate modules, which keeps their dependencies out of go.mod.
NESTED := $(sort $(patsubst ./%/go.mod,%,$(filter-out ./scripts/tools/go.mod,$(shell find . -mindepth 2 -name go.mod -not -path './.git/*'))))

# "make build" and "make test" also work on a system without bash.
SHELL := bash
.SHELLFLAGS := -euo pipefail -c
build test: SHELL := /bin/sh
build test: .SHELLFLAGS := -ec

build: ## Build bin/oncegate
	$(GO) build -trimpath -o bin/oncegate ./cmd/oncegate

PACKAGES := ./...
# With -short, a few tests try only a sample of the presets or seeds. "make test-all" tries them all.
# Many tests wait for timers, so test four packages at once even if there are fewer cores.
TEST_FLAGS = -short $(if $(filter 1 2 3,$(shell getconf _NPROCESSORS_ONLN 2>/dev/null)),-p 4)
test: ## Run the tests that need only Go (PACKAGES=./lock/... selects packages)
	$(GO) test -vet=off -parallel 8 -timeout 45m $(TEST_FLAGS) $(PACKAGES)
	@echo
	@echo 'Nothing failed. These tests need only Go, so they left the following to "make test-all":'
	@echo '  PostgreSQL, MariaDB, Redis, Kafka, RabbitMQ and SQS; web servers, PHP, Laravel and its agent;'
	@echo '  the dashboard in a browser; the packages and images; the protocol model; the race detector.'
	@echo 'That target needs root on Debian 12, and lists what it will install first.'

# Every part runs even if an earlier one fails. WITHOUT names parts and packages to leave out.
include scripts/parts.mk
test-all: test-servers ## Also run the tests that need real servers (as root on Debian 12; installs the servers)
	@scripts/test-summary bin/test.log $(MAKE) --no-print-directory --keep-going \
		$(filter-out $(WITHOUT),test-promise test-root test-flood test-model test-nested)

lint: $(TOOLS)/.built ## Run gofmt, phpcs, go vet for macOS, golangci-lint and govulncheck
	@scripts/lint $(TOOLS) . $(NESTED)

long: ## Run one long suite, such as SUITE=faults; without SUITE, list them
	@scripts/long $(SUITE)

test-servers: ## Install the servers that are missing, without starting or enabling them (as root on Debian)
	@scripts/test-servers

# A statement counts if any package's tests reach it. Tests that run the built program do not count.
COVER ?= ./...
cover: test-servers ## Write the tests' statement coverage to bin/cover.html (COVER=./lock/... selects packages)
	@mkdir -p bin
	$(TEST) -coverpkg=$(COVER) -coverprofile=bin/cover.out $$($(GO) list $(COVER))
	@$(GO) tool cover -html=bin/cover.out -o bin/cover.html
	@$(GO) tool cover -func=bin/cover.out | awk 'END { print $$NF, "of statements are covered; see bin/cover.html" }'

# PARTS='laravel|store' selects parts. OTHERS=PATH compares another build in the parts "rates" and "store-*".
# An empty AWAKE lets idle processors sleep.
ROUNDS := 9
AWAKE ?= $(CURDIR)/scripts/awake
bench: test-servers ## Compare oncegate with deduplication inside a Laravel app, and time each store (22 minutes)
	@mkdir -p bin/bench
	@GO=$(GO) scripts/build bin/bench/oncegate
	@cd e2e && $(AWAKE) $(GO_TEST) -count=1 -timeout 1h -run '^TestCompare$$' ./bench -bench.binary=$(CURDIR)/bin/bench/oncegate \
		-bench.only='$(PARTS)' -bench.others='$(OTHERS)' -bench.rounds=$(ROUNDS) -bench.each=1s -bench.out=$(CURDIR)/bin/bench
	@cat bin/bench/report.md

dist: $(TOOLS)/.sbom ## Build the binaries, packages and images into dist
	@scripts/dist

licenses: ## Regenerate THIRD_PARTY_LICENSES
	$(GO) build -C scripts/tools -modfile=licenses.mod -o $(CURDIR)/$(TOOLS)/ tool
	scripts/licenses

clean: ## Delete build output
	rm -rf bin dist

help: ## List the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  %-14s %s\n", $$1, $$2 }' Makefile

$(TOOLS)/.built: scripts/tools/go.mod scripts/tools/go.sum
	$(GO) build -C scripts/tools -o $(CURDIR)/$(TOOLS)/ tool
	@touch $@

# The SBOM generator has a separate module file, so that it does not affect the linters' versions.
$(TOOLS)/.sbom: scripts/tools/sbom.mod scripts/tools/sbom.sum
	$(GO) build -C scripts/tools -modfile=sbom.mod -o $(CURDIR)/$(TOOLS)/ tool
	@touch $@
