# The parts of "make test-all". The Makefile includes this file, and .ci/run arranges the parts for CI.

.PHONY: test-promise test-root test-flood test-model test-nested test-laravel

# The race detector needs a C compiler. Its checks make SQLite's translated C code several
# times slower, and that code keeps its data outside the Go heap, where the detector cannot
# see races. The checks are therefore off for that code.
CC_FOUND = $(shell command -v $$($(GO) env CC) 2>/dev/null)
RACE = $(if $(CC_FOUND),-race -gcflags='modernc.org/...=-d=checkptr=0' \
	-gcflags=modernc.org/libc=-race=false -gcflags=modernc.org/sqlite/lib=-race=false)

# The integration tag enables the tests that need servers. "make lint" runs vet.
GO_TEST := $(GO) test -tags integration -vet=off
# Most tests wait for timeouts, so run more of them at once than there are cores.
TEST := $(GO_TEST) -parallel 8 -timeout 45m

# The end-to-end packages.
E2E = $(patsubst %/,%,$(sort $(dir $(shell find $(NESTED) -name '*_test.go' -not -path '*/node_modules/*' -not -path '*/testdata/*'))))

# Keep the test servers' data in memory if /dev/shm has 4 GB free.
test-%: export TESTENV_DATA ?= $(shell df -k /dev/shm 2>/dev/null | awk 'NR == 2 && $$4 > 4e6 { print "/dev/shm" }')

# This part runs first. It checks that duplicates sent through the sidecar take effect once in Laravel.
test-promise:
	cd e2e/k8s && $(TEST) -count=1 -v -run '^TestPromise$$' .

# These packages start no goroutines, so they run without the race detector.
SEQUENTIAL := cmd/oncegate/internal/sender install/setup install/setup/phpapp admin/providercheck \
	config config/configfile delivery docs internal/mutation keyextract provider transport/routing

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

# The floods run alone, because they saturate the machine.
test-flood:
	cd e2e && $(TEST) -count=1 ./flood

test-model:
	$(GO_TEST) -timeout 2h ./lock/model

SLOWEST := $(addprefix e2e/,vps queue differential dashboard oracle faults agent k8s)
# Run three packages at a time, starting with the slowest. WITH names other targets to run
# among them.
test-nested:
	@$(MAKE) --no-print-directory --keep-going --jobs=3 --output-sync $(WITH) \
		$(addprefix test/,$(SLOWEST) $(filter-out $(SLOWEST) e2e/bench e2e/fleet e2e/flood e2e/laravel6 e2e/cluster e2e/containers,$(E2E)))

# These tests build and run the binary, so Go's test cache cannot tell when they are stale.
test/%:
	@cd $* && $(TEST) -count=1 -skip '^TestPromise$$' $(SAMPLE) .

# "make long SUITE=sdks" runs the rest.
test/e2e/oracle: SAMPLE = -run '^TestTokens$$|^TestNodeSDKs/^(github|shopify|paddle|adyen)$$'

# The URL sweep and e2e/vps cover these URLs. "make long SUITE=whole" tries them on current Laravel.
test/e2e/urls: SAMPLE = -skip '^TestURLVariants'

# CI also runs this sample of the tests on current PHP and Laravel. It is not part of "make test-all",
# because Debian's testing suite cannot be pinned to a version.
LARAVEL_SAMPLE := Test(Laravel.*|Once|Agent|PHPUnit|EffectDetection|WhatCountsAsAChange|TrackedHandlerNeverRepeatsAChange|InterruptedWebhookTakesEffectOnce|Competing.*|Tra.*JobOutcomes)
LARAVEL_SAMPLE_FILES := e2e/queue/{completion,differential,start}_test.go
test-laravel: test-servers
	workers=$$(grep -ho '^func Test\w*' $(LARAVEL_SAMPLE_FILES) | cut -d' ' -f2 | paste -sd'|'); \
	cd e2e && $(CURDIR)/scripts/with-laravel current $(TEST) -count=1 -run "^($(LARAVEL_SAMPLE)|$$workers)\$$" ./webhooks ./recovery ./traffic ./queue ./agent
