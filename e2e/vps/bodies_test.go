package vps_test

import (
	"crypto/hmac"
	"crypto/sha512"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// notifiedShop reports its failures in the body of a 200.
var notifiedShop = phpShop{root: "/var/www/shop", install: "install -D -m 644 /srv/shop/notify.php /var/www/shop/public/index.php"}

// localPayFile is a user's own provider file.
const localPayFile = `verify: {hmac: sha512, header: X-Signature}
key: {json: /notify_id}
retries: {for: 1d}
success: ["200 success"]
`

// acknowledgements are the bodies that end each payment provider's retries.
var acknowledgements = map[string]string{"multisafepay": "OK", "localpay": "success"}

// tryFailuresInTheBody checks that a provider's retry books the payment after "200 failed".
func (s *shopFixture) tryFailuresInTheBody(t *testing.T) {
	s.Write(t, shopSite, forgeSite("shop.example", "listen 80;", s.root))
	s.startNginx(t)
	s.notifyWhileDown(t, "alone", "")
	s.notify(t, "alone", "", 1)
	s.notify(t, "alone", "", 2)

	s.Run(t, `install -d /etc/oncegate/providers; install -m 600 /dev/null /etc/oncegate/env
printf '%s_WEBHOOK_SECRET=`+harness.Secret+`\n' MULTISAFEPAY LOCALPAY DROPBOX_SIGN > /etc/oncegate/env`)
	s.Write(t, "/etc/oncegate/providers/localpay.yaml", localPayFile)
	s.Run(t, "oncegate init --php /var/www/shop/public --apply --route multisafepay=/notify/multisafepay --route localpay=/notify/localpay "+
		"--route dropbox-sign=/notify/dropbox-sign --route salesforce=/notify/salesforce")
	s.waitReload(t)
	s.notifyWhileDown(t, "observed", "observed")

	// Salesforce signs nothing, so only its route's own settings can enforce it.
	s.Run(t, `oncegate init --mode enforce --apply
sed -i 's/^  salesforce:$/&\n    mode: enforce\n    verify: none/' /etc/oncegate/oncegate.yaml; oncegate init --apply`)
	s.waitReload(t)
	s.notify(t, "observed", "fresh", 1)

	s.notifyWhileDown(t, "enforced", "failed")
	s.waitStatus(t, "", "waiting for a retry")
	retryUntilSuccess(t, s.Machine, "oncegate events show notice-enforced | grep -F 'set success: [2xx]'")
	wantTexts(t, s.Run(t, "oncegate events show notice-enforced --json"), "200 (not a success on this route)")
	retryUntilSuccess(t, s.Machine, "journalctl -u oncegate | grep -F 'set success: [2xx]'")
	s.notify(t, "enforced", "fresh", 1)
	s.notify(t, "enforced", "replay", 1)

	for _, preset := range []string{"multisafepay", "dropbox-sign", "salesforce"} {
		s.Run(t, "oncegate send --count 2 --route "+preset)
		testenv.Eventually(t, preset+"'s test event is done", func() bool {
			return strings.Contains(s.Run(t, "oncegate events list --json --status done --scope "+preset), "oncegate")
		})
		if got := s.recorded(t, preset+" oncegate-test"); got != 1 {
			t.Errorf("%s: the test event ran %d times, want 1", preset, got)
		}
	}
	s.Run(t, "oncegate doctor")
	wantFailure(t, s.Machine, "touch /srv/shop/database-is-down; oncegate send --route multisafepay", "success: [2xx]")
}

// sendNotice delivers an order's payment. It has the fields and signatures of both providers.
func (s *shopFixture) sendNotice(t *testing.T, provider, order string) harness.Response {
	sign := func(text string) string {
		mac := hmac.New(sha512.New, []byte(harness.Secret))
		mac.Write([]byte(text))
		return fmt.Sprintf("%x", mac.Sum(nil))
	}
	body := fmt.Sprintf(`{"notify_id":"notice-%s","order_id":%[1]q,"status":"completed"}`, order)
	timestamp := fmt.Sprint(time.Now().Unix(), ":")
	header := http.Header{
		"Content-Type": {"application/json"},
		"Auth":         {base64.StdEncoding.EncodeToString([]byte(timestamp + sign(timestamp+body)))},
		"X-Signature":  {sign(body)},
	}
	return s.sender.Send(t.Context(), "http://shop.example/notify/"+provider, harness.Delivery{Header: header, Body: []byte(body)})
}

// notifyWhileDown sends a payment from each provider while the shop cannot save it.
func (s *shopFixture) notifyWhileDown(t *testing.T, order, result string) {
	t.Helper()
	s.Run(t, "touch /srv/shop/database-is-down")
	for provider := range acknowledgements {
		if got := s.sendNotice(t, provider, order); got.Status != 200 || got.Result() != result || string(got.Body) != "failed" {
			t.Errorf(`%s got %v, want 200 %q with the body "failed"`, provider, got, result)
		}
	}
	s.Run(t, "rm /srv/shop/database-is-down")
}

// notify sends a payment from each provider, and checks how often the shop has booked it.
func (s *shopFixture) notify(t *testing.T, order, result string, bookings int) {
	t.Helper()
	for provider, body := range acknowledgements {
		if got := s.sendNotice(t, provider, order); got.Status != 200 || got.Result() != result || strings.TrimSpace(string(got.Body)) != body {
			t.Errorf("%s got %v, want 200 %q with the body %q", provider, got, result, body)
		}
		if got := s.recorded(t, provider+" "+order); got != bookings {
			t.Errorf("%s: the order %q was booked %d times, want %d", provider, order, got, bookings)
		}
	}
}
