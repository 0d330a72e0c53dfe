package vps_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stripe/stripe-go/v87/webhook"

	"oncegate/e2e/harness"
)

const (
	snsHost  = "sns.us-west-2.amazonaws.com"
	snsTopic = "arn:aws:sns:us-west-2:123456789012:Payments"

	secretA       = "whsec_of_the_first_tenant"
	secretB       = "whsec_of_the_second_tenant"
	rotatedSecret = "whsec_after_the_rotation"
	connectSecret = "whsec_for_connected_accounts"
)

// An endpoint is a URL without its scheme, and Stripe's secret for it. Without a secret, the sender
// is Amazon SNS.
type endpoint struct{ url, secret string }

// Each list has the endpoints of the tenants a and b.
var (
	stripeHosts = []endpoint{{"shop.example/stripe/webhook", secretA}, {"b.shop.example/stripe/webhook", secretB}}
	stripePaths = []endpoint{{"shop.example/stripe/webhook/a", secretA}, {"shop.example/stripe/webhook/b", secretB}}
	snsHosts    = []endpoint{{url: "a.shop.example/sns"}, {url: "b.shop.example/sns"}}
	snsPaths    = []endpoint{{url: "shop.example/topics/a"}, {url: "shop.example/topics/b"}}
)

// A tenantFixture is a machine with testdata/shops/tenants.php.
type tenantFixture struct{ *shopFixture }

// tryTenants checks that init leads to no setup in which one tenant's copy of an event hides another's.
func tryTenants(t *testing.T, dist string) {
	const enforce = "oncegate init --mode enforce --apply"
	f := newTenantFixture(t, dist)
	t.Run("the app alone books every delivery", func(t *testing.T) {
		for _, endpoints := range [][]endpoint{stripeHosts, stripePaths, snsHosts, snsPaths} {
			f.wantBookings(t, endpoints, 2)
		}
	})

	f.setSecrets(t, "A="+secretA)
	wantFailure(t, f.Machine, "oncegate init --php /var/www/shop --route 'amazon-sns=/topics/{tenant}' --apply",
		"nothing was changed", "amazon-sns=PATH", "amazon-sns:turns=URL")
	f.apply(t, "--php /var/www/shop --route stripe=/stripe/webhook --route 'stripe=/orders/{order}' "+
		"--route amazon-sns=/sns --route amazon-sns=/topics/a --route amazon-sns=/topics/b --route 'stripe:turns=/stripe/webhook/{tenant}'")

	t.Run("observing finds the second tenant", func(t *testing.T) {
		f.wantBookings(t, stripeHosts, 2)
		f.wantBookings(t, snsHosts, 2)
		f.waitStatus(t, "", "another host or path")
		wantFailure(t, f.Machine, enforce, "nothing was changed", "needs its own route", "its own `host` or `path`")
	})

	f.setSecrets(t, "A="+secretA, "B="+secretB, "CONNECT="+connectSecret)
	wantTexts(t, f.apply(t, "--route amazon-sns:turns=/sns"), "each endpoint has its own route")
	t.Run("www and a path for each order are ready to enforce", func(t *testing.T) {
		f.pay(t, "evt_www_for_a", stripeHosts[0], endpoint{"www.shop.example/stripe/webhook", secretA})
		for _, order := range []string{"1", "1", "2"} {
			f.pay(t, "evt_order_"+order+"_for_a", endpoint{"shop.example/orders/" + order, secretA})
		}
		f.wantBookings(t, stripeHosts, 2)
		f.Run(t, "systemctl restart oncegate") // saves the observations
		out := f.apply(t, "--mode enforce")
		for _, route := range []string{"stripe", "stripe-2"} {
			if strings.Contains(out, "has not shown that "+route+" is ready") {
				t.Errorf("%s was not ready to enforce:\n%s", route, out)
			}
		}
		wantTexts(t, out, "path_prefix: treats all paths")
	})
	t.Run("each tenant with a route books its payment once", func(t *testing.T) {
		f.wantBookings(t, stripeHosts, 1)
		f.wantBookings(t, snsPaths, 1)
		f.wantBookings(t, []endpoint{{"shop.example/orders/3", secretA}}, 1)
		f.wantBookings(t, []endpoint{{"shop.example/stripe/webhook", connectSecret}}, 1)
	})
	t.Run("tenants that take turns book every delivery", func(t *testing.T) {
		f.wantBookings(t, snsHosts, 2)
		f.wantBookings(t, stripePaths, 2)
		f.Run(t, "oncegate status")
	})
	t.Run("a rotation keeps the claims", func(t *testing.T) {
		const payment = "evt_rotation_for_b"
		old, rotated := stripeHosts[1], endpoint{stripeHosts[1].url, rotatedSecret}
		f.pay(t, payment, old)
		f.setSecrets(t, "A="+secretA, "B="+secretB, "B_NEW="+rotatedSecret)
		f.apply(t, "")
		f.pay(t, payment, old, rotated)
		f.setSecrets(t, "B="+rotatedSecret)
		f.apply(t, "")
		f.pay(t, payment, rotated)
		if got := f.recorded(t, payment); got != 1 {
			t.Errorf("the payment was booked %d times, want 1", got)
		}
	})
}

// newTenantFixture starts the app. Its nginx also serves Amazon's certificate, at an address that
// counts as public.
func newTenantFixture(t *testing.T, dist string) tenantFixture {
	const tls = "listen 443 ssl; ssl_certificate /etc/ssl/tenants.pem; ssl_certificate_key /etc/ssl/tenants.key;"
	f := tenantFixture{newShopFixture(t, dist, phpShop{install: "install -D -m 644 /srv/shop/tenants.php /var/www/shop/public/index.php"})}
	f.Write(t, shopSite, forgeSite("shop.example *.shop.example", tls, "/var/www/shop")+
		"server { "+tls+" server_name "+snsHost+"; root /etc/ssl; }\n")
	f.Run(t, `openssl req -x509 -newkey rsa:2048 -noenc -subj /CN=tenants -addext subjectAltName=DNS:shop.example,DNS:`+snsHost+` \
	-keyout /etc/ssl/tenants.key -out /etc/ssl/tenants.pem
chmod 644 /etc/ssl/tenants.pem
cat /etc/ssl/tenants.pem >> /etc/ssl/certs/ca-certificates.crt
ip address add 203.0.113.1 dev lo
echo '203.0.113.1 `+snsHost+`' >> /etc/hosts`)
	f.startNginx(t)
	return f
}

// setSecrets replaces the app's .env. "A=x" sets STRIPE_WEBHOOK_SECRET_A.
func (f tenantFixture) setSecrets(t *testing.T, secrets ...string) {
	env := "AMAZON_SNS_TOPIC_ARN=" + snsTopic + "\n"
	for _, secret := range secrets {
		env += "STRIPE_WEBHOOK_SECRET_" + secret + "\n"
	}
	f.Write(t, "/var/www/shop/.env", env)
	f.Run(t, "chmod 644 /var/www/shop/.env")
}

// apply runs init, which must succeed, and returns its output.
func (f tenantFixture) apply(t *testing.T, flags string) string {
	t.Helper()
	out := f.Run(t, "oncegate init --apply "+flags)
	f.waitReload(t)
	return out
}

// wantBookings makes a payment to each tenant, and delivers it twice to all of their endpoints.
func (f tenantFixture) wantBookings(t *testing.T, endpoints []endpoint, want int) {
	t.Helper()
	for i, e := range endpoints {
		payment := fmt.Sprintf("%s_for_%c", f.event().ID, 'a'+i)
		f.pay(t, payment, endpoints...)
		f.pay(t, payment, endpoints...)
		if got := f.recorded(t, payment); got != want {
			t.Errorf("%s booked its payment %d times, want %d", e.url, got, want)
		}
	}
}

// pay delivers the event with the given ID to each endpoint.
func (f tenantFixture) pay(t *testing.T, id string, endpoints ...endpoint) {
	t.Helper()
	for _, e := range endpoints {
		d := stripePayment(id, e.secret)
		if e.secret == "" {
			d = f.snsPayment(t, id)
		}
		if got := f.sender.Send(t.Context(), "https://"+e.url, d); !got.OK() {
			t.Errorf("%s returned %v, want 200", e.url, got)
		}
	}
}

func stripePayment(id, secret string) harness.Delivery {
	body := fmt.Appendf(nil, `{"id":%q,"type":"payment_intent.succeeded","data":{"object":{"object":"payment_intent","id":"pi_1"}}}`, id)
	signed := webhook.GenerateTestSignedPayload(&webhook.UnsignedPayload{Payload: body, Secret: secret})
	return harness.Delivery{Header: http.Header{"Content-Type": {"application/json"}, "Stripe-Signature": {signed.Header}}, Body: body}
}

func (f tenantFixture) snsPayment(t *testing.T, id string) harness.Delivery {
	const at = "2026-01-01T00:00:00.000Z"
	signature := f.Run(t, `printf '%s\n' Message paid MessageId `+id+" Timestamp "+at+" TopicArn "+snsTopic+
		" Type Notification | openssl dgst -sha256 -sign /etc/ssl/tenants.key | base64 -w0")
	body := fmt.Appendf(nil, `{"Type":"Notification","Message":"paid","MessageId":%q,"Timestamp":%q,"TopicArn":%q,`+
		`"SignatureVersion":"2","Signature":%q,"SigningCertURL":"https://%s/tenants.pem"}`, id, at, snsTopic, signature, snsHost)
	return harness.Delivery{Header: http.Header{"Content-Type": {"text/plain; charset=UTF-8"}}, Body: body}
}
