package urls

import (
	"bytes"
	"slices"
	"testing"

	"oncegate/e2e/harness"
)

// reachesHandler sends an unsigned delivery to a raw target and tells whether
// the shop's handler saw it.
func reachesHandler(addr, method, target string, more ...string) (harness.Response, bool) {
	lines := append([]string{method + " " + target + " HTTP/1.1", "Host: shop.example", "Content-Type: application/json"}, more...)
	resp := harness.SendRaw(addr, lines, harness.NewEvent(1).Body)
	return resp, bytes.Contains(resp.Body, []byte(harness.HandlerRejection))
}

// This is the control for TestURLVariants: without oncegate, several variants must reach
// Laravel's handler.
func TestURLVariantsWithoutOncegate(t *testing.T) {
	shop := harness.NewShop(t, harness.ShopOptions{})
	var reach []string
	for _, form := range harness.URLVariants() {
		resp, reached := reachesHandler(shop.Addr, "POST", form)
		if reached {
			reach = append(reach, form)
		}
		t.Logf("%-45q %v reached=%v", form, resp.Status, reached)
	}
	for _, form := range []string{"/stripe/webhook", "/stripe/webhook/", "/stripe%2Fwebhook", "/index.php/stripe/webhook"} {
		if !slices.Contains(reach, form) {
			t.Errorf("control failed: %s does not reach the handler", form)
		}
	}
}
