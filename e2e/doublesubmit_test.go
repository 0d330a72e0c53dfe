package e2e

import (
	"bytes"
	"context"
	"crypto/rand"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/cookiejar"
	"os"
	"regexp"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// A customer is a browser that has loaded the shop's checkout form.
type customer struct {
	http.Client
	form, token string
}

func newCustomer(t *testing.T, site string) *customer {
	t.Helper()
	jar, _ := cookiejar.New(nil)
	c := &customer{Client: http.Client{Jar: jar}, form: site + "/checkout"}
	page := pageText(c.Get(c.form))
	token := regexp.MustCompile(`name="_token" value="(\w+)"`).FindStringSubmatch(page)
	if token == nil {
		t.Fatalf("no form: %s", page)
	}
	c.token = token[1]
	return c
}

// click submits the form with a new multipart boundary. The channel receives the final page
// after any redirects.
func (c *customer) click(ctx context.Context) <-chan string {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	form.SetBoundary("----WebKitFormBoundary" + rand.Text())
	form.WriteField("_token", c.token)
	form.WriteField("course", "go-in-a-week")
	form.Close()
	req, _ := http.NewRequestWithContext(ctx, http.MethodPost, c.form, &body)
	req.Header.Set("Content-Type", form.FormDataContentType())
	page := make(chan string, 1)
	go func() { page <- pageText(c.Do(req)) }()
	return page
}

func pageText(resp *http.Response, err error) string {
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	return string(text)
}

func TestDoubleClick(t *testing.T) {
	for name, c := range map[string]struct {
		caller            string
		orders, afterBack int
	}{
		"without oncegate": {"", 2, 3},
		"by the cookie":    {"{cookie: laravel_session}", 1, 2},
		"by the token":     {"{first: [{form: _token}, {header: X-CSRF-TOKEN}]}", 1, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			shop := harness.NewShop(t, harness.ShopOptions{Overlay: "doublesubmit", Children: 3})
			site, arrived := shop.URL, func() bool { return shop.Payments(t) == 2 }
			if c.caller != "" {
				gate := binary.Serve(t, harness.Config{
					Upstream: shop.URL, Top: "store_timeout: 20s",
					Routes: "\n  checkout: {path: /checkout, provider: double-submit, window: 1h, caller: " + c.caller + "}\n",
				})
				site, arrived = gate.URL, func() bool { return gate.Metric(t, "oncegate_in_flight") == 2 }
			}
			ann := newCustomer(t, site)
			ctx, drop := context.WithCancel(t.Context())
			first := ann.click(ctx)
			testenv.Eventually(t, "the first submission has started a payment", func() bool { return shop.Payments(t) == 1 })
			drop() // a browser cancels the first request on the second click
			<-first
			second := ann.click(t.Context())
			testenv.Eventually(t, "the second click has arrived", arrived)
			if err := os.WriteFile(shop.Root+"/storage/payment-confirmed", nil, 0o644); err != nil {
				t.Fatal(err)
			}
			if page := <-second; shop.Payments(t) != c.orders || c.caller != "" && page != "thank you for order 1" {
				t.Errorf("%d orders, want %d; the customer sees %q", shop.Payments(t), c.orders, page)
			}
			<-ann.click(t.Context())
			if shop.Payments(t) != c.afterBack {
				t.Errorf("after going back and resubmitting: %d orders, want %d", shop.Payments(t), c.afterBack)
			}
			<-newCustomer(t, site).click(t.Context())
			if shop.Payments(t) != c.afterBack+1 {
				t.Error("another customer's order was not recorded")
			}
		})
	}
}
