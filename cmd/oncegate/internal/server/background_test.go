package server

import (
	"maps"
	"testing"
	"time"

	"oncegate/config"
)

// retryWindows must include routes that are off. Otherwise turning a route off would silence
// the alerts about its unknown events.
func TestRetryWindows(t *testing.T) {
	const hour = time.Hour
	got := retryWindows(&config.Config{Routes: []*config.Route{
		{Name: "stripe", Scope: "stripe", Mode: config.ModeOff, RetriesFor: 72 * hour},
		{Name: "github", Scope: "code", Mode: config.ModeObserve, RetriesFor: hour},
		{Name: "gitlab", Scope: "code", Mode: config.ModeEnforce, RetriesFor: 2 * hour},
	}})
	if want := map[string]time.Duration{"stripe": 72 * hour, "code": 2 * hour}; !maps.Equal(got, want) {
		t.Errorf("retryWindows = %v, want %v", got, want)
	}
}
