package webhooks

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

var bearerExample = regexp.MustCompile("(?s)use a fixed token.*?```yaml\n(.*?)```")

// docker-registry gives up on a slow request and sends the event again, while the handler is
// still running. The route verifies its token as the guide to key rules describes.
func TestSenderThatTimesOutAndRetries(t *testing.T) {
	t.Parallel()
	t.Run("the app alone repeats the event", func(t *testing.T) {
		t.Parallel()
		// On a busy machine, a retry can time out too.
		if runs := pushToSlowApp(t, func(app string) string { return app }); runs < 2 {
			t.Errorf("the handler ran %d times, want at least 2", runs)
		}
	})
	t.Run("oncegate runs it once", func(t *testing.T) {
		t.Parallel()
		if runs := pushToSlowApp(t, func(app string) string { return protectRegistryHook(t, app) }); runs != 1 {
			t.Errorf("the handler ran %d times, want 1", runs)
		}
	})
}

// protectRegistryHook starts oncegate in front of the app, and returns its URL.
func protectRegistryHook(t *testing.T, app string) string {
	guide, err := os.ReadFile("../../docs/guides/keys-and-secrets.md")
	if err != nil {
		t.Fatal(err)
	}
	verify := bearerExample.FindSubmatch(guide)
	if verify == nil {
		t.Fatal("the guide has no example of a bearer token")
	}
	gate := binary.Serve(t, harness.Config{Upstream: app, Routes: `
  registry:
    path: /registry
    secrets: ` + harness.Secret + `
    each: /events
    key: {json: /id}
    ` + string(verify[1])})

	forged := harness.Delivery{Header: http.Header{"Authorization": {"Bearer guessed"}}, Body: []byte(`{"events":[{"id":"1"}]}`)}
	if resp := harness.NewSender().Send(t.Context(), gate.URL+"/registry", forged); resp.Status != http.StatusUnauthorized {
		t.Errorf("a wrong token got %s, want 401", resp)
	}
	return gate.URL
}

// pushToSlowApp causes one event, whose handler finishes only after the registry has timed out. It
// returns the number of runs once the registry has had a success. inFront receives the app's URL,
// and returns the URL that the registry calls.
func pushToSlowApp(t *testing.T, inFront func(app string) string) (runs int) {
	finish := make(chan struct{})
	app := harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply {
		select {
		case <-finish:
		case <-t.Context().Done():
		}
		return harness.Reply{}
	})
	registry := testenv.Registry(t, fmt.Sprintf(
		`{name: shop, url: "%s/registry", headers: {Authorization: [Bearer %s]}, timeout: 1s, threshold: 1, backoff: 1s}`,
		inFront(app.URL), harness.Secret))

	digest := pushBlob(t, registry.URL, "a layer")
	testenv.Eventually(t, "the handler has started", func() bool { return app.Hits(digest) > 0 })
	testenv.Eventually(t, "the registry has timed out", func() bool { return webhookCounts(t, registry).Errors > 0 })
	close(finish)
	testenv.Eventually(t, "a retry has succeeded", func() bool { return webhookCounts(t, registry).Successes > 0 })
	return app.Hits(digest)
}

// pushBlob uploads content to the registry, and returns its digest.
func pushBlob(t *testing.T, registry, content string) (digest string) {
	t.Helper()
	send := func(method, url, body string, status int) http.Header {
		req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if resp.StatusCode != status {
			t.Fatalf("%s %s: status = %d, want %d", method, url, resp.StatusCode, status)
		}
		return resp.Header
	}
	digest = fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(content)))
	upload := send(http.MethodPost, registry+"/v2/shop/blobs/uploads/", "", http.StatusAccepted).Get("Location")
	send(http.MethodPut, upload+"&digest="+digest, content, http.StatusCreated)
	return digest
}

// deliveryCounts are a registry's numbers of deliveries that got a success, and that got no response.
type deliveryCounts struct{ Successes, Errors int }

func webhookCounts(t *testing.T, registry *testenv.RegistryServer) deliveryCounts {
	t.Helper()
	resp, err := http.Get(registry.DebugURL)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var vars struct {
		Registry struct {
			Notifications struct {
				Endpoints [1]struct{ Metrics deliveryCounts }
			}
		}
	}
	if err := json.NewDecoder(resp.Body).Decode(&vars); err != nil {
		t.Fatal(err)
	}
	return vars.Registry.Notifications.Endpoints[0].Metrics
}
