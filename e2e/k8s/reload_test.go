package k8s

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// startPod starts the SQLite example with the given configuration and an app.
func startPod(t *testing.T, config, app string, secret map[string]string) *pod {
	t.Helper()
	m, p := configured(t, "laravel/sqlite", config), newPod(t)
	p.app(t, app)
	p.start(t, m, m.Workloads[0].Template, secret)
	return p
}

// configured builds an example with another oncegate.yaml.
func configured(t *testing.T, example, config string) *Manifests {
	t.Helper()
	m := mustBuild(t, examples+example)
	for _, c := range m.ConfigMaps {
		if _, ours := c.Data["oncegate.yaml"]; ours {
			c.Data["oncegate.yaml"] = config
		}
	}
	return m
}

const rotating = `version: 1
upstream: http://localhost:8080
routes:
  stripe:
    path: ` + harness.WebhookPath + `
    provider: stripe
    secrets: [file:/run/secrets/oncegate/stripe, file:/run/secrets/oncegate/stripe-old]
`

// deliver posts an event signed with secret. It returns the status code and Oncegate-Result.
func (p *pod) deliver(t *testing.T, event harness.Event, secret string) (int, string) {
	now := time.Now().Unix()
	mac := hmac.New(sha256.New, []byte(secret))
	fmt.Fprintf(mac, "%d.%s", now, event.Body)
	request, err := http.NewRequest(http.MethodPost, "http://127.0.0.1:9179"+harness.WebhookPath, strings.NewReader(string(event.Body)))
	if err != nil {
		t.Error(err)
		return 0, ""
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Stripe-Signature", fmt.Sprintf("t=%d,v1=%s", now, hex.EncodeToString(mac.Sum(nil))))
	response, err := p.client().Do(request)
	if err != nil {
		t.Error(err)
		return 0, ""
	}
	defer response.Body.Close()
	if _, err := io.Copy(io.Discard, response.Body); err != nil {
		t.Error(err)
	}
	return response.StatusCode, response.Header.Get("Oncegate-Result")
}

// Updating the Secret must be enough to rotate a signing secret, and no delivery may be
// rejected during the rotation.
func TestSecretRotation(t *testing.T) {
	const before, after = "whsec_before_the_change_x9", "whsec_after_the_change_x9"
	p := startPod(t, rotating, "127.0.0.1:8080", map[string]string{"stripe": before, "stripe-old": before})
	var signing sync.Mutex // guards signs, and is held through a delivery
	signs := before
	var sending sync.WaitGroup
	quit := make(chan struct{})
	sending.Go(func() {
		for n := 1; ; n++ {
			select {
			case <-quit:
				return
			case <-time.After(20 * time.Millisecond):
			}
			signing.Lock()
			status, result := p.deliver(t, harness.NewEvent(n), signs)
			signing.Unlock()
			if result != "fresh" {
				t.Errorf("event %d: %d %s", n, status, result)
			}
		}
	})

	p.volumes["oncegate-secrets"].swap(t, map[string]string{"stripe": after, "stripe-old": before})
	p.await(t, after, http.StatusOK)
	signing.Lock()
	signs = after // the provider has switched
	signing.Unlock()
	p.volumes["oncegate-secrets"].swap(t, map[string]string{"stripe": after, "stripe-old": after})
	p.await(t, before, http.StatusUnauthorized)
	close(quit)
	sending.Wait()
}

// await waits until a delivery signed with secret gets the given status.
func (p *pod) await(t *testing.T, secret string, status int) {
	t.Helper()
	event := harness.NewEvent(900000 + int(time.Now().UnixNano()%99999))
	testenv.Eventually(t, fmt.Sprint("a delivery gets status ", status), func() bool {
		got, _ := p.deliver(t, event, secret)
		return got == status
	})
}

// An updated ConfigMap is applied completely or not at all.
func TestConfigMapSwap(t *testing.T) {
	secret := map[string]string{"stripe": harness.Secret, "stripe-old": harness.Secret}
	p := startPod(t, rotating, "127.0.0.1:8080", secret)
	config := p.volumes["oncegate-config"]
	result := func(n int) string {
		_, result := p.deliver(t, harness.NewEvent(n), harness.Secret)
		return result
	}
	if got := result(1); got != "fresh" {
		t.Fatalf("at first: %s", got)
	}
	// Combine a valid change with an invalid one.
	config.swap(t, map[string]string{"oncegate.yaml": rotating + "    mode: observe\n    lease: soon\n"})
	p.reloads(t, `result="failed"`)
	if got := result(2); got != "fresh" {
		t.Errorf("after an invalid configuration: got %s, want fresh", got)
	}
	config.swap(t, map[string]string{"oncegate.yaml": rotating + "    mode: observe\n"})
	testenv.Eventually(t, "the valid configuration is applied", func() bool { return result(3) == "observed" })
}

// reloads waits until the metrics count a reload with the given label.
func (p *pod) reloads(t *testing.T, label string) {
	t.Helper()
	testenv.Eventually(t, "a reload with "+label+" is counted", func() bool {
		metrics := p.get(t, "http://127.0.0.1:9180/metrics")
		for line := range strings.Lines(metrics) {
			if strings.HasPrefix(line, "oncegate_config_reloads_total{") && strings.Contains(line, label) && !strings.HasSuffix(line, " 0\n") {
				return true
			}
		}
		return false
	})
}

// An upstream of "localhost" must work whether the app listens on IPv4 or IPv6.
func TestLocalhost(t *testing.T) {
	for _, address := range []string{"127.0.0.1:8080", "[::1]:8080"} {
		t.Run(address, func(t *testing.T) {
			p := startPod(t, rotating, address, map[string]string{"stripe": harness.Secret, "stripe-old": harness.Secret})
			if status, result := p.deliver(t, harness.NewEvent(1), harness.Secret); result != "fresh" {
				t.Errorf("got status %d and result %q, want fresh", status, result)
			}
		})
	}
}
