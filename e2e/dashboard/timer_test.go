package dashboard

import (
	"os"
	"strings"
	"testing"

	"oncegate/e2e/vps"
)

// The packaged systemd timer sends one notification when oncegate has stopped, and another when
// oncegate is running again.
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
	m.Write(t, "/etc/nginx/sites-enabled/default", `log_format body escape=none $request_body;
		server {
			listen 127.0.0.1:8000;
			location / { return 200; }
			location /chat { access_log /run/posted body; proxy_pass http://127.0.0.1:8000/; }
		}`)
	m.Run(t, `chmod +x /usr/bin/oncegate; mkdir -p /etc/oncegate; echo CHAT=http://127.0.0.1:8000/chat >/etc/oncegate/env
		echo '{version: 1, upstream: "http://127.0.0.1:8000", notify: "${CHAT}", store_timeout: 20s,
			routes: {stripe: {path: /hook, provider: stripe, secrets: whsec_of_these_tests_only}}}' | tr -d '\t' >/etc/oncegate/oncegate.yaml
		systemctl daemon-reload; systemctl start nginx oncegate
		until oncegate healthcheck; do sleep 0.1; done
		systemctl enable --now oncegate-attention.timer; systemctl stop oncegate-attention.timer
		systemctl start oncegate-attention; test ! -s /run/posted`)
	posted := m.Run(t, `systemctl stop oncegate; ! systemctl start oncegate-attention
		systemctl start oncegate; until oncegate healthcheck; do sleep 0.1; done
		systemctl start oncegate-attention; systemctl stop nginx; cat /run/posted`)
	if !strings.Contains(posted, `"problems":[{"kind":"stopped"`) || !strings.Contains(posted, `"resolved":[{"kind":"stopped"`) {
		t.Errorf("posted: %s", posted)
	}
}
