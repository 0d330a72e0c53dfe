package config

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"oncegate/delivery"
	"oncegate/keyextract"
)

const (
	orderSecret = "secrets: whsec_5d41402abc4b2a76b9719d911017c592, "
	orderStripe = orderSecret + "provider: stripe, on_unknown: hold, "
	orderTurn   = "turn: {of: o, key: {json: /o}}, "
	refusing    = "objects: {o: {after_wait: refuse}}\n"
	orderPage   = "pages: {p: {path: /thanks, turn: {of: o, key: {query: o}}}}\n"
)

func loadOrder(t *testing.T, top, route string) (*Config, error) {
	return Load(writeConfig(t, "upstream: http://127.0.0.1:1\nstate_dir: /tmp\n"+top+"\nroutes: {a: {path: /a, "+route+"}}\n"))
}

func TestOrderFaults(t *testing.T) {
	const newest = "newest_by: {value: {json: /t}"
	for _, c := range []struct{ top, route, says string }{
		{"", orderStripe + "turn: {of: o}", "turn[0].key: is missing"},
		{"", orderStripe + "turn: {of: 'a:b', key: {json: /o}}", "turn[0].of: must name"},
		{"objects: {o: {after_wait: drop}}", orderStripe + orderTurn, "must be forward or refuse"},
		{refusing, orderSecret + orderTurn + "provider: github", "loses the event where the sender never retries"},
		{"", orderStripe + "delay: {for: 5m}", "use mode: inbox"},
		{"", orderStripe + newest + "}", "turn: is missing"},
		{"", orderStripe + orderTurn + newest + "}", "after_wait: refuse"},
		{refusing, orderStripe + orderTurn + newest + ", older: discard}", "among: [orders/updated]"},
		{refusing, orderStripe + orderTurn + newest + ", zone: Local}", "zone: must be UTC"},
		{refusing, orderStripe + orderTurn + newest + ", of: other}", "newest_by.of: is named by no rule"},
		{refusing, orderStripe + orderTurn + newest + "}, each: /events", "can't stand beside each"},
		{refusing, "verify: none, key: {json: /id}, " + orderTurn + newest + "}", "newest_by.type: is missing"},
		{refusing, "verify: none, key: {json: /id}, " + orderTurn + newest + ", type: {const: all}, older: hold}", "dated ahead"},
		{refusing + orderPage, orderStripe + orderTurn + newest + "}", "is compared by the newest_by"},
		{orderPage, orderStripe, "is named by no route's turn"},
		{"pages: {p: {path: /thanks, turn: {of: o, key: {form: o}}}}", orderStripe + orderTurn, "reads the body"},
		{"", orderStripe + orderTurn + "run: latest", "say state: true"},
		{"", "verify: none, run: latest", "turn: is missing"},
		{"", "provider: mollie-classic, run: latest, key: {form: id}", "can't stand beside key"},
		{"", "provider: mollie-classic, run: each", "key: is missing"},
		{"", "provider: mollie-classic, state: true", "a stranger's request"},
		{"", orderSecret + "provider: woocommerce, state: true, turn: {key: {const: all}}", "one object for all"},
	} {
		if _, err := loadOrder(t, c.top, c.route); err == nil || !strings.Contains(err.Error(), c.says) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s%s: %v; want one fault: %q", c.top, c.route, err, c.says)
		}
	}
}

func TestOrderWarnings(t *testing.T) {
	for _, c := range []struct{ top, route, says string }{
		{orderPage, orderStripe + orderTurn, "[]"},
		{"", "provider: mollie-classic", "[]"},
		{refusing, orderStripe, "has no effect"},
		{"objects: {o: {wait: 1m}}", orderStripe + orderTurn, "its sender gives up"},
		{refusing, orderSecret + orderTurn + "provider: paystack", "comes again only after 3m"},
		{"", orderSecret + "provider: woocommerce", "a run that fails is not made again"},
		{"", orderStripe + orderTurn + "mode: inbox, order: arrival, delay: {for: 1h}, newest_by: {value: {json: /t}}", ""},
	} {
		if loaded, err := loadOrder(t, c.top, c.route); err != nil || !strings.Contains(fmt.Sprint(loaded.Warnings), c.says) {
			t.Errorf("%s%s: %v, %v; want %q", c.top, c.route, err, value(loaded).Warnings, c.says)
		}
	}
}

func TestObjectsOfADelivery(t *testing.T) {
	const rules = "turn: [{when: {json: /type, equals: x}, of: o, key: {json: /o}, also: true}, {of: c, key: {json: /c}}, {key: {const: all}}], "
	many := `[{"c":0}`
	for i := range 40 {
		many += fmt.Sprintf(`,{"c":%d}`, i)
	}
	for _, c := range []struct{ route, body, want string }{
		{rules, `{"type":"x","o":7,"c":"a/b"}`, "o:7 c:a%2Fb 0s false"},
		{rules, `{"type":"y","o":7,"c":"7"}`, "c:7 0s false"},
		{rules, `{"type":"x","o":{},"c":1,"c":2}`, "a:all 0s false"},
		{rules, `{"c":"` + strings.Repeat("x", 300) + `"}`, "c:sha256-"},
		{"turn: {key: {cookie: session}}", `{}`, "a:sha256-"},
		{rules + "each: '#'", `[{"type":"x","o":1,"c":2},{"o":3,"c":"2"}]`, "o:1 c:2 0s false"},
		{rules + "each: '#'", many + "]", "c:15 0s true"},
		{"delay: [{when: {json: /type, equals: x}, for: 1s}, {for: 2s}]", `{"type":"x"}`, "1s false"},
		{"delay: [{when: {json: /type, equals: x}, for: 1s}, {for: 2s}], each: '#'", `[{"type":"x"},{}]`, "2s false"},
	} {
		loaded, err := loadOrder(t, "", orderStripe+c.route)
		if err != nil {
			t.Fatal(err)
		}
		v, err := loaded.Routes[0].Ordering.Read(keyextract.Parse(&delivery.Delivery{Header: http.Header{"Cookie": {"session=s"}}, Body: []byte(c.body)}))
		got := ""
		for _, o := range v.Objects {
			got += o.Kind.Name + ":" + o.Key + " "
		}
		got += fmt.Sprint(v.Delay, v.TooMany)
		if err != nil || !strings.HasPrefix(got, c.want) && !(v.TooMany && strings.HasSuffix(got, c.want)) {
			t.Errorf("%.60s: %s (%v), want %s", c.body, got, err, c.want)
		}
	}
}

func TestOrderPagesLoad(t *testing.T) {
	for _, name := range []string{"guides/ordering.md"} {
		t.Run(name, func(t *testing.T) { loadOrderPage(t, name) })
	}
}

func loadOrderPage(t *testing.T, name string) {
	page, err := os.ReadFile("../docs/" + name)
	blocks := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllSubmatch(page, -1)
	if len(blocks) == 0 {
		t.Fatal("no examples", err)
	}
	for _, block := range blocks {
		o := writeConfig(t, "upstream: http://127.0.0.1:1\nstate_dir: /tmp\non_unknown: hold\n"+string(block[1]))
		o.Env = []string{"STRIPE_WEBHOOK_SECRET=whsec_5d41402abc4b2a76b9719d911017c592", "SHOPIFY_SECRET=5d41402abc4b2a76b9719d911017c592"}
		if c, err := Load(o); err != nil || len(c.Warnings) > 0 {
			t.Errorf("%s%v %q", block[1], err, value(c).Warnings)
		}
	}
}
