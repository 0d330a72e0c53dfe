package dashboard

import (
	"os"
	"testing"

	"oncegate/e2e/harness"
)

// This test uses a real browser, because the browser decides how a form is encoded.
func TestDoubleClickInChromium(t *testing.T) {
	shop := harness.NewShop(t, harness.ShopOptions{Overlay: "../doublesubmit", Children: 3})
	g := binary.Serve(t, harness.Config{
		Upstream: shop.URL, Top: "store_timeout: 20s",
		Routes: "\n  checkout: {path: /checkout, provider: double-submit, window: 1h, caller: {form: _token}}\n",
	})
	b := newTab(t, newBrowser(t), g.URL)
	b.page.MustNavigate(g.URL + "/checkout").MustWaitLoad()
	const click = `() => {
		const form = document.forms[0];
		form.course.value = "go-in-a-week";
		window.clicks = [...window.clicks ?? [], fetch(form.action, {method: "POST", body: new FormData(form)})];
	}`
	b.page.MustEval(click)
	eventually(t, "the first payment to start", func() bool { return shop.Payments(t) == 1 })
	b.page.MustEval(click)
	eventually(t, "the second click", func() bool { return g.Metric(t, "oncegate_in_flight") == 2 })
	if err := os.WriteFile(shop.Root+"/storage/payment-confirmed", nil, 0o644); err != nil {
		t.Fatal(err)
	}
	ends := b.page.MustEval(`async () => (await Promise.all(window.clicks)).map(response => new URL(response.url).pathname).join()`).Str()
	if shop.Payments(t) != 1 || ends != "/orders/1,/orders/1" {
		t.Errorf("got %d orders, and the clicks led to %s; want one order", shop.Payments(t), ends)
	}
}
