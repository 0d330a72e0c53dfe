package testenv

import (
	"strings"
	"testing"
	"time"
)

// WaitLimit is the timeout for a condition that a test expects to become true.
const WaitLimit = time.Minute

// Eventually polls cond until it returns true, and fails the test after [WaitLimit]. The
// argument named what describes the condition in the failure message.
func Eventually(t testing.TB, what string, cond func() bool) {
	t.Helper()
	EventuallyWithin(t, WaitLimit, what, cond)
}

// EventuallyWithin is like [Eventually], for a condition that may take longer than [WaitLimit].
func EventuallyWithin(t testing.TB, limit time.Duration, what string, cond func() bool) {
	t.Helper()
	end := time.Now().Add(limit)
	for pause := time.Millisecond; !cond(); pause = min(pause*3/2, 100*time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("timed out waiting for condition: %s", what)
		}
		time.Sleep(pause)
	}
}

// LongStoreTimeout returns a top-level YAML line that raises store_timeout, so that a busy
// machine does not look like a store outage. It returns "" if config already sets
// store_timeout, or sets lease, which limits store_timeout.
func LongStoreTimeout(config string) string {
	if strings.Contains(config, "store_timeout:") || strings.Contains(config, "lease:") {
		return ""
	}
	return "store_timeout: 20s\n"
}
