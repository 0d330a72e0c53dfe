package dashboard

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/go-rod/rod"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

var (
	binary  harness.Binary
	servers testenv.Set
)

func TestMain(m *testing.M) { os.Exit(binary.Run(m, servers.Run)) }

const (
	token         = "0123456789abcdef0123456789abcdef"
	readOnlyToken = "fedcba9876543210fedcba9876543210"
)

type gate struct {
	*harness.Gate
	t *testing.T
}

// serve starts oncegate with extra top-level settings and extra settings for the stripe
// route.
func serve(t *testing.T, upstream, more string, route ...string) *gate {
	return &gate{t: t, Gate: binary.Serve(t, harness.Config{
		Upstream: upstream,
		Top: fmt.Sprintf("namespace: shop\non_unknown: hold\nstore_timeout: 20s\nadmin_tokens: {ops: {token: %s}, eye: {token: %s, read_only: true}}\n%s",
			token, readOnlyToken, more),
		Routes: harness.StripeRoute + "    " + strings.Join(append(route, ""), "\n    ") + `tags:
      order: {json: /data/object/metadata/order}
  connect: {path: /connect, provider: stripe, mode: observe, secrets: ` + harness.Secret + "}\n",
	})}
}

// report returns the delivery counts of the last 24 hours, as JSON.
func (g *gate) report() []byte { return g.AdminGet(g.t, token, "/v1/report") }

// failingApp starts an app that echoes the request body with status 500.
func failingApp(t *testing.T) string {
	return harness.NewApp(t, testenv.Port(t), func(r *harness.Request) harness.Reply {
		return harness.Reply{Status: 500, Header: []string{"Content-Type: text/html"}, Body: r.Body}
	}).URL
}

func (g *gate) tab(browser *rod.Browser, person, path string) *tab {
	tb := newTab(g.t, browser, g.Admin)
	tb.open(path)
	tb.login(person, token)
	return tb
}

// payment returns an event for 49 EUR. The arguments are inserted into JSON without
// escaping.
func payment(id, order string) harness.Delivery {
	return harness.Event{Body: fmt.Appendf(nil,
		`{"id":"%s","type":"payment_intent.succeeded","data":{"object":{"amount":4900,"currency":"eur","customer":"cus_R4nT8k","metadata":{"order":"%s"}}}}`, id, order)}.Delivery()
}

func order(n int) harness.Delivery { return payment(fmt.Sprint("evt_3Q8xLk", n), fmt.Sprint(n)) }

func forged() harness.Delivery {
	d := order(1)
	d.Body = order(2).Body
	return d
}

func (g *gate) deliver(d harness.Delivery, want string) {
	g.t.Helper()
	g.deliverTo(harness.WebhookPath, d, want)
}

func (g *gate) deliverTo(path string, d harness.Delivery, want string) {
	g.t.Helper()
	if response := g.send(path, d); response.Err != nil || want != "" && response.Result() != want {
		g.t.Errorf("got %v, want %s", response, want)
	}
}

func (g *gate) send(path string, d harness.Delivery) harness.Response {
	sender := harness.NewSender()
	defer sender.Close()
	return sender.Send(g.t.Context(), g.URL+path, d)
}

// cli runs a command and returns its output, ignoring the exit status.
func (g *gate) cli(args ...string) string {
	cmd := exec.Command(binary.Path(g.t), append(args, "--admin", g.Admin)...)
	cmd.Env = append(os.Environ(), "ONCEGATE_ADMIN_TOKEN="+token)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		g.t.Fatal(err)
	}
	return string(out)
}

// waitForLog waits until the delivery log contains the given number of deliveries.
func (g *gate) waitForLog(want int) {
	g.t.Helper()
	testenv.EventuallyWithin(g.t, waitLimit, "the delivery log", func() bool {
		var page struct{ Events []struct{ Deliveries int } }
		err, sum := json.Unmarshal(g.AdminGet(g.t, token, "/v1/events?recent=true&limit=1000"), &page), 0
		for _, r := range page.Events {
			sum += r.Deliveries
		}
		return err == nil && sum == want
	})
}
