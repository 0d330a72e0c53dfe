package configfile

import (
	"fmt"
	"strings"
	"testing"
)

func TestLeaseMustAllowASlowRenewal(t *testing.T) {
	for _, user := range []string{
		"routes: {a: {path: /a, verify: none, key: {json: /id}, lease: %s}}",
		"scopes: {a: {app_limit: 1m, lease: %s}}",
		"queues: {a: {path: /a, sqs: {url: 'http://sqs/1/a'}, lease: %s}}",
	} {
		for lease, valid := range map[string]bool{"4s": false, "5s": false, "6s": true} {
			text := fmt.Sprintf(user, lease)
			_, err := Load(writeConfig(t, "upstream: http://app\nstate_dir: /tmp\nstore_timeout: 4s\n"+text))
			if valid != (err == nil) || !valid && !strings.Contains(err.Error(), "at least 6s") {
				t.Errorf("%s: got error %v", text, err)
			}
		}
	}
}
