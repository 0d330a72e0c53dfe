package configfile

import (
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
)

// describeRoutes returns the errors for the given routes, or their settings and warnings.
func describeRoutes(t *testing.T, routes string) string {
	const top = "-- oncegate.yaml --\nversion: 1\nupstream: http://127.0.0.1:8000\nstate_dir: $DIR\nroutes:\n  "
	return runScript(t, txtar.Parse([]byte(top+routes+"\n")))
}

// A forger would choose another method or header, for which the app may run the same handler.
func TestRouteCannotMatchByMethodOrHeader(t *testing.T) {
	for _, name := range []string{"method", "header"} {
		got := describeRoutes(t, "hook: {path: /a, verify: none, key: {json: /id}, match: {"+name+": POST}}")
		if !strings.Contains(got, name+": unknown") {
			t.Errorf("got %.300q, want an error that %s is unknown", got, name)
		}
	}
}

func TestRoutesThatCanNeverMatchAreRejected(t *testing.T) {
	for settings, want := range map[string]string{
		"match: [{query: a, equals: b}, {query: a, equals: c}]": "contradicts",
		"host: https://a.example":                               "without a scheme",
		"host: [a.example, b.example]":                          "is also used by route other",
	} {
		got := describeRoutes(t, "other: {path: /a, host: B.example, verify: none, mode: off}\n"+
			"  hook: {path: /a, verify: none, key: {json: /id}, "+settings+"}")
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %.300q, want an error with %q", settings, got, want)
		}
	}
}

func TestDigestCannotBeTheKeyOfAGET(t *testing.T) {
	for settings, want := range map[string]bool{
		"methods: [GET], key: {digest: body}":                             true,
		"methods: [POST, GET], key: [{digest: body}], mode: observe":      true,
		"methods: [GET], key: {query: id}, secondary_key: {digest: body}": true,
		"methods: [GET], key: [{const: paid}, {digest: body}]":            true,
		"methods: [GET], key: {first: [{form: id}, {digest: body}]}":      true,
		"methods: [GET], key: {first: [{query: id}, {digest: body}]}":     false,
		"methods: [GET], key: [{query: id}, {digest: body}]":              false,
		"also_page: true, key: {digest: body}":                            false,
	} {
		output := describeRoutes(t, "hook: {path: /a, verify: none, "+settings+"}")
		if got := strings.Contains(output, "the same for every GET"); got != want {
			t.Errorf("%s: rejected = %t, want %t", settings, got, want)
		}
	}
}

func TestDigestCanBeTheKeyIfGETIsThePresetsHandshake(t *testing.T) {
	output := describeRoutes(t, "hook: {path: /a, provider: x-twitter, secrets: 5f1c9a7e0b3d4c68a2e1, key: {digest: body}}")
	if strings.Contains(output, "the same for every GET") {
		t.Errorf("the route was rejected:\n%s", output)
	}
}

func TestDigestCannotBeTheKeyIfTheRouteListsGETBesideAHandshake(t *testing.T) {
	output := describeRoutes(t, "hook: {path: /a, provider: x-twitter, secrets: 5f1c9a7e0b3d4c68a2e1, methods: [GET, POST], key: {digest: body}}")
	if !strings.Contains(output, "the same for every GET") {
		t.Errorf("the route was accepted:\n%s", output)
	}
}

func TestWeakSignaturesCauseAWarning(t *testing.T) {
	const secret = ", secrets: whsec_5f1c9a7e0b3d4c68a2e1"
	for settings, want := range map[string]bool{
		"github" + secret: true, "shopify" + secret: true, "stripe" + secret: false, "razorpay" + secret: false,
		"paypal, params: {webhook_id: 9XL90610J3647323C}": true,
	} {
		got := describeRoutes(t, "hook: {path: /a, provider: "+settings+"}")
		if strings.Contains(got, "anyone who has a copy of a delivery") != want {
			t.Errorf("%s: want a warning: %t; got:\n%s", settings, want, got)
		}
	}
}

func TestPathsThatLookLikePatternsAreRejected(t *testing.T) {
	for setting, want := range map[string]string{
		`path: "/webhook/{type}"`:    "use path_prefix: /webhook/",
		`path: "/webhook/{a}/{b?}"`:  "use path_prefix: /webhook/",
		`path: "/webhook/*"`:         "use path_prefix: /webhook/",
		`path: "/webhook/:type"`:     "use path_prefix: /webhook/",
		`path: "/webhook/<type>"`:    "use path_prefix: /webhook/",
		`path: "/webhook/[type]"`:    "use path_prefix: /webhook/",
		`path: "/webhook/(.+)"`:      "use path_prefix: /webhook/",
		`path_prefix: "/webhook/*"`:  "use path_prefix: /webhook/",
		`path: "/shops/{shop}/hook"`: "a route for each",
		`path: "/{hook}"`:            "a route for each",
		`path: "/hook?order={id}"`:   "write *",
		`path: "/hook?order=wc_*"`:   "write *",
		`path: "/hook?order=*"`:      "Path: ",
		`path: "/v1/events:push"`:    "Path: ",
	} {
		if got := describeRoutes(t, "hook: {verify: none, mode: off, "+setting+"}"); !strings.Contains(got, want) {
			t.Errorf("%s: got %.300q, want %q", setting, got, want)
		}
	}
}

func TestRouteFlagAcceptsAWholeURL(t *testing.T) {
	c, err := Load(Options{
		Flags: Flags{Upstream: "http://127.0.0.1:8000", Routes: []string{"stripe=https://shop.example?give-listener=stripe"}},
		Env:   []string{"STRIPE_WEBHOOK_SECRET=whsec_5f1c9a7e0b3d4c68a2e1", "STATE_DIRECTORY=" + t.TempDir()},
	})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := c.Routes[0].Pattern.Target(), "/?give-listener=stripe"; got != want {
		t.Errorf("the route's URL is %s, want %s", got, want)
	}
}
