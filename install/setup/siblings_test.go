package setup

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/engine"
	"oncegate/internal/testenv"
	"oncegate/keyextract"
	"oncegate/lock"
	"oncegate/lock/store/memstore"
	"oncegate/proxy"
	"oncegate/queue/dispatch"
	"oncegate/telemetry"
	"oncegate/verify/signing"
)

// siblings lists events that a provider sends about one purchase, cut down to their IDs. Each name
// starts with the preset's. In a body, @ stands for the number of the purchase.
var siblings = map[string][]string{
	"stripe payment": {
		`{"id":"evt_1","type":"checkout.session.completed","data":{"object":{"id":"cs_@","payment_intent":"pi_@","subscription":null,"invoice":null}}}`,
		`{"id":"evt_2","type":"payment_intent.succeeded","data":{"object":{"id":"pi_@","latest_charge":"ch_@"}}}`,
		`{"id":"evt_3","type":"charge.succeeded","data":{"object":{"id":"ch_@","payment_intent":"pi_@"}}}`,
		`{"id":"evt_4","type":"v1.payment_intent.succeeded","related_object":{"id":"pi_@"}}`,
	},
	"stripe subscription": {
		`{"id":"evt_1","type":"checkout.session.completed","data":{"object":{"id":"cs_@","payment_intent":null,"subscription":"sub_@","invoice":"in_@"}}}`,
		`{"id":"evt_2","type":"customer.subscription.created","data":{"object":{"id":"sub_@"}}}`,
		`{"id":"evt_3","type":"invoice.paid","data":{"object":{"id":"in_@","parent":{"subscription_details":{"subscription":"sub_@"}}}}}`,
	},
	"paypal order": {
		`{"id":"WH-1","event_type":"CHECKOUT.ORDER.APPROVED","resource":{"id":"ORDER@"}}`,
		`{"id":"WH-2","event_type":"PAYMENT.CAPTURE.COMPLETED","resource":{"id":"CAPTURE@","supplementary_data":{"related_ids":{"order_id":"ORDER@"}}}}`,
	},
	"paypal subscription": {
		`{"id":"WH-1","event_type":"BILLING.SUBSCRIPTION.ACTIVATED","resource":{"id":"I-@"}}`,
		`{"id":"WH-2","event_type":"PAYMENT.SALE.COMPLETED","resource":{"id":"SALE@","billing_agreement_id":"I-@"}}`,
	},
	"paddle transaction": {
		`{"event_id":"evt_1","event_type":"transaction.paid","data":{"id":"txn_@","subscription_id":null}}`,
		`{"event_id":"evt_2","event_type":"subscription.created","data":{"id":"sub_@","transaction_id":"txn_@"}}`,
		`{"event_id":"evt_3","event_type":"transaction.completed","data":{"id":"txn_@","subscription_id":"sub_@"}}`,
	},
	"paddle subscription": {
		`{"event_id":"evt_1","event_type":"subscription.activated","data":{"id":"sub_@"}}`,
		`{"event_id":"evt_2","event_type":"transaction.completed","data":{"id":"txn_@","subscription_id":"sub_@"}}`,
	},
	"razorpay payment": {
		`{"event":"payment.authorized","payload":{"payment":{"entity":{"id":"pay_@","order_id":"order_@"}}}}`,
		`{"event":"payment.captured","payload":{"payment":{"entity":{"id":"pay_@","order_id":"order_@"}}}}`,
		`{"event":"order.paid","payload":{"payment":{"entity":{"id":"pay_@","order_id":"order_@"}},"order":{"entity":{"id":"order_@"}}}}`,
	},
	"razorpay subscription": {
		`{"event":"subscription.activated","payload":{"subscription":{"entity":{"id":"sub_@"}}}}`,
		`{"event":"subscription.charged","payload":{"subscription":{"entity":{"id":"sub_@"}},"payment":{"entity":{"id":"pay_@"}}}}`,
	},
	"paystack renewal": {
		`{"event":"charge.success","data":{"id":1,"reference":"ref@"}}`,
		`{"event":"invoice.update","data":{"subscription":{"subscription_code":"SUB_@"},"transaction":{"reference":"ref@"}}}`,
		`{"event":"refund.pending","data":{"transaction_reference":"ref@"}}`,
	},
	"square order": {
		`{"event_id":"1","type":"payment.created","data":{"id":"pay@","object":{"payment":{"id":"pay@","order_id":"order@"}}}}`,
		`{"event_id":"2","type":"payment.updated","data":{"id":"pay@","object":{"payment":{"id":"pay@","order_id":"order@"}}}}`,
		`{"event_id":"3","type":"order.updated","data":{"id":"order@","object":{"order_updated":{"order_id":"order@"}}}}`,
	},
	"adyen payment": {
		`{"notificationItems":[{"NotificationRequestItem":{"eventCode":"AUTHORISATION","pspReference":"P@","originalReference":"","merchantAccountCode":"Shop","success":"true"}}]}`,
		`{"notificationItems":[{"NotificationRequestItem":{"eventCode":"CAPTURE","pspReference":"C@","originalReference":"P@","merchantAccountCode":"Shop","success":"true"}}]}`,
	},
	"mercado-pago payment": {
		`{"id":1,"type":"payment","action":"payment.created","data":{"id":"@"}}`,
		`{"id":2,"type":"payment","action":"payment.updated","data":{"id":"@"}}`,
	},
	"lemonsqueezy order": {
		`{"meta":{"event_name":"order_created"},"data":{"type":"orders","id":"@","attributes":{"updated_at":"t"}}}`,
		`{"meta":{"event_name":"subscription_created"},"data":{"type":"subscriptions","id":"7@","attributes":{"order_id":@,"updated_at":"t"}}}`,
	},
	"lemonsqueezy subscription": {
		`{"meta":{"event_name":"subscription_updated"},"data":{"type":"subscriptions","id":"7@","attributes":{"order_id":@,"updated_at":"t"}}}`,
		`{"meta":{"event_name":"subscription_payment_success"},"data":{"type":"subscription-invoices","id":"9","attributes":{"subscription_id":7@,"updated_at":"t"}}}`,
	},
	"shopify order": {
		`{"id":@,"financial_status":"pending"}`,
		`{"id":@,"financial_status":"paid"}`,
		`{"id":9,"order_id":@,"kind":"sale"}`,
	},
}

func TestSiblingEventsCreateOneOrder(t *testing.T) {
	for name, bodies := range siblings {
		t.Run(name, func(t *testing.T) {
			load := initConfigFor(t, strings.Fields(name)[0])
			if got := ordersCreated(t, load("#"), bodies, testenv.WaitLimit); got != len(bodies) {
				t.Errorf("without the lock: got %d orders, want %d", got, len(bodies))
			}
			c := load("lock: auto")
			if got := ordersCreated(t, c, bodies, 100*time.Millisecond); got != 1 {
				t.Errorf("got %d orders, want 1", got)
			}

			// Purchase 71 has the same number as the Lemon Squeezy subscription of purchase 1.
			owners := map[string]string{}
			for _, purchase := range []string{"1", "71"} {
				for _, d := range signedEvents(t, c.Routes[0], bodies, purchase) {
					found, err := c.Routes[0].Ordering.Read(keyextract.Parse(d))
					must(t, err)
					for _, o := range found.Objects {
						if owner, taken := owners[o.Key]; taken && owner != purchase {
							t.Errorf("two purchases lock %s", o.Key)
						}
						owners[o.Key] = purchase
					}
				}
			}
		})
	}
}

// initConfigFor plans init for one provider. It returns a function that loads the resulting
// configuration, with lockLine in place of "lock: auto" and with timeouts that suit a busy machine.
func initConfigFor(t *testing.T, name string) func(lockLine string) *config.Config {
	f := newFixture(t, mainSite+"}")
	env := strings.ToUpper(strings.ReplaceAll(name, "-", "_")) + "_WEBHOOK_SECRET=5d41402abc4b2a76b9719d911017c592\n"
	if name == "paypal" {
		env = "PAYPAL_WEBHOOK_ID=9XL90610J3647323C\n"
	}
	f.write(t, "current/.env", env)
	p := f.apply(t, "current", Options{Mode: config.ModeEnforce, Routes: []string{name + "=/hook"}})
	text := f.configText(t)
	if name == "paypal" {
		key, err := signing.NewTestKey(p.Config.Routes[0].Preset.Verify)
		must(t, err)
		text += fmt.Sprintf("    test_key: %q\n", key)
	}
	text += "store_timeout: 1m\nlease: 5m\nobjects: {" + name + ": {wait: 1m}}\n"
	return func(lockLine string) *config.Config {
		c, err := p.load(strings.ReplaceAll(text, "lock: auto", lockLine))
		must(t, err)
		c.Routes = slices.DeleteFunc(c.Routes, func(r *config.Route) bool { return r.Path != "/hook" })
		return c
	}
}

func signedEvents(t *testing.T, route *config.Route, bodies []string, purchase string) (events []*delivery.Delivery) {
	for i, body := range bodies {
		d := route.Preset.Delivery("/hook")
		d.Target = "/hook"
		if route.Provider == "mercado-pago" {
			d.Target += "?data.id=" + purchase
		}
		d.Body = []byte(strings.ReplaceAll(body, "@", purchase))
		for _, name := range []string{"Paypal-Transmission-Id", "X-Razorpay-Event-Id", "X-Request-Id", "X-Shopify-Event-Id"} {
			d.Header.Set(name, fmt.Sprint("delivery", i))
		}
		d, err := signing.Complete(route.Verifier, d, time.Now())
		must(t, err)
		events = append(events, d)
	}
	return events
}

// ordersCreated sends the events together to a handler that looks for the order and then inserts it.
// In between, the handler waits for up to pause until all the events have looked.
func ordersCreated(t *testing.T, c *config.Config, bodies []string, pause time.Duration) int {
	var looked, orders, finished atomic.Int64
	all := int64(len(bodies))
	allLooked := make(chan struct{})
	app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		defer finished.Add(1)
		exists := orders.Load() > 0
		if looked.Add(1) == all {
			close(allLooked)
		}
		if exists {
			return
		}
		select {
		case <-allLooked:
		case <-time.After(pause):
		}
		orders.Add(1)
	}))
	defer app.Close()
	c.Routes[0].Upstream.Address = app.Listener.Addr().String()
	front := serveInMemory(t, c)

	var senders sync.WaitGroup
	for _, d := range signedEvents(t, c.Routes[0], bodies, "1") {
		req, err := http.NewRequestWithContext(t.Context(), d.Method, front.URL+d.Target, bytes.NewReader(d.Body))
		must(t, err)
		req.Header = d.Header
		senders.Go(func() {
			resp, err := front.Client().Do(req)
			if err != nil {
				t.Error(err)
				return
			}
			resp.Body.Close()
			if resp.StatusCode != http.StatusOK {
				t.Errorf("got status %d, want 200", resp.StatusCode)
			}
		})
	}
	senders.Wait()
	testenv.Eventually(t, "every event has run", func() bool { return finished.Load() == all })
	return int(orders.Load())
}

// serveInMemory runs the proxy and the inbox on a store in memory.
func serveInMemory(t *testing.T, c *config.Config) *httptest.Server {
	log := slog.New(slog.DiscardHandler)
	tel, err := telemetry.New(t.Context(), telemetry.Options{Log: log})
	must(t, err)
	store := memstore.New()
	gate := lock.NewGate(store, lock.Options{StoreTimeout: c.StoreTimeout})
	inbox := dispatch.New(dispatch.Options{Gate: gate, Store: store, Namespace: c.Namespace, Log: log})
	e, err := engine.New(engine.Options{Config: c, Gate: gate, Catalog: store, Inbox: inbox, Telemetry: tel, Log: log})
	must(t, err)
	inbox.Attach(e)
	inbox.Start()
	handler := proxy.New(proxy.Options{Engine: e, Log: log})
	front := httptest.NewServer(handler)
	t.Cleanup(func() {
		inbox.Stop()
		front.Close()
		must(t, gate.Close(context.Background()))
		inbox.Wait()
		handler.Close()
		must(t, e.Close())
	})
	return front
}
