package e2e

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"oncegate/e2e/harness"
)

const (
	orderTop = `
namespace: shop
store_timeout: 1m
lease: 5m
objects:
  subscription: {wait: 1m, after_wait: refuse}
  checkout: {wait: 1m}
  mollie: {wait: 1m}
pages:
  thanks: {path: /checkout/success, turn: {of: checkout, key: {query: session_id}}}
`
	orderRoutes = `
  mollie: {path: /mollie, provider: mollie-classic}
  stripe:
    path: /stripe/webhook
    provider: stripe
    secrets: ` + harness.Secret + `
    turn:
      - {when: {json: /type, in: [customer.subscription.created, customer.subscription.updated]}, of: subscription, key: {json: /data/object/id}}
      - {when: {json: /type, equals: checkout.session.completed}, of: checkout, key: {json: /data/object/id}}
    newest_by: {of: subscription, value: {json: /created}, among: [customer.subscription.updated], older: discard}
    delay: {when: {json: /type, equals: payment_intent.succeeded}, for: 1s}
`
	orderDelay = time.Second
)

// An orderRig is the shop, reached directly or through two replicas, and one object in it.
type orderRig struct {
	*testing.T
	shop   *harness.Shop
	gates  []*harness.Gate
	sender *harness.Sender
	id     string
}

func TestOrder(t *testing.T) {
	t.Parallel()
	shop, postgres, sender := harness.NewShop(t, harness.ShopOptions{Overlay: "order", Children: 4}), servers.Postgres(t), harness.NewSender()
	defer sender.Close()
	c := harness.Config{Upstream: shop.URL, Top: fmt.Sprintf("%sstore: {url: %q}", orderTop, postgres.URL(postgres.Database(t))), Routes: orderRoutes}
	gates := []*harness.Gate{binary.Serve(t, c), binary.Serve(t, c)}
	for _, c := range []struct {
		name          string
		play          func(*orderRig) string
		broken, right string
	}{
		{"Cashier's created races updated", (*orderRig).cashier, "active active", "active"},
		{"the return page races the webhook", (*orderRig).returnPage, "shipped shipped", "shipped"},
		{"the webhook comes before the order is saved", (*orderRig).early, "open", "paid"},
		{"an older event comes after a newer", (*orderRig).older, "active", "canceled"},
		{"Mollie calls twice at once, and again for the refund", (*orderRig).notifications, "recalled recalled", "recalled"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := c.play(&orderRig{t, shop, nil, sender, rand.Text()}); got != c.broken {
				t.Errorf("without oncegate the rows are %q, want %q", got, c.broken)
			}
			if got := c.play(&orderRig{t, shop, gates, sender, rand.Text()}); got != c.right {
				t.Errorf("with oncegate the rows are %q, want %q", got, c.right)
			}
		})
	}
	t.Run("an operator frees the turn of a replica that was killed", func(t *testing.T) {
		(&orderRig{t, shop, gates, sender, rand.Text()}).killedHolder()
	})
}

func (r *orderRig) cashier() string {
	r.race(r.event(0, "customer.subscription.created", "active", 1), r.event(1, "customer.subscription.updated", "active", 1))
	return r.rows("subscriptions")
}

func (r *orderRig) returnPage() string {
	r.race(r.event(0, "checkout.session.completed", "complete", 1), r.get(r.site(1)+"/checkout/success?session_id="+r.id))
	return r.rows("shipments")
}

func (r *orderRig) early() string {
	sent, answer := time.Now(), r.start(r.event(0, "payment_intent.succeeded", "succeeded", 1))
	eventually(r.T, "the webhook is answered, or held back", func() bool {
		return len(answer) > 0 || r.gates != nil && time.Since(sent) > orderDelay/2
	})
	r.ok(r.start(r.get(r.shop.URL + "/place/" + r.id)))
	tooSlow := r.gates != nil && time.Since(sent) >= orderDelay
	r.ok(answer)
	if tooSlow { // of which a delay promises nothing
		r.id = rand.Text()
		return r.early()
	}
	return r.rows("orders")
}

func (r *orderRig) older() string {
	r.ok(r.start(r.event(0, "customer.subscription.updated", "canceled", 2)))
	r.ok(r.start(r.event(1, "customer.subscription.updated", "active", 1)))
	return r.rows("subscriptions")
}

func (r *orderRig) notifications() string {
	call := func(replica int) *http.Request {
		req, _ := http.NewRequest(http.MethodPost, r.site(replica)+"/mollie", strings.NewReader("id="+r.id))
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		return req
	}
	r.write("status", "paid")
	r.race(call(0), call(1))
	r.write("status", "refunded")
	r.ok(r.start(call(0)))
	return r.rows("shipments")
}

func (r *orderRig) killedHolder() {
	r.write("slow", "")
	r.start(r.event(0, "customer.subscription.created", "incomplete", 1))
	eventually(r.T, "the app works", func() bool { return r.looks() == 1 })
	r.gates[0].Kill(r.T)
	os.Remove(r.file("slow"))
	next := r.start(r.event(1, "customer.subscription.updated", "active", 2))
	eventually(r.T, "the next event waits", func() bool { return strings.Contains(r.command("claims", "ls", "--why", "waiting"), "evt_") })
	if out := r.command("turns", "ls"); !strings.Contains(out, r.id+"  delivery: stripe:evt_") {
		r.Errorf("turns ls:\n%s", out)
	}
	if out := r.command("claims", "ls", "--json") + r.command("stats"); strings.Contains(out, "oncegate:") {
		r.Errorf("what is no claim is listed or counted:\n%s", out)
	}
	r.command("turns", "free", "subscription", r.id, "--reason", "its replica is gone", "--admin", r.gates[1].Admin)
	r.ok(next)
}

// race sends the second request while the first is between its look and its write, and lets
// that go on when the second has looked too, or is seen to wait.
func (r *orderRig) race(first, second *http.Request) {
	reads := func() float64 {
		if r.gates == nil {
			return 0
		}
		return r.gates[1].Metric(r.T, "oncegate_store_round_trip_records", "op=read")
	}
	r.write("slow", "")
	a := r.start(first)
	eventually(r.T, "the first has looked", func() bool { return r.looks() == 1 })
	before, b := reads(), r.start(second)
	eventually(r.T, "the second has looked, or waits", func() bool { return r.looks() == 2 || reads() > before+5 })
	os.Remove(r.file("slow"))
	r.ok(a)
	r.ok(b)
}

func (r *orderRig) site(replica int) string {
	if r.gates == nil {
		return r.shop.URL
	}
	return r.gates[replica].URL
}

func (r *orderRig) event(replica int, kind, status string, created int) *http.Request {
	body := fmt.Sprintf(`{"id":"evt_%s","type":%q,"created":%d,"data":{"object":{"id":%q,"status":%q}}}`, rand.Text(), kind, created, r.id, status)
	req, _ := http.NewRequest(http.MethodPost, r.site(replica)+harness.WebhookPath, strings.NewReader(body))
	req.Header = harness.Event{Body: []byte(body)}.Delivery().Header
	return req
}

func (r *orderRig) get(url string) *http.Request {
	req, _ := http.NewRequest(http.MethodGet, url, nil)
	return req
}

func (r *orderRig) start(req *http.Request) <-chan harness.Answer {
	answer := make(chan harness.Answer, 1)
	go func() { answer <- r.sender.Do(req) }()
	return answer
}

func (r *orderRig) ok(answer <-chan harness.Answer) string {
	r.Helper()
	a := <-answer
	if !a.OK() {
		r.Fatal(a)
	}
	return string(a.Body)
}

// rows returns the status of each row that a table has of the object.
func (r *orderRig) rows(table string) string {
	return r.ok(r.start(r.get(r.shop.URL + "/rows/" + table + "/" + r.id)))
}

func (r *orderRig) file(name string) string { return r.shop.Root + "/storage/" + r.id + "." + name }

func (r *orderRig) write(name, text string) {
	if err := os.WriteFile(r.file(name), []byte(text), 0o644); err != nil {
		r.Fatal(err)
	}
}

func (r *orderRig) looks() int {
	dots, _ := os.ReadFile(r.file("looks"))
	return len(dots)
}

func (r *orderRig) command(args ...string) string {
	out, err := exec.Command(binary.Path(r.T), append(args, "--config", r.gates[1].File)...).CombinedOutput()
	if err != nil {
		r.Fatalf("%v: %v\n%s", args, err, out)
	}
	return string(out)
}
