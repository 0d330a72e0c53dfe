package page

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

// serve starts one with more settings: at the top, and on the route stripe.
func serve(t *testing.T, upstream, more string, route ...string) *gate {
	return &gate{t: t, Gate: binary.Serve(t, harness.Config{
		Upstream: upstream,
		Top: fmt.Sprintf("namespace: shop\non_unknown: hold\nstore_timeout: 20s\nadmin_tokens: {ops: {token: %s}, eye: {token: %s, read_only: true}}\n%s",
			token, readOnlyToken, more),
		Routes: harness.StripeRoute + "    " + strings.Join(append(route, ""), "\n    ") + `tags:
      order: {json: /data/object/metadata/order}
      amount_minor: {json: /data/object/amount}
      currency: {json: /data/object/currency}
  connect: {path: /connect, provider: stripe, mode: observe, secrets: ` + harness.Secret + "}\n",
	})}
}

// failingApp answers 500, with what it was sent.
func failingApp(t *testing.T) string {
	return harness.NewApp(t, testenv.Port(t), func(r *harness.Request) harness.Reply {
		return harness.Reply{Status: 500, Header: []string{"Content-Type: text/html"}, Body: r.Body}
	}).URL
}

func (g *gate) tab(browser *rod.Browser, person, path string) *tab {
	b := newTab(g.t, browser, g.Admin)
	b.open(path)
	b.login(person, token)
	return b
}

// payment is an event of 49 EUR. Its texts are put into JSON as they are.
func payment(id, order string) harness.Delivery {
	return harness.Event{Body: fmt.Appendf(nil,
		`{"id":"%s","type":"payment_intent.succeeded","data":{"object":{"amount":4900,"currency":"eur","metadata":{"order":"%s"}}}}`, id, order)}.Delivery()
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
	if answer := g.send(path, d); answer.Err != nil || want != "" && answer.Result() != want {
		g.t.Errorf("answered %v, want %s", answer, want)
	}
}

func (g *gate) send(path string, d harness.Delivery) harness.Answer {
	sender := harness.NewSender()
	defer sender.Close()
	return sender.Send(g.t.Context(), g.URL+path, d)
}

// cli returns what a command prints, whatever it ends with.
func (g *gate) cli(args ...string) string {
	cmd := exec.Command(binary.Path(g.t), append(args, "--admin", g.Admin)...)
	cmd.Env = append(os.Environ(), "ONCEGATE_ADMIN_TOKEN="+token)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		g.t.Fatal(err)
	}
	return string(out)
}

// evidenced waits until evidence has so many deliveries.
func (g *gate) evidenced(want int) {
	g.t.Helper()
	eventually(g.t, "evidence", func() bool {
		var stats struct{ Routes []struct{ Deliveries int } }
		err, sum := json.Unmarshal([]byte(g.cli("stats", "--json")), &stats), 0
		for _, r := range stats.Routes {
			sum += r.Deliveries
		}
		return err == nil && sum == want
	})
}
