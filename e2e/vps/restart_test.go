package vps_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"oncegate/e2e/harness"
)

const githubSecret = "the-secret-of-github"

// addGitHubHandler gives an app in /home/forge a handler at /github, which appends each delivery's
// ID to storage/pushes. For the ID "slow", it then waits until storage/release exists.
func (f *vpsFixture) addGitHubHandler(t *testing.T, app string) {
	f.Run(t, `cd /home/forge/`+app+`
echo GITHUB_WEBHOOK_SECRET=`+githubSecret+` >> .env
cat >> routes/webhooks.php <<'END'
Route::post('github', function () {
    $id = request()->header('X-GitHub-Delivery');
    file_put_contents(storage_path('pushes'), "$id\n", FILE_APPEND);
    while ($id === 'slow' && !file_exists(storage_path('release'))) {
        usleep(50000);
    }
});
END`)
}

// githubPush returns a delivery with a commit message of the given size.
func githubPush(id string, size int) harness.Delivery {
	body := fmt.Appendf(nil, `{"after":%q,"message":%q}`, id, strings.Repeat("m", size))
	header := http.Header{}
	header.Set("Content-Type", "application/json")
	header.Set("X-GitHub-Event", "push")
	header.Set("X-GitHub-Delivery", id)
	header.Set("X-Hub-Signature-256", "sha256="+hexHMAC(githubSecret, string(body)))
	return harness.Delivery{Header: header, Body: body}
}

// push sends a delivery once, as GitHub does, and fails the test unless the inbox accepts it.
func (f *vpsFixture) push(t *testing.T, id string) {
	t.Helper()
	resp := f.sender.Send(t.Context(), "https://shop.example/github", githubPush(id, 0))
	if !resp.OK() || resp.Result() != "accepted" {
		t.Fatalf("delivery %s got %v, want 200 accepted", id, resp)
	}
}

// restartDuringSlowHandler restarts oncegate while an inbox's handler runs. GitHub never retries, so
// a delivery that is refused meanwhile is lost. It needs addGitHubHandler, and a route for that handler.
func (f *vpsFixture) restartDuringSlowHandler(t *testing.T) {
	f.Run(t, `sed -i '/^  github:/a\    mode: inbox' /etc/oncegate/oncegate.yaml; systemctl restart oncegate`)
	retryUntilSuccess(t, f.Machine, "oncegate healthcheck")
	sent := []string{"slow"}
	f.push(t, "slow")
	retryUntilSuccess(t, f.Machine, "grep slow /home/forge/shop/storage/pushes")

	f.Run(t, "systemctl restart --no-block oncegate")
	const stopping = "systemctl show --property SubState oncegate | grep stop-sigterm"
	retryUntilSuccess(t, f.Machine, stopping)
	for i := range 10 {
		id := fmt.Sprint("push-", i)
		sent = append(sent, id)
		f.push(t, id)
		f.push(t, id) // someone has pressed Redeliver
	}
	f.Run(t, stopping+"; touch /home/forge/shop/storage/release")

	retryUntilSuccess(t, f.Machine, fmt.Sprintf(`oncegate events list --scope github --status done --json | tee done.json
test $(wc -l < done.json) = %d`, len(sent)))
	ran := strings.Fields(f.Run(t, "cat /home/forge/shop/storage/pushes"))
	slices.Sort(ran)
	slices.Sort(sent)
	if !slices.Equal(ran, sent) {
		t.Errorf("the handler ran for %q, want %q", ran, sent)
	}
}

// killAndRedeliver ends a site's oncegate with each signal. systemd must start it again, and an event
// that was done before the signal must not run again. app is the site's folder in /home/forge.
func (f *vpsFixture) killAndRedeliver(t *testing.T, unit, host, app string) {
	webhookURL := "http://" + host + harness.WebhookPath
	mainPID := "systemctl show --property MainPID --value " + unit
	// Go exits with 2 after SIGABRT, as it does after a panic. oncegate exits with 0 after SIGTERM.
	for _, signal := range []string{"SIGABRT", "SIGTERM"} {
		t.Run(unit+" returns after "+signal, func(t *testing.T) {
			f.Run(t, "systemctl start "+unit) // in case the previous subtest failed
			retryUntilSuccess(t, f.Machine, "oncegate healthcheck --site "+host)
			e := f.event()
			if got := f.sender.Send(t.Context(), webhookURL, e.Delivery()); !got.OK() || got.Result() != "fresh" {
				t.Fatalf("the first delivery got %v, want 200 fresh", got)
			}

			oldPID := strings.TrimSpace(f.Run(t, mainPID))
			f.Run(t, "systemctl kill --signal "+signal+" "+unit)
			retryUntilSuccess(t, f.Machine, "test $("+mainPID+") != "+oldPID+"; oncegate healthcheck --site "+host)

			if got := f.sender.Send(t.Context(), webhookURL, e.Delivery()); !got.OK() || got.Result() != "replay" {
				t.Errorf("the duplicate got %v, want 200 replay", got)
			}
			if got := f.payments(t, app, e.ID); got != 1 {
				t.Errorf("the event made %d payments, want 1", got)
			}
		})
	}
}
