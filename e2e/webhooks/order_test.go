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

func (f *orderFixture) cashier() string {
	f.race(f.event(0, "customer.subscription.created", "active"), f.event(1, "customer.subscription.updated", "active"))
	return f.rows("subscriptions")
}

func (f *orderFixture) returnPage() string {
	f.race(f.event(0, "checkout.session.completed", "complete"), f.get(f.site(1)+"/checkout/success?session_id="+f.id))
	return f.rows("shipments")
}

func (f *orderFixture) notifications() string {
	call := func(replica int) *http.Request {
		req, _ := http.NewRequest(http.MethodPost, f.site(replica)+"/mollie", strings.NewReader("id="+f.id))
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		return req
	}
	f.write("status", "paid")
	f.race(call(0), call(1))
	f.write("status", "refunded")
	f.ok(f.start(call(0)))
	return f.rows("shipments")
}

// rush sends every buyer's form and webhook at once, to different replicas, and returns the number of
// orders. No request may insert until each buyer's order has been looked for the given number of times.
func (f *orderFixture) rush(looks int) (orders int) {
	var all []*orderFixture
	var responses []<-chan harness.Response
	for i := range buyers {
		buyer := &orderFixture{f.T, f.shop, f.gates, f.sender, "pay_" + rand.Text()}
		all = append(all, buyer)
		buyer.write("slow", "")
		form, _ := http.NewRequest(http.MethodPost, f.site(i%2)+"/checkout/paid", strings.NewReader("razorpay_payment_id="+buyer.id))
		form.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		responses = append(responses, f.start(buyer.captured(1-i%2)), f.start(form))
	}
	for _, buyer := range all {
		testenv.Eventually(f.T, "the buyer's order has been looked for", func() bool { return buyer.readCount() >= looks })
	}
	for _, buyer := range all {
		os.Remove(buyer.file("slow"))
	}
	for _, response := range responses {
		f.ok(response)
	}
	for _, buyer := range all {
		orders += len(strings.Fields(buyer.rows("shipments")))
	}
	return orders
}

// captured returns Razorpay's payment.captured event.
func (f *orderFixture) captured(replica int) *http.Request {
	body := fmt.Sprintf(`{"event":"payment.captured","payload":{"payment":{"entity":{"id":%q,"order_id":"order_%[1]s"}}}}`, f.id)
	mac := hmac.New(sha256.New, []byte(harness.Secret))
	mac.Write([]byte(body))
	req, _ := http.NewRequest(http.MethodPost, f.site(replica)+"/razorpay", strings.NewReader(body))
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("X-Razorpay-Event-Id", rand.Text())
	req.Header.Set("X-Razorpay-Signature", hex.EncodeToString(mac.Sum(nil)))
	return req
}

func (f *orderFixture) killedHolder() {
	f.write("slow", "")
	f.start(f.event(0, "customer.subscription.created", "incomplete"))
	testenv.Eventually(f.T, "the handler has started", func() bool { return f.readCount() == 1 })
	f.gates[0].Kill(f.T)
	os.Remove(f.file("slow"))
	f.start(f.event(1, "customer.subscription.updated", "active"))
	testenv.Eventually(f.T, "the next event waits", func() bool { return strings.Contains(f.command("events", "list", "--cause", "waiting"), "evt_") })
	if out := f.command("store", "locks"); !strings.Contains(out, f.id+"  delivery: stripe:evt_") {
		f.Errorf("store locks does not list the lock:\n%s", out)
	}
	if out := f.command("events", "list", "--json") + f.command("status"); strings.Contains(out, "oncegate:") {
		f.Errorf("internal records are shown as events:\n%s", out)
	}
}

// race pauses the first request between its database read and write, and sends the second.
// The first request resumes once the second has either read the same row or is waiting for
// the object lock.
func (f *orderFixture) race(first, second *http.Request) {
	reads := func() float64 {
		if f.gates == nil {
			return 0
		}
		return f.gates[1].Metric(f.T, "oncegate_store_round_trip_duration_seconds", "op=read")
	}
	f.write("slow", "")
	a := f.start(first)
	testenv.Eventually(f.T, "the first request has read the row", func() bool { return f.readCount() == 1 })
	before, b := reads(), f.start(second)
	testenv.Eventually(f.T, "the second request has read the row or is waiting", func() bool { return f.readCount() == 2 || reads() > before+5 })
	os.Remove(f.file("slow"))
	f.ok(a)
	f.ok(b)
}

func (f *orderFixture) site(replica int) string {
	if f.gates == nil {
		return f.shop.URL
	}
	return f.gates[replica].URL
}

func (f *orderFixture) event(replica int, kind, status string) *http.Request {
	body := fmt.Sprintf(`{"id":"evt_%s","type":%q,"data":{"object":{"id":%q,"status":%q}}}`, rand.Text(), kind, f.id, status)
	req, _ := http.NewRequest(http.MethodPost, f.site(replica)+harness.WebhookPath, strings.NewReader(body))
	req.Header = harness.Event{Body: []byte(body)}.Delivery().Header
	return req
}

func (f *orderFixture) get(url string) *http.Request {
	req, _ := http.NewRequest(http.MethodGet, url, nil)
	return req
}

func (f *orderFixture) start(req *http.Request) <-chan harness.Response {
	resp := make(chan harness.Response, 1)
	go func() { resp <- f.sender.Do(req) }()
	return resp
}

func (f *orderFixture) ok(resp <-chan harness.Response) string {
	f.Helper()
	response := <-resp
	if !response.OK() {
		f.Fatal(response)
	}
	return string(response.Body)
}

// rows returns the statuses of the object's rows in table, separated by spaces.
func (f *orderFixture) rows(table string) string {
	return f.ok(f.start(f.get(f.shop.URL + "/rows/" + table + "/" + f.id)))
}

func (f *orderFixture) file(name string) string { return f.shop.Root + "/storage/" + f.id + "." + name }

func (f *orderFixture) write(name, text string) {
	if err := os.WriteFile(f.file(name), []byte(text), 0o644); err != nil {
		f.Fatal(err)
	}
}

func (f *orderFixture) readCount() int {
	dots, _ := os.ReadFile(f.file("reads"))
	return len(dots)
}

func (f *orderFixture) command(args ...string) string {
	out, err := exec.Command(binary.Path(f.T), append(args, "--config", f.gates[1].File)...).CombinedOutput()
	if err != nil {
		f.Fatalf("oncegate %v: %v\n%s", args, err, out)
	}
	return string(out)
}
