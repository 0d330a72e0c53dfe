package configfile

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/keyextract"
	"oncegate/provider"
	"oncegate/transport/agentproto"
)

const (
	orderSecret = "secrets: whsec_5d41402abc4b2a76b9719d911017c592, "
	orderStripe = orderSecret + "provider: stripe, on_unknown: hold, "
	orderLock   = "lock: {object: o, key: {json: /o}}, "
	rejecting   = "objects: {o: {on_timeout: reject}}\n"
	orderPage   = "pages: {p: {path: /thanks, lock: {object: o, key: {query: o}}}}\n"
)

func loadOrder(t *testing.T, top, route string) (*config.Config, error) {
	return Load(writeConfig(t, "upstream: http://127.0.0.1:1\nstate_dir: /tmp\n"+top+"\nroutes: {a: {path: /a, "+route+"}}\n"))
}

func TestOrderErrors(t *testing.T) {
	for _, c := range []struct{ top, route, message string }{
		{"", orderStripe + "lock: {object: o}", "lock[0].key: is missing"},
		{"", orderStripe + "lock: {object: 'a:b', key: {json: /o}}", "lock[0].object: must be a name"},
		{"objects: {o: {on_timeout: drop}}", orderStripe + orderLock, "must be forward or reject"},
		{rejecting, orderSecret + orderLock + "provider: github", "loses events because this provider never retries"},
		{orderPage, orderStripe, "is not locked by any route"},
		{"", orderStripe + "lock: true", "must be auto, a rule"},
		{"", orderStripe + orderLock + "run: latest", "duplicates would run again"},
		{"", "verify: none, run: latest", "lock: is missing"},
		{"", "provider: mollie-classic, run: latest, key: {form: id}", "cannot be combined with key"},
		{"", orderSecret + "provider: woocommerce, run: each", "key: is missing"},
	} {
		_, err := loadOrder(t, c.top, c.route)
		got := fmt.Sprint(err)
		if !strings.Contains(got, c.message) {
			t.Errorf("%s%s: got error %v, want %q", c.top, c.route, err, c.message)
		}
		if strings.Contains(got, "\n") {
			t.Errorf("%s%s: got several errors, want one:\n%v", c.top, c.route, err)
		}
	}
}

func TestOrderWarnings(t *testing.T) {
	for _, c := range []struct{ top, route, message string }{
		{orderPage, orderStripe + orderLock, "[]"},
		{"", "provider: mollie-classic", "[]"},
		{rejecting, orderStripe, "has no effect"},
		{"objects: {o: {wait: 1m}}", orderStripe + orderLock, "the provider times out"},
		{rejecting, orderSecret + orderLock + "provider: paystack", "retries only after 3m"},
		{"", orderSecret + "provider: woocommerce", "failed runs are not repeated"},
		{"", orderStripe + orderLock + "mode: inbox, order: arrival", ""},
	} {
		if loaded, err := loadOrder(t, c.top, c.route); err != nil || !strings.Contains(fmt.Sprint(loaded.Warnings), c.message) {
			t.Errorf("%s%s: %v, %v; want %q", c.top, c.route, err, value(loaded).Warnings, c.message)
		}
	}
}

func TestObjectsOfADelivery(t *testing.T) {
	const rules = "lock: [{when: {json: /type, equals: x}, object: o, key: {json: /o}, continue: true}, {object: c, key: {json: /c}}, {key: {const: all}}], "
	many := `[{"c":0}`
	for i := range 40 {
		many += fmt.Sprintf(`,{"c":%d}`, i)
	}
	for _, c := range []struct{ route, body, want string }{
		{rules, `{"type":"x","o":7,"c":"a/b"}`, "o:7 c:a%2Fb false"},
		{rules, `{"type":"y","o":7,"c":"7"}`, "c:7 false"},
		{rules, `{"type":"x","o":{},"c":1,"c":2}`, "a:all false"},
		{rules, `{"c":"` + strings.Repeat("x", 300) + `"}`, "c:sha256-"},
		{"lock: {key: {cookie: session}}", `{}`, "a:sha256-"},
		{rules + "each: '#'", `[{"type":"x","o":1,"c":2},{"o":3,"c":"2"}]`, "o:1 c:2 false"},
		{rules + "each: '#'", many + "]", "c:15 true"},
	} {
		loaded, err := loadOrder(t, "", orderStripe+c.route)
		if err != nil {
			t.Fatal(err)
		}
		s, err := loaded.Routes[0].Ordering.Read(keyextract.Parse(&delivery.Delivery{Header: http.Header{"Cookie": {"session=s"}}, Body: []byte(c.body)}))
		got := ""
		for _, o := range s.Objects {
			got += o.Kind.Name + ":" + o.Key + " "
		}
		got += fmt.Sprint(s.TooMany)
		if err != nil || !strings.HasPrefix(got, c.want) && !(s.TooMany && strings.HasSuffix(got, c.want)) {
			t.Errorf("%.60s: %s (%v), want %s", c.body, got, err, c.want)
		}
	}
}

func TestOrderingGuideExamplesLoad(t *testing.T) {
	for _, name := range []string{"guides/locks.md", "guides/duplicates.md"} {
		t.Run(name, func(t *testing.T) { loadGuideExamples(t, name) })
	}
}

func loadGuideExamples(t *testing.T, name string) {
	page, err := os.ReadFile("../../docs/" + name)
	blocks := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllSubmatch(page, -1)
	if len(blocks) == 0 {
		t.Fatal("no examples", err)
	}
	for _, block := range blocks {
		const top = "upstream: http://127.0.0.1:1\nstate_dir: /tmp\n" +
			"on_unknown: hold\n" + // payment routes warn about retry
			"encryption_keys: {id: k1, key: q1mYk3Jx0b7Zr5TnVw8LsA2dFg6HcE9uPo4iRt1yXeM=}\n" // an inbox warns without them
		o := writeConfig(t, top+string(block[1]))
		o.Env = []string{"STRIPE_WEBHOOK_SECRET=whsec_5d41402abc4b2a76b9719d911017c592"}
		if c, err := Load(o); err != nil || len(c.Warnings) > 0 {
			t.Errorf("example:\n%sgot error %v and warnings %q, want neither", block[1], err, value(c).Warnings)
		}
	}
}

func TestLockTimeoutRejectsIfProviderRetries(t *testing.T) {
	const routes = "routes:\n" +
		"  a: {path: /a, " + orderSecret + orderLock + "provider: github}\n" +
		"  b: {path: /b, " + orderSecret + orderLock + "provider: stripe}\n" +
		"  c: {path: /c, " + orderSecret + orderLock + "provider: twilio}\n"
	for objects, want := range map[string]string{
		"{}":                         "[false true false]",
		"{o: {wait: 1s}}":            "[false true false]",
		"{o: {on_timeout: forward}}": "[false false false]",
	} {
		c, err := Load(writeConfig(t, "upstream: http://app\npublic_url: https://shop.example\nstate_dir: /tmp\nobjects: "+objects+"\n"+routes))
		if err != nil {
			t.Fatal(err)
		}
		var rejects []bool
		for _, r := range c.Routes {
			rejects = append(rejects, r.Ordering.Kinds[0].Reject)
		}
		if fmt.Sprint(rejects) != want {
			t.Errorf("objects: %s: the routes reject %v, want %s", objects, rejects, want)
		}
	}
}

func TestAutoLockKeepsTransactionsOneAtATime(t *testing.T) {
	r := &config.Route{Name: "a", Scope: "a"}
	r.Agent = agentproto.Transaction
	r.Preset, _ = provider.Get("stripe")
	new(loader).compileOrder(&config.Config{}, "routes.a", routeSpec{lock: routeLock{auto: true}}, r)
	if !r.OneAtATime {
		t.Error("OneAtATime is false, want true")
	}
}

func TestAutoLockWithoutPresetRulesWarns(t *testing.T) {
	c, err := loadOrder(t, "", orderSecret+"provider: github, lock: auto")
	if err != nil {
		t.Fatal(err)
	}
	if got, want := fmt.Sprint(c.Warnings), "auto has no effect"; !strings.Contains(got, want) {
		t.Errorf("got warnings %s, want %q", got, want)
	}
}
