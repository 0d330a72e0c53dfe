package doctor

import (
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"oncegate/config"
	"oncegate/proxy/probe"
	"oncegate/transport/routing"
)

// site is a web server that sends the routes of a configuration to oncegate, but for
// targets that begin with round. Its app has a lax router, and refuses what is unsigned.
func site(t *testing.T, c *config.Config, round string) string {
	var table routing.Table[*config.Route]
	for _, route := range c.Routes {
		table.Add(route.Pattern, route)
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		route, ok := table.Find(routing.Request{Method: r.Method, Target: r.RequestURI, Header: r.Header})
		switch {
		case ok && route.Verifier == nil && r.Method == http.MethodPost:
			t.Error("a route that verifies nothing got what its app may take for an event")
		case ok && probe.Is(r) && !strings.HasPrefix(r.RequestURI, round):
			probe.Answer(w, r, c.Namespace, route)
		case r.URL.Path == "/app.php/script":
			http.Redirect(w, r, "/", http.StatusFound)
		case strings.Contains(strings.ToLower(r.URL.Path), "/stripe/webhook"):
			w.WriteHeader(http.StatusBadRequest)
		default:
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(s.Close)
	return s.URL
}

func TestPublic(t *testing.T) {
	const other = "  other: {provider: stripe, secrets: whsec_of_these_tests_only, path: "
	for name, test := range map[string]struct {
		route, round string
		want         map[string]Verdict // by target
	}{
		"every spelling":                {"", "-", map[string]Verdict{"/stripe/webhook": OK, "//stripe/webhook": OK, "/stripe%2Fwebhook": OK, "/./stripe/webhook": OK}},
		"U04 an observed route":         {"    mode: observe\n", "-", map[string]Verdict{"/stripe/webhook": OK}},
		"U04 everything goes round":     {"    mode: observe\n", "/", map[string]Verdict{"/stripe/webhook": Fault}},
		"S03 one spelling goes round":   {"", "/app.php", map[string]Verdict{"/stripe/webhook": OK, "/app.php/stripe/webhook": Fault}},
		"S03 a laxer router":            {"", "-", map[string]Verdict{"/stripe/WEBHOOK": Warning, "/stripe/webhook/oncegate-probe": Warning}},
		"S03 what leads nowhere":        {"", "/stripe;", map[string]Verdict{"/stripe;x/webhook": OK}},
		"S13 a route at the root":       {other + "/}\n", "-", map[string]Verdict{"/": OK, "/index.php": OK}},
		"S13 a route of one letter":     {other + "/é}\n", "-", map[string]Verdict{"/%C3%A9": OK}},
		"S13 a route that is hidden":    {other + "/.well-known}\n", "-", map[string]Verdict{"/.well-known": OK}},
		"a route that verifies nothing": {"  own: {path: /own, verify: none, key: {json: /id}}\n", "-", map[string]Verdict{"/own": OK}},
		"and takes POST alone":          {"  own: {path: /own, verify: none, key: {json: /id}, match: {method: [POST]}}\n", "-", map[string]Verdict{"own": Skipped}},
		"a redirect of its own":         {other + "/script}\n", "/app.php", map[string]Verdict{"/app.php/script": Warning}},
	} {
		t.Run(name, func(t *testing.T) {
			c := load(t, "", test.route)
			at, got := site(t, c, test.round), map[string]Verdict{}
			for _, f := range Examine(t.Context(), Options{Config: c, Public: at + "/", Verbose: true}) {
				got[strings.TrimPrefix(f.Where, at)] = f.Verdict
			}
			for target, verdict := range test.want {
				if got[target] != verdict {
					t.Errorf("%s: %q, want %q", target, got[target], verdict)
				}
			}
		})
	}
}

func TestPublicSaysWhy(t *testing.T) {
	c := load(t, "", "")
	examine := func(public string, timeout time.Duration) Report {
		return Examine(t.Context(), Options{Config: c, Public: public, Timeout: timeout})
	}
	redirect := httptest.NewServer(http.RedirectHandler(site(t, c, "-")+"/stripe/webhook", http.StatusTemporaryRedirect))
	defer redirect.Close()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	want(t, examine(site(t, load(t, "mode: observe\n", ""), "-"), 0), "public", Fault, "runs with mode observe")
	want(t, examine(redirect.URL, 0), "public", Fault, "answered 307")
	want(t, examine("http://127.0.0.1:1", 0), "public", Fault, "connection refused")
	want(t, examine("http://"+silent.Addr().String(), 5*time.Millisecond), "public", Fault, "no answer in time")
	want(t, examine("", 0), "public", Skipped, "not tried")
}
