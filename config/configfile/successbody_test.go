package configfile

import (
	"fmt"
	"strings"
	"testing"

	"oncegate/config"
)

func loadBodyRoute(t *testing.T, top, route string) *config.Route {
	t.Helper()
	c, err := loadOrder(t, top, route)
	if err != nil {
		t.Fatal(err)
	}
	return c.Routes[0]
}

func TestSuccessMatchesTheWholeBody(t *testing.T) {
	r := loadBodyRoute(t, "", orderStripe+`success: ["200 OK", "2xx [all  saved]*", "201 ab*ba", 204, "302 /thanks"]`)
	for _, c := range []struct {
		status int
		body   string
		want   bool
	}{
		{200, "OK", true},
		{200, "\ufeff\n\ufeff ok\r\n", true},
		{200, "invalid token", false},
		{200, "not OK", false},
		{200, "OK\nFatal error", false},
		{200, "", false},
		{201, "OK", false},
		{202, "[All\n\tsaved]\n7 orders", true},
		{201, "abba", true},
		{201, "aba", false},
		{204, "", true},
	} {
		if got := r.Succeeds(c.status) && r.BodySucceeds(c.status, []byte(c.body), true); got != c.want {
			t.Errorf("%d %q succeeds: %t, want %t", c.status, c.body, got, c.want)
		}
	}
}

func TestPresetsAcceptWhatTheirProvidersDo(t *testing.T) {
	for name, bodies := range map[string]map[string]bool{
		"multisafepay": {
			"OK: order 7":                    true,
			"<b>Deprecated</b>: x<br />\nOK": true,
			"<p>MULTISAFEPAY_OK</p>":         true,
			`"OK"`:                           true,
			"<response>ok</response>":        true,
			`"ng: locked"`:                   false,
			"invalid webhook":                false,
			"invalid token":                  false,
		},
		"dropbox-sign": {
			`"Hello API Event Received"`: true,
			"Hello":                      false,
		},
		"salesforce": {
			"<ns1:Ack>true</ns1:Ack>":                true,
			`<Ack xsi:type="xsd:boolean">true</Ack>`: true,
			"<Ack>\n true\n</Ack>":                   true,
			"<Ack>1</Ack>":                           true,
			"<Ack>false</Ack><Retry>true</Retry>":    false,
			"Stack trace: <b>true</b>":               false,
		},
	} {
		r := loadBodyRoute(t, "", "verify: none, provider: "+name)
		bodies[string(r.Inbox.Response.Body)] = true
		for body, want := range bodies {
			if got := r.BodySucceeds(200, []byte(body), true); got != want {
				t.Errorf("%s: %q succeeds: %t, want %t", name, body, got, want)
			}
		}
	}
}

// acmeWith returns a presets setting with one provider, which has additional settings.
func acmeWith(settings string) string {
	return "presets: {acme: {verify: {hmac: sha256, header: X-Sig}, key: {json: /id}, " + settings + "}}"
}

func TestSuccessIsInheritedOnlyWithABody(t *testing.T) {
	for _, c := range []struct {
		preset, route string
		checksBody    bool
	}{
		{`success: ["200 OK"]`, "", true},
		{`success: ["200 OK", 3xx]`, "", true},
		{`success: ["200 OK"]`, "success: [2xx]", false},
		{`success: ["200"], inbox_response: {body: OK}`, "", false},
	} {
		r := loadBodyRoute(t, acmeWith(c.preset), orderSecret+"provider: acme, "+c.route)
		if r.ChecksBody() != c.checksBody {
			t.Errorf("%+v: ChecksBody = %t", c, r.ChecksBody())
		}
		if r.Declined.Has(204) {
			t.Errorf("%+v: a 204 is declined, want it to reach the sender", c)
		}
	}
}

func TestSuccessBodyErrors(t *testing.T) {
	for settings, message := range map[string]string{
		`success: [OK]`:               "must be 2xx or a status",
		`success: ["500 OK"]`:         "must be 2xx or a status",
		`success: [2xx, "-200 fail"]`: "without a minus sign",
		`success: [2xx, "200 OK"]`:    "lists 200 both with and without a body",
		`agent: track`:                "set agent: off on this route, or success: [2xx]",
	} {
		_, err := loadOrder(t, "", orderSecret+"provider: multisafepay, "+settings)
		if !strings.Contains(fmt.Sprint(err), message) {
			t.Errorf("%s: got error %v, want %q", settings, err, message)
		}
	}
}

func TestInboxNeedsTheBodyThatItsProviderRequires(t *testing.T) {
	for settings, want := range map[string]bool{"": true, "inbox_response: {body: OK}": false} {
		c, err := loadOrder(t, acmeWith(`success: "200 OK", `+settings), orderSecret+"provider: acme, mode: inbox")
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Contains(fmt.Sprint(c.Warnings), "set inbox_response"); got != want {
			t.Errorf("with %q, the warnings are %q; want one about inbox_response: %t", settings, c.Warnings, want)
		}
	}
}

// The plugin responds with 204 when it rejects a signature.
func TestStripePluginSucceedsOnlyWith200(t *testing.T) {
	for settings, declined := range map[string]bool{
		`path: "/?wc-api=wc_stripe"`:                         true,
		`path: "/shop/index.php?wc-api=wc_stripe"`:           true,
		`path: /wc-api/wc_stripe`:                            true,
		`path: /wc-api/wc_stripe/`:                           true,
		`path: /, match: {query: wc-api, equals: wc_stripe}`: true,
		`path: "/?wc-api=wc_stripe", success: [2xx]`:         false,
		`path: "/?wc-api=wc_stripe_connect"`:                 false,
		`path: /stripe/webhook`:                              false,
	} {
		text := "upstream: http://127.0.0.1:1\nroutes:\n  shop: {provider: stripe, secrets: whsec_of_these_tests_only, " + settings + "}\n"
		c, err := Load(Options{Path: "oncegate.yaml", Overlay: map[string]string{"oncegate.yaml": text}, Env: []string{"STATE_DIRECTORY=" + t.TempDir()}})
		if err != nil {
			t.Fatalf("%s: %v", settings, err)
		}
		if got := c.Routes[0].Declined.Has(204); got != declined {
			t.Errorf("%s: a 204 is declined: %t, want %t", settings, got, declined)
		}
	}
}
