package admin

import (
	"testing"

	"oncegate/provider"
)

func TestProviderURL(t *testing.T) {
	stripe, err := provider.Get("stripe")
	if err != nil {
		t.Fatal(err)
	}
	const acme = "https://acme.example/"
	for _, c := range []struct{ pattern, key, want string }{
		{stripe.DashboardURL, "evt_1", "https://dashboard.stripe.com/events/evt_1"},
		{stripe.DashboardURL, "acct_1/evt_1", "https://dashboard.stripe.com/acct_1/events/evt_1"},
		{stripe.DashboardURL, "a%2Fb?/evt%201", "https://dashboard.stripe.com/a%2Fb%3F/events/evt%201"},
		{stripe.DashboardURL, "../evt_1", ""},
		{stripe.DashboardURL, "acct_1/%-/evt_1", ""},
		{stripe.DashboardURL, "", ""},
		{acme + "{key}", "a/b", acme + "a%2Fb"},
		{acme + "{order}/{key.last}", "a/#42", acme + "4471/42"},
		{acme + "{customer}", "a", ""},
	} {
		if got := providerURL(c.pattern, &Event{Key: c.key, Tags: []string{"order=#4471"}}); got != c.want {
			t.Errorf("%s with the key %q: got %q, want %q", c.pattern, c.key, got, c.want)
		}
	}
}
