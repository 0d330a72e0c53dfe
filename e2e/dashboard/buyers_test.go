package dashboard

import (
	"crypto/sha512"
	"fmt"
	"html/template"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os/exec"
	"slices"
	"strings"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

const (
	// The plugin has one URL. Ozow's webhook adds the field notify to it, and a buyer adds the order.
	pluginURL  = "/?wc-api=WC_Gateway_Ozow"
	webhookURL = pluginURL + "&notify=1"
	returnURL  = pluginURL + "&order=7"

	ozowSecrets = "secrets: 5d41402abc4b2a76b9719d911017c592"
	ozowRoute   = "\n  ozow:\n    path: " + pluginURL + "\n    provider: ozow\n    mode: observe\n    " + ozowSecrets + "\n"

	receipt      = "Thank you for your order"
	browsersSent = "Browsers were sent to the webhook's URL"
)

// testBuyers sends Chromium to a webhook's URL, as some payment plugins do with every buyer.
func testBuyers(s *site) {
	plugin := httptest.NewServer(http.HandlerFunc(servePlugin))
	defer plugin.Close()
	alone := newBuyer(s, plugin.URL)
	alone.wantReceipt("alone, after a redirect", alone.isRedirected())
	alone.wantReceipt("alone, after a signed form", alone.posts("signed"))

	s.start("", ozowRoute)
	s.reconfigure(s.app.URL, plugin.URL)
	b := newBuyer(s, s.gate.URL)
	b.wantReceipt("observed, after typing the URL", b.typesURL())
	s.sendOzowWebhook("observed")

	b.wantReceipt("observed, after a redirect", b.isRedirected())
	s.wantWarning(browsersSent + " 1 time. Enforce mode would show them an error")

	s.reconfigure("mode: observe", "mode: enforce")
	s.sendOzowWebhook("replay")
	b.typesURL()
	for _, page := range []string{b.posts("unsigned"), b.posts("signed")} {
		if strings.Contains(page, receipt) {
			s.t.Error("a buyer reached the app through the enforced route")
		}
	}
	s.wantBuyersReported()

	s.reconfigure("mode: enforce", "mode: enforce\n    also_page: true")
	b.wantReceipt("with also_page, after a redirect", b.isRedirected())
	s.wantNoBrowsers()
	b.posts("signed")
	s.wantWarning("Replace the route's")
	s.reconfigure("also_page: true", "")

	path := "path: " + pluginURL
	for name, narrowed := range map[string]string{
		"path":  "path: " + webhookURL,
		"match": path + "\n    match: [{query: wc-api, equals: WC_Gateway_Ozow}, {query: notify}]",
	} {
		s.reconfigure(path, narrowed)
		b.wantReceipt("with notify in "+name+", after a redirect", b.isRedirected())
		b.wantReceipt("with notify in "+name+", after a signed form", b.posts("signed"))
		s.wantNoBrowsers()
		s.sendOzowWebhook("replay")

		s.reconfigure(narrowed, path)
		b.isRedirected()
		s.wantWarning(browsersSent)
	}

	s.reconfigure(ozowSecrets, "run: turns")
	b.wantReceipt("with turns, after a redirect", b.isRedirected())
	b.wantReceipt("with turns, after an unsigned form", b.posts("unsigned"))
	b.wantReceipt("with turns, after a signed form", b.posts("signed"))
	s.wantNoBrowsers()
}

// wantBuyersReported checks that status, the dashboard, doctor, a notification and the metrics
// report three buyers at the enforced route, and that nothing blames a scanner or the secret.
func (s *site) wantBuyersReported() {
	s.t.Helper()
	s.wantWarning(browsersSent + " 3 times. oncegate shows them an error")
	s.tab.shows("also_page: true", "run: turns")
	s.tab.picture("buyers")
	if text, _ := s.status(); strings.Contains(text, "Unverified") || !strings.Contains(text, "POST from a browser") {
		s.t.Errorf("status should show the buyers' method, and no unverified requests: %s", text)
	}
	out, _ := exec.Command(binary.Path(s.t), "doctor", "--config", s.gate.File).CombinedOutput()
	if !strings.Contains(string(out), "also_page") {
		s.t.Errorf("doctor does not name the cure:\n%s", out)
	}
	isAboutBrowsers := func(p problem) bool { return p.Kind == "not_ready" && p.Warning }
	testenv.EventuallyWithin(s.t, waitLimit, "a notification about browsers", func() bool {
		return slices.ContainsFunc(s.channel.received(), func(n notification) bool { return slices.ContainsFunc(n.Problems, isAboutBrowsers) })
	})
	if got := s.gate.Metric(s.t, "oncegate_warning", "kind=not_ready"); got != 1 {
		s.t.Errorf("the metric for the alert is %v, want 1", got)
	}
}

func (s *site) wantNoBrowsers() {
	s.t.Helper()
	s.waitForStatus(func(text string, code int) bool { return code == 0 && !strings.Contains(text, browsersSent) })
}

func (s *site) sendOzowWebhook(want string) {
	s.t.Helper()
	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
	s.gate.deliverTo(webhookURL, harness.Delivery{Header: header, Body: []byte(ozowPayment().Encode())}, want)
}

// ozowPayment returns the signed fields that Ozow gives both to the webhook and to the buyer.
func ozowPayment() url.Values {
	form := url.Values{}
	var signed string
	for _, field := range [][2]string{
		{"SiteCode", "SHOP1"}, {"TransactionId", "81bc2c5c"}, {"Amount", "25.01"}, {"Status", "Complete"}, {"CurrencyCode", "ZAR"}, {"IsTest", "true"},
	} {
		form.Set(field[0], field[1])
		signed += field[1]
	}
	signed += strings.TrimPrefix(ozowSecrets, "secrets: ")
	form.Set("Hash", fmt.Sprintf("%x", sha512.Sum512([]byte(strings.ToLower(signed)))))
	return form
}

// servePlugin acknowledges a webhook, and redirects a buyer to the receipt.
func servePlugin(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.URL.Path == "/receipt":
		fmt.Fprint(w, receipt)
	case r.URL.Query().Has("notify"):
		fmt.Fprint(w, "OK")
	default:
		http.Redirect(w, r, "/receipt", http.StatusSeeOther)
	}
}

var paymentPage = template.Must(template.New("").Parse(`<!doctype html>
<p><a href="/paid">Return by a redirect</a></p>
<form method="post" action="{{.Return}}"><input type="hidden" name="order" value="7"><button>Return unsigned</button></form>
<form method="post" action="{{.Return}}">
  {{range $name, $values := .Signed}}<input type="hidden" name="{{$name}}" value="{{index $values 0}}">{{end}}
  <button>Return signed</button>
</form>`))

// A buyer is a tab that returns to a shop from the provider's payment page, which is on another
// site. Each way of returning yields the text of the page that the buyer ends on.
type buyer struct {
	*tab
	returnURL string
}

func newBuyer(s *site, shop string) buyer {
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/paid" {
			http.Redirect(w, r, shop+returnURL, http.StatusFound)
		} else if err := paymentPage.Execute(w, map[string]any{"Return": shop + returnURL, "Signed": ozowPayment()}); err != nil {
			s.t.Error(err)
		}
	}))
	s.t.Cleanup(provider.Close)
	return buyer{newTab(s.t, s.browser, strings.Replace(provider.URL, "127.0.0.1", otherSite, 1)), shop + returnURL}
}

func (b buyer) isRedirected() string { return b.clicks("Return by a redirect") }

func (b buyer) posts(form string) string { return b.clicks("Return " + form) }

func (b buyer) clicks(control string) string {
	b.open("/")
	b.follow(control)
	return b.text()
}

func (b buyer) typesURL() string {
	b.navigate(func() { b.page.MustNavigate(b.returnURL) })
	return b.text()
}

func (b buyer) wantReceipt(when, page string) {
	b.t.Helper()
	if page != receipt {
		b.t.Errorf("%s: the buyer sees %q, want the receipt", when, page)
	}
}
