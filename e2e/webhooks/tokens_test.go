package webhooks

import (
	"bytes"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

const routeToken = "token-0f3c58e9420c9a7e5d"

// gitLabPush returns a delivery that sends token in GitLab's header.
func gitLabPush(id, token string) harness.Delivery {
	return harness.Delivery{
		Header: http.Header{"Content-Type": {"application/json"}, "X-Gitlab-Event": {"Push Hook"}, "Idempotency-Key": {id}, "X-Gitlab-Token": {token}},
		Body:   fmt.Appendf(nil, `{"object_kind":"push","after":%q}`, id),
	}
}

// brevoBatch returns a delivery with one event for each ID, and a bearer token.
func brevoBatch(ids ...string) harness.Delivery {
	var items []string
	for _, id := range ids {
		items = append(items, fmt.Sprintf(`{"event":"delivered","ts_epoch":1772600767412,"message-id":%q}`, id))
	}
	return harness.Delivery{
		Header: http.Header{"Content-Type": {"application/json"}, "Authorization": {"Bearer " + routeToken}},
		Body:   []byte("[" + strings.Join(items, ",") + "]"),
	}
}

// The store has these requests only without their token, so each retry must supply it.
func TestRetrySendsTheRoutesToken(t *testing.T) {
	t.Parallel()
	const routes = `
  gitlab: {path: /gitlab, provider: gitlab, secrets: ` + routeToken + `, secondary_key: {digest: body}}
  brevo: {path: /brevo, provider: brevo, secrets: ` + routeToken + `}
`
	for name, store := range everyStore(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var broken atomic.Bool
			app := harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply {
				if broken.Load() {
					return harness.Reply{Status: http.StatusInternalServerError}
				}
				return harness.Reply{}
			})
			top := fmt.Sprintf("namespace: tokens%d\napp_limit: 0s\nstore: {url: %q}\n", testenv.Port(t), store)
			gate := binary.Serve(t, harness.Config{Upstream: app.URL, Routes: routes, Top: top})
			sender := harness.NewSender()
			defer sender.Close()
			harness.WantSuccess(t, sender.Send(t.Context(), gate.URL+"/brevo", brevoBatch("mail-1")), "fresh")
			broken.Store(true)
			sender.Send(t.Context(), gate.URL+"/brevo", brevoBatch("mail-1", "mail-2", "mail-3"))
			sender.Send(t.Context(), gate.URL+"/gitlab", gitLabPush("push-1", routeToken))
			broken.Store(false)

			for scope, want := range map[string]harness.Delivery{"brevo": brevoBatch("mail-2", "mail-3"), "gitlab": gitLabPush("push-1", routeToken)} {
				before := len(app.Requests())
				retry := exec.Command(binary.Path(t), "events", "retry", "--scope", scope, "--status", "unknown,held", "--until", time.Now().Format(time.RFC3339Nano),
					"--yes", "--reason", "repaired", "--config", gate.File)
				if out, err := retry.CombinedOutput(); err != nil {
					t.Fatalf("%s: %v\n%s", scope, err, out)
				}
				sent := app.Requests()[before:]
				if len(sent) != 1 {
					t.Fatalf("%s: the app received %d requests, want 1", scope, len(sent))
				}
				wantDelivery(t, sent[0], want)
			}
		})
	}
}

// wantDelivery checks that the app has received the body and headers of a delivery.
func wantDelivery(t *testing.T, got *harness.Request, want harness.Delivery) {
	t.Helper()
	if !bytes.Equal(got.Body, want.Body) {
		t.Errorf("the app received %s, want %s", got.Body, want.Body)
	}
	for name := range want.Header {
		if got, want := got.Header.Get(name), want.Header.Get(name); got != want {
			t.Errorf("the app received %s: %q, want %q", name, got, want)
		}
	}
}
