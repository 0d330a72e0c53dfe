package doctor

import (
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/config"
	"oncegate/proxy/probe"
	"oncegate/transport/routing"
)

// site starts a fake public web server and returns its URL. It answers probes of the routes
// as oncegate would, unless the request's path starts with bypass. It answers other requests
// like an app that matches paths loosely and rejects unsigned requests.
func site(t *testing.T, c *config.Config, bypass string) string {
	var table routing.Table[*config.Route]
	for _, route := range c.Routes {
		table.Add(route.Pattern, route)
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		route, ok := table.Find(routing.Request{Method: r.Method, Target: r.RequestURI, Header: r.Header})
		switch {
		case ok && route.Verifier == nil && r.Method == http.MethodPost:
			t.Error("a route without verification was probed with POST")
		case ok && probe.Is(r) && !strings.HasPrefix(r.RequestURI, bypass):
			probe.Respond(w, r, c.Namespace, "a", route)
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
		route, bypass string
		want          map[string]Verdict // by target
	}{
		"all URL variants":              {"", "-", map[string]Verdict{"/stripe/webhook": OK, "//stripe/webhook": OK, "/stripe%2Fwebhook": OK, "/./stripe/webhook": OK}},
		"an observed route":             {"    mode: observe\n", "-", map[string]Verdict{"/stripe/webhook": OK}},
		"everything bypasses oncegate":  {"    mode: observe\n", "/", map[string]Verdict{"/stripe/webhook": Error}},
		"one variant bypasses oncegate": {"", "/app.php", map[string]Verdict{"/stripe/webhook": OK, "/app.php/stripe/webhook": Error}},
		"app matches more URLs":         {"", "-", map[string]Verdict{"/stripe/WEBHOOK": Warning, "/stripe/webhook/oncegate-probe": Warning}},
		"variant unknown to the app":    {"", "/stripe;", map[string]Verdict{"/stripe;x/webhook": OK}},
		"a route at the root":           {other + "/}\n", "-", map[string]Verdict{"/": OK, "/index.php": OK}},
		"a route of one letter":         {other + "/é}\n", "-", map[string]Verdict{"/%C3%A9": OK}},
		"a route that is hidden":        {other + "/.well-known}\n", "-", map[string]Verdict{"/.well-known": OK}},
		"unverified route":              {"  own: {path: /own, verify: none, key: {json: /id}}\n", "-", map[string]Verdict{"/own": OK}},
		"app redirects":                 {other + "/script}\n", "/app.php", map[string]Verdict{"/app.php/script": Warning}},
	} {
		t.Run(name, func(t *testing.T) {
			c := load(t, "", test.route)
			at, got := site(t, c, test.bypass), map[string]Verdict{}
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

func TestPublicExplainsFailures(t *testing.T) {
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
	want(t, examine(site(t, load(t, "mode: observe\n", ""), "-"), 0), "public", Error, "runs with mode observe")
	want(t, examine(redirect.URL, 0), "public", Error, "status 307")
	want(t, examine("http://127.0.0.1:1", 0), "public", Error, "connection refused")
	want(t, examine("http://"+silent.Addr().String(), 5*time.Millisecond), "public", Error, "timed out")
	want(t, examine("", 0), "public", Skipped, "not checked")
}

// ingress starts a site that responds to the webhook's path with status, and to other paths with 404.
func ingress(t *testing.T, status int) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/stripe/webhook" {
			http.NotFound(w, r)
			return
		}
		w.WriteHeader(status)
	}))
	t.Cleanup(s.Close)
	return s.URL
}

func TestOnlyAProbeThatReachesOncegateConfirmsTheRouting(t *testing.T) {
	c := load(t, "probe_exact_url: true\n", "")
	for name, examine := range map[string]func(public string) Report{
		"only the public URL": func(public string) Report { return ExaminePublic(t.Context(), Options{Config: c, Public: public}) },
		"in a pod": func(public string) (r Report) {
			r.public(t.Context(), Options{Config: c, Public: public, inPod: func() bool { return true }})
			return r
		},
	} {
		t.Run(name, func(t *testing.T) {
			if r := examine(site(t, c, "-")); r.Errors() > 0 {
				t.Errorf("a routed site has errors: %+v", r)
			}
			for _, test := range []struct{ public, want string }{
				{"", "public_url is not set"},
				{ingress(t, http.StatusOK), "Ingress or HTTPRoute"},
				{ingress(t, http.StatusNotFound), "Ingress or HTTPRoute"},
				{ingress(t, http.StatusForbidden), "could not confirm"},
				{ingress(t, http.StatusGatewayTimeout), "admits port 9179"},
				{"http://127.0.0.1:1", "--only-public"},
			} {
				r := examine(test.public)
				explains := func(f Finding) bool { return f.Verdict == Error && strings.Contains(f.Found+f.Advice, test.want) }
				if !slices.ContainsFunc(r, explains) {
					t.Errorf("got %+v, want an error with %q", r, test.want)
				}
			}
		})
	}
}
