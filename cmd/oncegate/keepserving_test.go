package main

import (
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"oncegate/internal/testenv"
)

// keepServing starts oncegate with --keep-serving, extra top-level settings, and extra routes
// beside a valid one for Stripe.
func keepServing(t *testing.T, app, top, routes string) *fixture {
	t.Helper()
	f := &fixture{file: filepath.Join(testenv.Dir(t), "oncegate.yaml")}
	f.url = fmt.Sprintf("127.0.0.1:%d", testenv.Port(t))
	f.health = fmt.Sprintf("127.0.0.1:%d", testenv.Port(t))
	writeFile(t, f.file, f.configText(app, top)+"  "+routes)
	f.startUntil(t, "/readyz", "--keep-serving")
	return f
}

// wantStatuses sends each "METHOD /path". A POST has a valid signature for the Stripe route.
func (f *fixture) wantStatuses(t *testing.T, statuses map[string]int) {
	t.Helper()
	for line, want := range statuses {
		method, path, _ := strings.Cut(line, " ")
		request, _ := http.NewRequest(method, "http://"+f.url, nil)
		if method == http.MethodPost {
			request = stripeRequest(f.url, `{"id":"evt_1"}`, "whsec_of_these_tests_only")
		}
		request.URL.Path = path
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if response.StatusCode != want {
			t.Errorf("%s: got %d, want %d", line, response.StatusCode, want)
		}
	}
}

func TestInvalidSettingsDoNotStopPages(t *testing.T) {
	t.Parallel()
	const stripe = "POST /stripe/webhook"
	hookFails := map[string]int{stripe: 200, "POST /hook": 503, "GET /hook": 503, "POST /index.php/hook/": 503}
	for name, test := range map[string]struct {
		top, routes string
		want        map[string]int
	}{
		"missing secret":    {"", "b: {path: /hook, provider: github, secrets: '${UNSET}'}", hookFails},
		"misspelt provider": {"", "b: {path: /hook, provider: strpe}", hookFails},
		"misspelt mode":     {"mode: observe", "b: {path: /hook, provider: github, secrets: s3cr3t-of-b, mod: enforce}", hookFails},
		"no agent key":      {"namespace: shop", "b: {path: /hook, provider: stripe, secrets: whsec_of_route_b_only, agent: track}", hookFails},
		"observed route":    {"", "b: {path: /hook, provider: github, mode: observe}", map[string]int{"POST /hook": 200}},
		"also a page":       {"", "b: {path: /hook, provider: github, also_page: true}", map[string]int{"POST /hook": 503, "GET /hook": 200}},
		"unsigned form":     {"", "b: {path: /hook, verify: none, lease: x}", map[string]int{"POST /hook": 503, "GET /hook": 200}},
		"second endpoint":   {"", "b: {path: /stripe/webhook, provider: stripe, mode: observe}", map[string]int{stripe: 503}},
		"queue":             {"queues: {q: {path: /jobs, rabbitmq: {url: '${UNSET}', queue: q}}}", "", map[string]int{stripe: 200, "POST /jobs": 403}},
		"other secrets":     {"notify: ${UNSET}\nadmin_tokens: {a: {token: short}}", "", map[string]int{stripe: 200}},
		"store URL":         {"store: ${UNSET}", "", map[string]int{stripe: 503}},
		"store's folder":    {"store: sqlite:/dev/null/claims.db", "", map[string]int{stripe: 503}},
		"encryption key":    {"encryption_keys: [{id: a, key: '${UNSET}'}]", "", map[string]int{stripe: 503}},
		"outage policy":     {"store: nonsense\non_store_outage: forward", "", map[string]int{stripe: 200, "GET /stripe/webhook": 405}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := keepServing(t, newPodApp(t, http.StatusOK).URL, test.top, test.routes)
			f.wantStatuses(t, map[string]int{"GET /": 200, "POST /login": 200})
			f.wantStatuses(t, test.want)
		})
	}
}

// awaitStatus waits until the output of "oncegate status" matches pattern.
func (f *fixture) awaitStatus(t *testing.T, pattern string) {
	t.Helper()
	var out, errs string
	defer func() { t.Log(out, errs) }()
	testenv.Eventually(t, "status prints "+pattern, func() bool {
		_, out, errs = runInProcess(t, f.cmd.Env, "status", "--config", f.file)
		return regexp.MustCompile(pattern).MatchString(out)
	})
}

func TestDisabledRouteIsReportedAsFailing(t *testing.T) {
	t.Parallel()
	for provider, reason := range map[string]string{"github": "secrets: is missing", "strpe": "unknown provider"} {
		f := keepServing(t, newPodApp(t, http.StatusOK).URL, "", "b: {path: /hook, provider: "+provider+"}")
		f.awaitStatus(t, `(?s)stripe +not yet confirmed.*\nb +failing.*`+reason)
	}
}

func TestInboxOfDisabledRouteWaitsForTheFix(t *testing.T) {
	t.Parallel()
	app := newPodApp(t, http.StatusOK)
	const route = "b: {path: /hook, provider: stripe, mode: inbox, %s}"
	const secret = "secrets: whsec_of_these_tests_only"
	f := keepServing(t, fmt.Sprintf("http://127.0.0.1:%d", testenv.Port(t)), "", fmt.Sprintf(route, secret))
	f.wantStatuses(t, map[string]int{"POST /hook": 200})
	f.stop(t)

	writeFile(t, f.file, f.configText(app.URL, "")+"  "+fmt.Sprintf(route, ""))
	f.startUntil(t, "/readyz", "--keep-serving", "--drop-routes")
	f.wantStatuses(t, map[string]int{"POST /hook": 503})

	writeFile(t, f.file, f.configText(app.URL, "")+"  "+fmt.Sprintf(route, secret))
	testenv.Eventually(t, "the stored event is delivered", func() bool { return app.events.Load() == 1 })
}

func TestSecretIsRotatedBesideAnInvalidSetting(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ top, routes string }{
		"route":   {routes: "b: {path: /hook, provider: github, secrets: 'file:/missing'}"},
		"channel": {top: "notify: ${UNSET}"},
		"store":   {top: "store: nonsense"},
	} {
		t.Run(name, func(t *testing.T) {
			app := newPodApp(t, http.StatusOK).URL
			f := keepServing(t, app, test.top, test.routes)
			rotated := strings.ReplaceAll(f.configText(app, test.top), "whsec_of_these_tests_only", "whsec_after_the_rotation")
			writeFile(t, f.file, rotated+"  "+test.routes)
			testenv.Eventually(t, "the reload has been tried", func() bool { return strings.Contains(f.stdout.String(), "configuration reload") })
			f.wantStatuses(t, map[string]int{"POST /stripe/webhook": http.StatusUnauthorized})
		})
	}
}
