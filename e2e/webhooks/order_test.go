package webhooks

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// buyers is the number of buyers who check out at the same time.
const buyers = 20

const (
	orderTop = `
namespace: shop
store_timeout: 1m
lease: 5m
objects:
  subscription: {wait: 1m, on_timeout: reject}
  checkout: {wait: 1m}
  mollie: {wait: 1m}
  razorpay: {wait: 1m}
pages:
  paid: {path: /checkout/paid, lock: {object: razorpay, key: {form: razorpay_payment_id}}}
  thanks: {path: /checkout/success, lock: {object: checkout, key: {query: session_id}}}
`
	orderRoutes = `
  mollie: {path: /mollie, provider: mollie-classic}
  razorpay: {path: /razorpay, provider: razorpay, secrets: ` + harness.Secret + `, lock: auto}
  stripe:
    path: /stripe/webhook
    provider: stripe
    secrets: ` + harness.Secret + `
    lock:
      - {when: {json: /type, in: [customer.subscription.created, customer.subscription.updated]}, object: subscription, key: {json: /data/object/id}}
      - {when: {json: /type, equals: checkout.session.completed}, object: checkout, key: {json: /data/object/id}}
`
)

// An orderFixture sends events about one object to the shop, either through two replicas or,
// if gates is nil, directly.
type orderFixture struct {
	*testing.T
	shop   *harness.Shop
	gates  []*harness.Gate
	sender *harness.Sender
	id     string
}

func TestOrder(t *testing.T) {
	t.Parallel()
	shop, postgres, sender := harness.NewShop(t, harness.ShopOptions{Overlay: "testdata/order", Children: 2 * buyers}), servers.Postgres(t), harness.NewSender()
	defer sender.Close()
	c := harness.Config{Upstream: shop.URL, Top: fmt.Sprintf("%sstore: {url: %q}", orderTop, postgres.URL(postgres.Database(t))), Routes: orderRoutes}
	gates := []*harness.Gate{binary.Serve(t, c), binary.Serve(t, c)}
	for _, c := range []struct {
		name          string
		play          func(*orderFixture) string
		broken, right string
	}{
		{"Cashier's created and updated events race", (*orderFixture).cashier, "active active", "active"},
		{"the return page races the webhook", (*orderFixture).returnPage, "shipped shipped", "shipped"},
		{"Mollie calls twice at once, and again for the refund", (*orderFixture).notifications, "recalled recalled", "recalled"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := c.play(&orderFixture{t, shop, nil, sender, rand.Text()}); got != c.broken {
				t.Errorf("without oncegate the rows are %q, want %q", got, c.broken)
			}
			if got := c.play(&orderFixture{t, shop, gates, sender, rand.Text()}); got != c.right {
				t.Errorf("with oncegate the rows are %q, want %q", got, c.right)
			}
		})
	}
	t.Run("each buyer's form races their webhook", func(t *testing.T) {
		if got := (&orderFixture{t, shop, nil, sender, ""}).rush(2); got != 2*buyers {
			t.Errorf("without oncegate: got %d orders, want %d", got, 2*buyers)
		}
		if got := (&orderFixture{t, shop, gates, sender, ""}).rush(1); got != buyers {
			t.Errorf("with oncegate: got %d orders, want %d", got, buyers)
		}
	})
	t.Run("store locks lists a killed replica's object lock", func(t *testing.T) {
		(&orderFixture{t, shop, gates, sender, rand.Text()}).killedHolder()
	})
}

func (r *orderFixture) cashier() string {
	r.race(r.event(0, "customer.subscription.created", "active"), r.event(1, "customer.subscription.updated", "active"))
	return r.rows("subscriptions")
}

func (r *orderFixture) returnPage() string {
	r.race(r.event(0, "checkout.session.completed", "complete"), r.get(r.site(1)+"/checkout/success?session_id="+r.id))
	return r.rows("shipments")
}

func (r *orderFixture) notifications() string {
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

// rush sends every buyer's form and webhook at once, to different replicas, and returns the number of
// orders. No request may insert until each buyer's order has been looked for the given number of times.
func (r *orderFixture) rush(looks int) (orders int) {
	var all []*orderFixture
	var responses []<-chan harness.Response
	for i := range buyers {
		buyer := &orderFixture{r.T, r.shop, r.gates, r.sender, "pay_" + rand.Text()}
		all = append(all, buyer)
		buyer.write("slow", "")
		form, _ := http.NewRequest(http.MethodPost, r.site(i%2)+"/checkout/paid", strings.NewReader("razorpay_payment_id="+buyer.id))
		form.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		responses = append(responses, r.start(buyer.captured(1-i%2)), r.start(form))
	}
	for _, buyer := range all {
		testenv.Eventually(r.T, "the buyer's order has been looked for", func() bool { return buyer.readCount() >= looks })
	}
	for _, buyer := range all {
		os.Remove(buyer.file("slow"))
	}
	for _, response := range responses {
		r.ok(response)
	}
	for _, buyer := range all {
		orders += len(strings.Fields(buyer.rows("shipments")))
	}
	return orders
}

// captured returns Razorpay's payment.captured event.
func (r *orderFixture) captured(replica int) *http.Request {
	body := fmt.Sprintf(`{"event":"payment.captured","payload":{"payment":{"entity":{"id":%q,"order_id":"order_%[1]s"}}}}`, r.id)
	mac := hmac.New(sha256.New, []byte(harness.Secret))
	mac.Write([]byte(body))
	req, _ := http.NewRequest(http.MethodPost, r.site(replica)+"/razorpay", strings.NewReader(body))
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("X-Razorpay-Event-Id", rand.Text())
	req.Header.Set("X-Razorpay-Signature", hex.EncodeToString(mac.Sum(nil)))
	return req
}

func (r *orderFixture) killedHolder() {
	r.write("slow", "")
	r.start(r.event(0, "customer.subscription.created", "incomplete"))
	testenv.Eventually(r.T, "the handler has started", func() bool { return r.readCount() == 1 })
	r.gates[0].Kill(r.T)
	os.Remove(r.file("slow"))
	r.start(r.event(1, "customer.subscription.updated", "active"))
	testenv.Eventually(r.T, "the next event waits", func() bool { return strings.Contains(r.command("events", "list", "--cause", "waiting"), "evt_") })
	if out := r.command("store", "locks"); !strings.Contains(out, r.id+"  delivery: stripe:evt_") {
		r.Errorf("store locks does not list the lock:\n%s", out)
	}
	if out := r.command("events", "list", "--json") + r.command("status"); strings.Contains(out, "oncegate:") {
		r.Errorf("internal records are shown as events:\n%s", out)
	}
}

// race pauses the first request between its database read and write, and sends the second.
// The first request resumes once the second has either read the same row or is waiting for
// the object lock.
func (r *orderFixture) race(first, second *http.Request) {
	reads := func() float64 {
		if r.gates == nil {
			return 0
		}
		return r.gates[1].Metric(r.T, "oncegate_store_round_trip_duration_seconds", "op=read")
	}
	r.write("slow", "")
	a := r.start(first)
	testenv.Eventually(r.T, "the first request has read the row", func() bool { return r.readCount() == 1 })
	before, b := reads(), r.start(second)
	testenv.Eventually(r.T, "the second request has read the row or is waiting", func() bool { return r.readCount() == 2 || reads() > before+5 })
	os.Remove(r.file("slow"))
	r.ok(a)
	r.ok(b)
}

func (r *orderFixture) site(replica int) string {
	if r.gates == nil {
		return r.shop.URL
	}
	return r.gates[replica].URL
}

func (r *orderFixture) event(replica int, kind, status string) *http.Request {
	body := fmt.Sprintf(`{"id":"evt_%s","type":%q,"data":{"object":{"id":%q,"status":%q}}}`, rand.Text(), kind, r.id, status)
	req, _ := http.NewRequest(http.MethodPost, r.site(replica)+harness.WebhookPath, strings.NewReader(body))
	req.Header = harness.Event{Body: []byte(body)}.Delivery().Header
	return req
}

func (r *orderFixture) get(url string) *http.Request {
	req, _ := http.NewRequest(http.MethodGet, url, nil)
	return req
}

func (r *orderFixture) start(req *http.Request) <-chan harness.Response {
	resp := make(chan harness.Response, 1)
	go func() { resp <- r.sender.Do(req) }()
	return resp
}

func (r *orderFixture) ok(resp <-chan harness.Response) string {
	r.Helper()
	a := <-resp
	if !a.OK() {
		r.Fatal(a)
	}
	return string(a.Body)
}

// rows returns the statuses of the object's rows in table, separated by spaces.
func (r *orderFixture) rows(table string) string {
	return r.ok(r.start(r.get(r.shop.URL + "/rows/" + table + "/" + r.id)))
}

func (r *orderFixture) file(name string) string { return r.shop.Root + "/storage/" + r.id + "." + name }

func (r *orderFixture) write(name, text string) {
	if err := os.WriteFile(r.file(name), []byte(text), 0o644); err != nil {
		r.Fatal(err)
	}
}

func (r *orderFixture) readCount() int {
	dots, _ := os.ReadFile(r.file("reads"))
	return len(dots)
}

func (r *orderFixture) command(args ...string) string {
	out, err := exec.Command(binary.Path(r.T), append(args, "--config", r.gates[1].File)...).CombinedOutput()
	if err != nil {
		r.Fatalf("oncegate %v: %v\n%s", args, err, out)
	}
	return string(out)
}
