package configfile

import (
	"testing"
	"time"
)

// A shutdown that took longer than the grace period would be killed before it has saved its claims.
func TestSpareStopTimeIsWhatTheGracePeriodLeaves(t *testing.T) {
	const settings = "version: 1\nupstream: http://127.0.0.1:8000\nstate_dir: /srv\ndrain_delay: 3s\ndrain_timeout: 80s\nstore_timeout: 2s\n" +
		"routes: {shop: {path: /hook, provider: stripe, secrets: whsec_of_these_tests_only}}\n"
	for grace, want := range map[string]time.Duration{
		"":                               0,
		"termination_grace_period: 95s":  0,
		"termination_grace_period: 110s": 15 * time.Second,
	} {
		c, err := Load(writeConfig(t, settings+grace))
		if err != nil {
			t.Fatal(err)
		}
		if c.SpareStopTime != want {
			t.Errorf("with %q, SpareStopTime is %s, want %s", grace, c.SpareStopTime, want)
		}
	}
}
