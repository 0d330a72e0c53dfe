package setup

import (
	"net/url"
	"regexp"
	"strings"
	"testing"

	"oncegate/config"
)

// If nginx did not send pages to oncegate, they would silently run without their object
// lock.
func TestSnippetSendsPages(t *testing.T) {
	text := snippet(&config.Config{
		PublicURL: &url.URL{Scheme: "https"},
		Pages:     []*config.Page{{Path: "/checkout/success"}, {PathMatches: regexp.MustCompile(`^/order-received/(\d+)$`)}},
	})
	for _, want := range []string{`checkout([/=]|%(25)*2f)+success`, `if ($uri ~ "^/order-received/(\\d+)$") { rewrite`} {
		if !strings.Contains(text, want) {
			t.Errorf("%s is missing in:\n%s", want, text)
		}
	}
}
