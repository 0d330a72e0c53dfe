package webhooks

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// A legacyShop is the plain PHP app in testdata/legacy, behind nginx and PHP-FPM.
type legacyShop struct {
	*testing.T
	url, data string
	sender    *harness.Sender
	gate      *harness.Gate // nil for the control, in which requests go directly to the shop
}

func newLegacyShop(t *testing.T) *legacyShop {
	root, data := testenv.Dir(t), testenv.Dir(t)
	if err := os.CopyFS(root, os.DirFS("testdata/legacy")); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{root, data} {
		if err := testenv.Own(dir); err != nil {
			t.Fatal(err)
		}
	}
	fpm := testenv.PHPFPM(t, testenv.Pool{Children: 16, Env: map[string]string{"DATA": data}})
	nginx := nginxForScript(t, root, fpm)
	s := &legacyShop{T: t, url: nginx.URL, data: data, sender: harness.NewSender()}
	t.Cleanup(s.sender.Close)
	s.write("bank.secret", harness.Secret)
	s.write("shop.secret", harness.Secret)
	return s
}

// nginxForScript starts an nginx that passes every request to index.php in root.
func nginxForScript(t *testing.T, root string, fpm *testenv.PHPFPMServer) *testenv.NginxServer {
	return testenv.Nginx(t, func(listen, _ string) string {
		return fmt.Sprintf(`server {
			listen %s;
			location / {
				include /etc/nginx/fastcgi_params;
				fastcgi_param SCRIPT_FILENAME %s/index.php;
				fastcgi_pass unix:%s;
			}
		}`, listen, root, fpm.Socket)
	})
}

// behind returns the shop as it is reached through a new oncegate.
func (s legacyShop) behind(top, routes string) *legacyShop {
	s.gate = binary.Serve(s.T, harness.Config{Upstream: s.url, Top: top, Routes: routes})
	s.url = s.gate.URL
	return &s
}

func (s *legacyShop) write(name, text string) {
	if err := os.WriteFile(filepath.Join(s.data, name), []byte(text), 0o644); err != nil {
		s.Fatal(err)
	}
}

func (s *legacyShop) remove(name string) {
	if err := os.Remove(filepath.Join(s.data, name)); err != nil {
		s.Fatal(err)
	}
}

// count returns the number of an order's "checks" or "shipments".
func (s *legacyShop) count(order, what string) int {
	dots, _ := os.ReadFile(filepath.Join(s.data, order+"."+what)) // a missing file means none
	return len(dots)
}

func (s *legacyShop) wantShipments(order string, want int) {
	s.Helper()
	if got := s.count(order, "shipments"); got != want {
		s.Errorf("the order was shipped %d times, want %d (through oncegate: %t)", got, want, s.gate != nil)
	}
}

func signature(secret, text string) string {
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(text))
	return fmt.Sprintf("%x", mac.Sum(nil))
}

func (s *legacyShop) request(method, target, body string, header ...string) *http.Request {
	req, err := http.NewRequestWithContext(s.Context(), method, s.url+target, strings.NewReader(body))
	if err != nil {
		s.Fatal(err)
	}
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	return req
}

// stripe returns a signed event about an order's payment.
func (s *legacyShop) stripe(target, secret, kind, order string) *http.Request {
	body := fmt.Sprintf(`{"id":"evt_%s_%s","type":%[1]q,"data":{"object":{"id":"pi_%[2]s","metadata":{"order":%[2]q}}}}`, kind, order)
	now := time.Now().Unix()
	header := fmt.Sprintf("t=%d,v1=%s", now, signature(secret, fmt.Sprint(now, ".", body)))
	return s.request(http.MethodPost, target, body, "Content-Type", "application/json", "Stripe-Signature", header)
}

// start sends a request in the background. The returned function checks for a 2xx.
func (s *legacyShop) start(req *http.Request) (wait func()) {
	response := make(chan harness.Response, 1)
	go func() { response <- s.sender.Do(req) }()
	return func() {
		s.Helper()
		if got := <-response; !got.OK() {
			s.Fatalf("%s: %v", req.URL.Path, got)
		}
	}
}

func (s *legacyShop) send(req *http.Request) { s.start(req)() }

// race stops the first request after it has checked the order, and sends the second. The first
// continues once the second has checked the order too, or has been in oncegate for a second.
func (s *legacyShop) race(order string, first, second *http.Request) {
	s.write(order+".slow", "")
	waitForFirst := s.start(first)
	testenv.Eventually(s.T, "the first request has checked the order", func() bool { return s.count(order, "checks") == 1 })
	sent := time.Now()
	waitForSecond := s.start(second)
	testenv.Eventually(s.T, "the second request has checked the order or waits", func() bool {
		return s.count(order, "checks") == 2 || s.gate != nil && time.Since(sent) > time.Second
	})
	s.remove(order + ".slow")
	waitForFirst()
	waitForSecond()
}

// shell runs a command line that starts with "oncegate", and returns its output.
func (s *legacyShop) shell(line string) string {
	s.Helper()
	cmd := exec.Command("sh", "-c", line)
	cmd.Env = append(os.Environ(), "ONCEGATE_CONFIG="+s.gate.File, "PATH="+filepath.Dir(binary.Path(s.T))+":"+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.Fatalf("%s: %v\n%s", line, err, out)
	}
	return string(out)
}

func (s *legacyShop) awaitStatus(text string) (status string) {
	s.Helper()
	testenv.Eventually(s.T, "status contains "+text, func() bool {
		status = s.shell("oncegate status")
		return strings.Contains(status, text)
	})
	return status
}

func TestRequestsThatOnlyTheShopCanVerifyTakeTurns(t *testing.T) {
	t.Parallel()
	alone := newLegacyShop(t)
	protected := alone.behind("objects: {bank: {wait: 1m}, tenants: {wait: 1m}}", `
  bank: {path: /bank, run: turns}
  tenants: {path: /tenants, provider: stripe, run: turns}
`)
	for s, shipments := range map[*legacyShop]int{alone: 2, protected: 1} {
		// A sender without a preset calls twice.
		order := rand.Text()
		callback := "/bank?order=" + order + "&signature=" + signature(harness.Secret, order)
		s.race(order, s.request(http.MethodGet, callback, ""), s.request(http.MethodGet, callback, ""))
		s.wantShipments(order, shipments)

		// A tenant is added while oncegate runs. A forgery of its event arrives first.
		order = rand.Text()
		tenant, secret := rand.Text(), rand.Text()
		s.write(tenant+".secret", secret)
		target := "/tenants?tenant=" + tenant
		if got := s.sender.Do(s.stripe(target, "a guess", "succeeded", order)); got.Status != http.StatusBadRequest {
			t.Errorf("the forgery got %v, want the shop's 400", got)
		}
		s.race(order, s.stripe(target, secret, "succeeded", order), s.stripe(target, secret, "captured", order))
		s.wantShipments(order, shipments)
	}
	if status := protected.awaitStatus("2 taking turns"); strings.Contains(status, "Duplicates are stopped") {
		t.Errorf("status says that duplicates are stopped:\n%s", status)
	}
}

func TestDelayLetsSixBuyersGoFirst(t *testing.T) {
	t.Parallel()
	const buyers, delay = 6, 5 * time.Second
	alone := newLegacyShop(t)
	protected := alone.behind("", fmt.Sprintf("\n  stripe: {path: /stripe, provider: stripe, secrets: %s, mode: inbox, delay: %s}", harness.Secret, delay))
	for s, shipments := range map[*legacyShop]int{alone: 2, protected: 1} {
		awaitChecks := func(orders []string, n int) {
			for _, order := range orders {
				testenv.Eventually(t, "the order has been checked", func() bool { return s.count(order, "checks") >= n })
			}
		}
		// The page finds the order by a cookie, so it shares no ID with the webhook.
		var orders []string
		var waits []func()
		for range buyers {
			order := rand.Text()
			orders = append(orders, order)
			s.write(order+".slow", "")
			waits = append(waits, s.start(s.request(http.MethodGet, "/thanks", "", "Cookie", "cart="+order)))
		}
		awaitChecks(orders, 1)
		for _, order := range orders {
			waits = append(waits, s.start(s.stripe("/stripe", harness.Secret, "succeeded", order)))
		}
		if s.gate == nil {
			awaitChecks(orders, 2)
		} else {
			time.Sleep(time.Second) // the pages are slow, so an inbox without a delay would race them
		}
		for _, order := range orders {
			s.remove(order + ".slow")
		}
		for _, wait := range waits {
			wait()
		}
		if s.gate != nil {
			testenv.Eventually(t, "the events are done", func() bool { return strings.Count(s.shell("oncegate events list --status done"), "evt_") == buyers })
		}
		for _, order := range orders {
			s.wantShipments(order, shipments)
		}
	}
}

// age moves a stopped oncegate's claims and delivery log an hour into the past.
func (s *legacyShop) age() {
	for file, statement := range map[string]string{
		"oncegate.db":            "UPDATE claims SET first_seen = first_seen - ?1",
		"oncegate-deliveries.db": "UPDATE oncegate_delivery_log SET first_at = first_at - ?1, last_at = last_at - ?1",
	} {
		db := harness.OnSQLite(filepath.Join(s.gate.StateDir, file)).Open(s.T)
		if _, err := db.Exec(statement, time.Hour.Microseconds()); err != nil {
			s.Fatal(err)
		}
	}
}

func TestStatusTellsHowToRunAResentEvent(t *testing.T) {
	t.Parallel()
	alone := newLegacyShop(t)
	// failQuietly delivers a new order's event while the shop swallows an error.
	failQuietly := func(s *legacyShop) (order string, resend func()) {
		order = rand.Text()
		resend = func() { s.send(s.stripe("/stripe", harness.Secret, "succeeded", order)) }
		s.write("api.down", "")
		resend()
		s.remove("api.down")
		s.wantShipments(order, 0)
		return order, resend
	}
	order, resend := failQuietly(alone)
	resend()
	alone.wantShipments(order, 1)

	for storeRequests, needsResend := range map[string]bool{"none": true, "full": false} {
		s := alone.behind("store_requests: "+storeRequests, "\n  stripe: {path: /stripe, provider: stripe, secrets: "+harness.Secret+"}")
		order, resend := failQuietly(s)
		s.gate.Stop(t)
		s.age()
		s.gate.Start(t)
		resend()
		s.wantShipments(order, 0)

		status := s.awaitStatus("Late duplicates")
		if !strings.Contains(status, "Nothing needs attention") || strings.Contains(status, "then resend the event") != needsResend {
			t.Errorf("with store_requests: %s, want no alarm, and advice to resend only if the request is not stored:\n%s", storeRequests, status)
		}
		// Without a terminal, --yes replaces the confirmation.
		s.shell(regexp.MustCompile(`oncegate events retry .*`).FindString(status) + " --yes")
		if needsResend {
			resend()
		}
		s.wantShipments(order, 1)
		if status := s.shell("oncegate status"); strings.Contains(status, "Late duplicates") {
			t.Errorf("status still lists the event after it has run again:\n%s", status)
		}
	}
}
