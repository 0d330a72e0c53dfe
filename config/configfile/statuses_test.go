package configfile

import (
	"strings"
	"testing"
)

func TestSuccessMustList2xxStatuses(t *testing.T) {
	for success, want := range map[string]string{
		"[3xx]":       "success[0]: must name a redirect",
		"[200, 500]":  "success[1]: must be 2xx",
		"[2xx, -2xx]": "success: must include at least one status",
	} {
		route := "{path: /pay, verify: none, key: {json: /id}, success: " + success + "}"
		_, err := Load(writeConfig(t, "state_dir: /srv\nupstream: http://127.0.0.1:8000\nroutes: {pay: "+route+"}\n"))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("success: %s: got %v, want %q", success, err, want)
		}
	}
}
