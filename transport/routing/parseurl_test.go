package routing

import (
	"slices"
	"testing"
)

func TestOnlyFieldsThatSelectTheHandlerAreConditions(t *testing.T) {
	for target, want := range map[string]string{
		"/?give-listener=stripe":                                       "/?give-listener=stripe",
		"/?tenant=acme&give-listener=stripe":                           "/?give-listener=stripe",
		"/?wc-api=pay360_1234&order=17&key=wc_order_abc":               "/?wc-api=pay360_1234",
		"/?order=1001&pay=acme":                                        "/?pay=acme",
		"/?ref=A-17&pay=acme":                                          "/?pay=acme",
		"/wp-admin/admin-ajax.php?action=bank_2024":                    "/wp-admin/admin-ajax.php?action=bank_2024",
		"/?acme_ipn":                                                   "/?acme_ipn=*",
		"/?acme_notify=1001":                                           "/?acme_notify=*",
		"/?page_id=12":                                                 "/?page_id=12",
		"/shop/?edd-listener=IPN":                                      "/shop/?edd-listener=IPN",
		"/checkout?listener=acme&lang=de":                              "/checkout?listener=acme",
		"/index.php?route=payment%2Fmollie%2Fwebhook&language=en-gb":   "/index.php?route=payment/mollie/webhook",
		"/index.php?option=com_shop&ctrl=pay&task=notify&Itemid=101":   "/index.php?option=com_shop&ctrl=pay&task=notify",
		"/index.php?r=pay/result&url=https://shop.example/done":        "/index.php?r=pay/result",
		"/index.php?action=commerce/process&gateway=1":                 "/index.php?action=commerce/process",
		"/wp-admin/admin-ajax.php?action=stripe_webhook&token=abcdefg": "/wp-admin/admin-ajax.php?action=stripe_webhook",
		"/callback.php?gateway=acme&invoice=*":                         "/callback.php?gateway=acme",
		"/callback.php?shop=acme":                                      "/callback.php",
		"/stripe/webhook?action=run":                                   "/stripe/webhook",
		"/stripe/webhook/?gateway=stripe":                              "/stripe/webhook",
		"/billing/in?version=2":                                        "/billing/in",
		"/wc-api/acme/?action=paid":                                    "/wc-api/acme",
		"/index.php/paypal/ipn/":                                       "/paypal/ipn",
	} {
		p := ParseURL(target, nil)
		if got := p.String(); got != want {
			t.Errorf("%s selects %s, want %s", target, got, want)
		}
		own := p.URLForm()
		for _, url := range []string{target, p.Target()} {
			if !p.Matches(url) {
				t.Errorf("%s does not match %s", target, url)
			}
			if !own.Accepts(url, nil) {
				t.Errorf("%s does not accept %s", target, url)
			}
		}
	}
}

func TestConditionOnTheQueryOverridesTheChoiceOfFields(t *testing.T) {
	p := ParseURL("/?action=pay&shop=acme", []Condition{{Query: "shop", In: []string{"acme"}}})
	if got, want := p.String(), "/?shop=acme"; got != want {
		t.Errorf("the pattern selects %s, want %s", got, want)
	}
	if got, want := p.Target(), "/?shop=acme&action=pay"; got != want {
		t.Errorf("the pattern's URL is %s, want %s", got, want)
	}
}

func TestFrontControllerInAFolderAcceptsOnlyItsOwnURLs(t *testing.T) {
	p := ParseURL("/shop/index.php?pay-listener=acme", nil)
	forms := append(p.EquivalentURLForms(), p.URLForm())
	for target, want := range map[string]bool{
		"/shop/index.php?pay-listener=acme": true, "/shop/?pay-listener=acme": true,
		"/?pay-listener=acme": false, "/shopping/?pay-listener=acme": false, "/shop/cart?pay-listener=acme": false,
	} {
		if !p.Matches(target) {
			t.Errorf("%s does not match", target)
		}
		if got := slices.ContainsFunc(forms, func(f URLForm) bool { return f.Accepts(target, nil) }); got != want {
			t.Errorf("%s is accepted: %t, want %t", target, got, want)
		}
	}
}

func FuzzParseURL(f *testing.F) {
	f.Add("/shop/index.php?route=a/b&order=*&ipn")
	f.Fuzz(func(t *testing.T, target string) {
		p := ParseURL(target, nil)
		for _, expression := range p.PCRE() {
			if slices.ContainsFunc([]byte(expression), func(c byte) bool { return c == '"' || c < ' ' || c > '~' }) {
				t.Errorf("%q has the expression %q, which is not safe in a web server's configuration", target, expression)
			}
		}
	})
}
