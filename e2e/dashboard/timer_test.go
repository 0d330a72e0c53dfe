package dashboard

import (
	"os"
	"strings"
	"testing"

	"oncegate/e2e/vps"
)

// The packaged systemd timer sends a notification about a held event.
func TestAttentionTimer(t *testing.T) {
	t.Parallel()
	m := vps.Boot(t)
	files := map[string]string{binary.Path(t): "/usr/bin/oncegate"}
	for _, unit := range []string{"oncegate.service", "oncegate-attention.service", "oncegate-attention.timer"} {
		files["../../deploy/linux/"+unit] = "/etc/systemd/system/" + unit
	}
	for from, to := range files {
		content, err := os.ReadFile(from)
		if err != nil {
			t.Fatal(err)
		}
		m.Write(t, to, string(content))
	}
	m.Write(t, "/usr/local/bin/mail", "#!/bin/sh\n(printf '%s|' \"$@\"; cat) >/run/mailed\n")
	m.Write(t, "/etc/nginx/sites-enabled/default", "server { listen 127.0.0.1:8000; return 500; }\n")
	m.Run(t, `chmod +x /usr/bin/oncegate /usr/local/bin/mail; mkdir -p /etc/oncegate; touch /etc/oncegate/env
		echo '{version: 1, upstream: "http://127.0.0.1:8000", state_dir: /var/lib/oncegate, on_unknown: hold, store_timeout: 20s,
			routes: {stripe: {path: /hook, provider: stripe, secrets: whsec_of_these_tests_only}}}' | tr -d '\t' >/etc/oncegate/oncegate.yaml
		systemctl daemon-reload; systemctl start nginx oncegate
		until oncegate healthcheck; do sleep 0.1; done
		systemctl enable --now oncegate-attention.timer; systemctl stop oncegate-attention.timer
		systemctl start oncegate-attention; test ! -e /run/mailed`)
	mailed := m.Run(t, "! oncegate send --route stripe; ! systemctl start oncegate-attention; cat /run/mailed")
	if !strings.Contains(mailed, "-s|1 event needs attention|root|") || !strings.Contains(mailed, "stripe: 1 event; the app responded with an error; sender stops retrying in 2d23h") {
		t.Errorf("mailed: %s", mailed)
	}
	m.Write(t, "/etc/oncegate/attention", `NOTIFY='printf %s "$JSON" >/run/posted'`+"\n")
	if posted := m.Run(t, "! systemctl start oncegate-attention; cat /run/posted"); !strings.Contains(posted, `{"text":"1 event needs`) {
		t.Errorf("posted: %s", posted)
	}
}
