package lifecycle

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stripe/stripe-go/v87/webhook"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// A deployment runs oncegate in a zero-downtime deployment layout. It reads its
// configuration and .env through a "current" symlink to the active release.
type deployment struct {
	*harness.Gate
	dir  string
	conf string // configuration template that contains upstreamMark
}

const upstreamMark = "http://upstream"

// dotenvRoute is the shop's route, with its secret from the .env file.
const dotenvRoute = `
  stripe:
    path: ` + harness.WebhookPath + `
    provider: stripe
    secrets: ${STRIPE_WEBHOOK_SECRET}
`

// deploy starts oncegate with release 1.
func deploy(t *testing.T, upstream string) *deployment {
	t.Helper()
	d := &deployment{dir: testenv.Dir(t)}
	d.Gate = binary.Serve(t, harness.Config{
		Upstream: upstreamMark, Routes: dotenvRoute, EnvFile: d.dir + "/current/.env",
		Install: func(yaml string) string {
			d.conf = yaml
			d.release(t, 1, strings.Replace(yaml, upstreamMark, upstream, 1), harness.Secret)
			return d.dir + "/current/oncegate.yaml"
		},
	})
	return d
}

func (d *deployment) args() []string {
	return []string{"--config", d.dir + "/current/oncegate.yaml", "--env-file", d.dir + "/current/.env"}
}

// release writes release n and atomically switches the symlink to it.
func (d *deployment) release(t *testing.T, n int, conf, secret string) {
	t.Helper()
	folder := fmt.Sprintf("%s/releases/%d", d.dir, n)
	if err := os.MkdirAll(folder, 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"oncegate.yaml": conf, ".env": "STRIPE_WEBHOOK_SECRET=" + secret + "\n"} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink(folder, d.dir+"/next"); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(d.dir+"/next", d.dir+"/current"); err != nil {
		t.Fatal(err)
	}
}

// reloads waits until at least n reloads have had the given result.
func (d *deployment) reloads(t *testing.T, result string, n float64) {
	t.Helper()
	testenv.Eventually(t, fmt.Sprintf("%v reloads that were %s", n, result), func() bool {
		return d.Metric(t, "oncegate_config_reloads_total", "result="+result) >= n
	})
}

// signedWith returns a delivery of e that is signed with secret.
func signedWith(e harness.Event, secret string) harness.Delivery {
	d := e.Delivery()
	d.Header.Set("Stripe-Signature", webhook.GenerateTestSignedPayload(&webhook.UnsignedPayload{
		Payload: e.Body, Secret: secret, Timestamp: time.Now(),
	}).Header)
	return d
}

// TestReload changes the configuration under a running oncegate.
func TestReload(t *testing.T) {
	respondWith := func(text string) func(*harness.Request) harness.Reply {
		return func(*harness.Request) harness.Reply { return harness.Reply{Body: []byte(text)} }
	}
	sender := harness.NewSender()
	defer sender.Close()

	t.Run("a deploy swaps a link", func(t *testing.T) {
		app := harness.NewApp(t, testenv.Port(t), respondWith("ok"))
		d := deploy(t, app.URL)
		url := d.URL + harness.WebhookPath
		const rotated = "whsec_of_the_second_release"
		d.release(t, 2, strings.Replace(d.conf, upstreamMark, app.URL, 1), rotated)
		d.reloads(t, "done", 1)
		if resp := sender.Send(t.Context(), url, signedWith(harness.NewEvent(1), rotated)); resp.Result() != "fresh" {
			t.Errorf("with the new release's secret: %v", resp)
		}
		if resp := sender.Send(t.Context(), url, harness.NewEvent(2).Delivery()); resp.Result() != "unverified" {
			t.Errorf("with the old release's secret: %v", resp)
		}
	})

	t.Run("a running attempt keeps its old settings", func(t *testing.T) { testReloadDuringAttempt(t, respondWith, sender) })

	t.Run("an invalid file is reported and not applied", func(t *testing.T) { testReloadInvalidFile(t, respondWith, sender) })

	t.Run("a change that needs a restart is rejected", func(t *testing.T) {
		app := harness.NewApp(t, testenv.Port(t), respondWith("ok"))
		d := deploy(t, app.URL)
		moved := strings.Replace(strings.Replace(d.conf, upstreamMark, app.URL, 1), "state_dir: ", "state_dir: /nowhere", 1)
		d.release(t, 2, moved, harness.Secret)
		d.reloads(t, "failed", 1)
		testenv.Eventually(t, "the error is logged", func() bool { return len(d.Log("state_dir", "requires a restart")) > 0 })
	})

	t.Run("SIGHUP", func(t *testing.T) {
		app := harness.NewApp(t, testenv.Port(t), respondWith("ok"))
		d := deploy(t, app.URL)
		d.Signal(t, syscall.SIGHUP)
		d.reloads(t, "done", 1)
	})
}

func testReloadDuringAttempt(t *testing.T, respondWith func(text string) func(*harness.Request) harness.Reply, sender *harness.Sender) {
	began, goOn := make(chan struct{}), make(chan struct{})
	letGo := sync.OnceFunc(func() { close(goOn) })
	old := harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply {
		close(began)
		<-goOn
		return harness.Reply{Body: []byte("old")}
	})
	t.Cleanup(letGo) // must run before the app's cleanup, which waits for the handler
	newer := harness.NewApp(t, testenv.Port(t), respondWith("new"))
	d := deploy(t, old.URL)
	url := d.URL + harness.WebhookPath
	responses := make(chan harness.Response, 1)
	go func() { responses <- sender.Send(t.Context(), url, harness.NewEvent(1).Delivery()) }()
	<-began
	d.release(t, 2, strings.Replace(d.conf, upstreamMark, newer.URL, 1)+"    mode: observe\n", harness.Secret)
	d.reloads(t, "done", 1)
	if resp := sender.Send(t.Context(), url, harness.NewEvent(2).Delivery()); resp.Result() != "observed" || string(resp.Body) != "new" {
		t.Errorf("after the reload: %v", resp)
	}
	letGo()
	if resp := <-responses; resp.Result() != "fresh" || string(resp.Body) != "old" {
		t.Errorf("the attempt that started before the reload: %v", resp)
	}
	d.release(t, 3, strings.Replace(d.conf, upstreamMark, newer.URL, 1), harness.Secret)
	d.reloads(t, "done", 2)
	if resp := sender.Send(t.Context(), url, harness.NewEvent(1).Delivery()); resp.Result() != "replay" || string(resp.Body) != "old" {
		t.Errorf("duplicate after switching back to enforce: %v", resp)
	}
}

func testReloadInvalidFile(t *testing.T, respondWith func(text string) func(*harness.Request) harness.Reply, sender *harness.Sender) {
	app := harness.NewApp(t, testenv.Port(t), respondWith("ok"))
	d := deploy(t, app.URL)
	// Combine a valid change with an invalid route. Neither may be applied.
	wrong := strings.Replace(d.conf, upstreamMark, app.URL, 1) + "    mode: observe\n  second: {path: /second, provider: strype}\n"
	d.release(t, 2, wrong, harness.Secret)
	d.reloads(t, "failed", 1)
	for i := range 2 {
		want := []string{"fresh", "replay"}[i]
		if resp := sender.Send(t.Context(), d.URL+harness.WebhookPath, harness.NewEvent(1).Delivery()); resp.Result() != want {
			t.Errorf("after the failed reload: %v, want %s", resp, want)
		}
	}
	testenv.Eventually(t, "the error is logged", func() bool {
		return len(d.Log(`"level":"ERROR"`, "configuration reload failed", "did you mean stripe")) > 0
	})
	check := exec.Command(binary.Path(t), append([]string{"check"}, d.args()...)...)
	out, err := check.CombinedOutput()
	if check.ProcessState.ExitCode() != 3 || !strings.Contains(string(out), "oncegate.yaml:15: routes.second.provider") {
		t.Errorf("check: %v\n%s", err, out)
	}
	// SIGHUP rereads the file and fails again.
	d.Signal(t, syscall.SIGHUP)
	d.reloads(t, "failed", 2)
}

// A database password from a Laravel .env file must work in the store URL even if it needs
// escaping, and must never be printed.
func TestPasswordInAnEnvFile(t *testing.T) {
	const password = "p@ss/w#rd"
	dotenv := dotenvWithDatabase(t, password)

	shop := harness.NewShop(t, harness.ShopOptions{Work: time.Millisecond})
	home := testenv.Dir(t)
	if err := os.WriteFile(home+"/.env", []byte(dotenv), 0o600); err != nil {
		t.Fatal(err)
	}
	gate := binary.Serve(t, harness.Config{
		Upstream: shop.URL, Routes: dotenvRoute, EnvFile: home + "/.env",
		Top: "namespace: shop\nstore: postgres://${DB_USERNAME}:${DB_PASSWORD}@${DB_HOST}:${DB_PORT}/${DB_DATABASE}?sslmode=disable",
	})
	args := []string{"--config", gate.File, "--env-file", home + "/.env"}

	printed := ""
	for _, command := range []string{"check", "doctor", "send"} {
		out, err := exec.Command(binary.Path(t), append([]string{command}, args...)...).CombinedOutput()
		if err != nil {
			t.Errorf("oncegate %s: %v\n%s", command, err, out)
		}
		printed += string(out)
	}
	if !strings.Contains(printed, "fresh") || shop.Payments(t) != 1 {
		t.Errorf("the shop made %d payments; the commands printed:\n%s", shop.Payments(t), printed)
	}
	if !strings.Contains(printed, "apart from the store's") {
		t.Errorf("doctor did not report the clock difference:\n%s", printed)
	}
	printed += string(gate.Output().Bytes())
	for _, secret := range []string{password, "p%40ss", harness.Secret} {
		if strings.Contains(printed, secret) {
			t.Errorf("%q was printed", secret)
		}
	}
}

// dotenvWithDatabase makes a database and its user, and returns a Laravel app's .env that names them.
func dotenvWithDatabase(t *testing.T, password string) string {
	server := servers.Postgres(t)
	database := server.Database(t)
	user := "forge_" + database
	server.Exec(t, database, fmt.Sprintf(`CREATE ROLE %[1]s LOGIN PASSWORD '%[2]s'; GRANT ALL ON DATABASE %[3]s TO %[1]s; GRANT ALL ON SCHEMA public TO %[1]s`, user, password, database))
	t.Cleanup(func() { server.Exec(t, database, fmt.Sprintf("DROP OWNED BY %[1]s; DROP ROLE %[1]s", user)) })
	return fmt.Sprintf(`APP_NAME="The Shop"
APP_URL=https://shop.example   # with a comment
export DB_HOST=127.0.0.1
DB_PORT=%d
DB_DATABASE=%s
DB_USERNAME=%s
DB_PASSWORD="%s"
REDIS_PASSWORD=null
STRIPE_WEBHOOK_SECRET='%s'
`, server.Port, database, user, password, harness.Secret)
}
