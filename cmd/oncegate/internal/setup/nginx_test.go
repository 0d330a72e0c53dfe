package setup

import (
	"net/url"
	"regexp"
	"strings"
	"testing"

	"oncegate/config"
)

// Config.Pages lists browser pages that need an object lock, such as a checkout's success
// page. nginx must send them to oncegate too, or they would silently run without the lock.
func TestSnippetSendsPages(t *testing.T) {
	text := Host{}.snippetText(&config.Config{
		PublicURL: &url.URL{Scheme: "https"},
		Pages:     []*config.Page{{Path: "/checkout/success"}, {PathMatches: regexp.MustCompile(`^/order-received/(\d+)$`)}},
	})
	for _, want := range []string{`checkout([/=]|%(25)*2f)+success`, `if ($uri ~ "^/order-received/(\\d+)$") { rewrite`} {
		if !strings.Contains(text, want) {
			t.Errorf("%s is missing in:\n%s", want, text)
		}
	}
}
