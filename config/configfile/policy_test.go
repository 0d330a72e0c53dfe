package configfile

import (
	"strings"
	"testing"
	"time"

	"oncegate/config"
)

// A setting that is written as 0 or false must override the inherited value.
func TestZeroOverridesInheritedPolicy(t *testing.T) {
	o := writeConfig(t, `
upstream: http://127.0.0.1:1
max_unknown_attempts: 7
max_stored_response: 1KiB
lease: 1m
wait: 9s
namespace: shop
routes:
  inherits: {path: /a, verify: none, key: {json: /id}}
  zero: {path: /b, verify: none, key: {json: /id}, max_unknown_attempts: 0, wait: 0s, app_limit: 0s}
queues:
  enrol: {sqs: {url: "https://sqs.eu-west-1.amazonaws.com/1/enrol"}, path: /enrol}
scopes:
  jobs: {app_limit: 1h, agent: transaction}
  jobs/Zero: {agent: off, max_unknown_attempts: 0}
`)
	o.Env = append(o.Env, "ONCEGATE_MAX_STORED_RESPONSE=0")
	c, err := Load(o)
	if err != nil {
		t.Fatal(err)
	}
	inherits, zero, queue := c.Routes[0], c.Routes[1], c.Queues[0]
	jobs, zeroJobs := c.Claims.Scopes[0], c.Claims.Scopes[1]
	for name, c := range map[string]struct{ got, want any }{
		"inherited attempts":      {inherits.MaxUnknownAttempts, 7},
		"inherited wait":          {inherits.Wait, 9 * time.Second},
		"default app_limit":       {inherits.AppLimit, 2 * time.Minute},
		"zero from a variable":    {inherits.MaxStoredResponse, int64(0)},
		"route's attempts":        {zero.MaxUnknownAttempts, 0},
		"route's wait":            {zero.Wait, time.Duration(0)},
		"route's app_limit":       {zero.AppLimit, time.Duration(0)},
		"queue's attempts":        {queue.MaxUnknownAttempts, 0},
		"queue's lease":           {queue.Lease, time.Minute},
		"queue's wait":            {queue.Wait, queueWait},
		"parent scope's attempts": {jobs.Policy.Attempts, 7},
		"parent scope's wait":     {jobs.Wait, defaultWait},
		"parent's on_unknown":     {jobs.OnUnknown, config.UnknownHold},
		"scope's attempts":        {zeroJobs.Policy.Attempts, 0},
		"scope's app_limit":       {zeroJobs.Policy.AppLimit, time.Hour},
		"scope's transaction":     {zeroJobs.Policy.Agent, false},
		"scope's on_unknown":      {zeroJobs.OnUnknown, config.UnknownRetry},
	} {
		if c.got != c.want {
			t.Errorf("%s = %v, want %v", name, c.got, c.want)
		}
	}
}

func TestWarnsIfDuplicatesWaitLongerThanTheProvider(t *testing.T) {
	const route = "upstream: http://127.0.0.1:1\nroutes: {a: {path: /a, provider: stripe, secrets: whsec_of_these_tests_only}}\n"
	for wait, want := range map[string]bool{"10s": false, "11s": true} {
		c, err := Load(writeConfig(t, route+"wait: "+wait))
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Contains(strings.Join(c.Warnings, "\n"), "longer than the provider waits"); got != want {
			t.Errorf("wait: %s gives the warnings %q", wait, c.Warnings)
		}
	}
}
