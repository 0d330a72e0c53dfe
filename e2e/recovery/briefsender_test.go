package recovery

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// briefSchedules are the times at which two kinds of sender try to deliver an event. The first is
// that of spatie/laravel-webhook-server.
var briefSchedules = [][]time.Duration{
	{0, 10 * time.Second, 110 * time.Second},
	{0, time.Second, 3 * time.Second, 7 * time.Second},
}

// A plainApp is the script in testdata/briefsender, under PHP-FPM.
type plainApp struct {
	fpm  *testenv.PHPFPMServer
	root string
}

func newPlainApp(t *testing.T) *plainApp {
	t.Helper()
	root := testenv.Dir(t)
	if err := errors.Join(os.CopyFS(root, os.DirFS("testdata/briefsender")), testenv.Own(root)); err != nil {
		t.Fatal(err)
	}
	return &plainApp{testenv.PHPFPM(t, testenv.Pool{Children: 8, Env: map[string]string{"DATA": root}}), root}
}

func (a *plainApp) behindNginx(t *testing.T, directives string) (url string) {
	return testenv.Nginx(t, func(listen, _ string) string {
		return fmt.Sprintf("server { listen %s; root %s; %s location / { include /etc/nginx/fastcgi.conf; fastcgi_pass unix:%s; } }",
			listen, a.root, directives, a.fpm.Socket)
	}).URL
}

func (a *plainApp) behindApache(t *testing.T, directives string) (url string) {
	return testenv.Apache(t, func(string, string) string {
		return "DocumentRoot " + a.root + "\n" + directives + a.fpm.ApacheHandler()
	}).URL
}

// effects returns how often the handler has done its work for an event.
func (a *plainApp) effects(t *testing.T, id string) int {
	t.Helper()
	text, err := os.ReadFile(a.root + "/effects")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Error(err)
	}
	return strings.Count(string(text), id+"\n")
}

// targets returns the webhook's URL on the web server itself, and behind oncegate. The route has
// the default app_limit and waits.
func targets(t *testing.T, server string) map[string]string {
	gate := binary.Serve(t, harness.Config{Upstream: server, Routes: `
  billing: {path: /webhook.php, verify: none, key: {json: /id}, lock: {key: {json: /customer}}}
`})
	return map[string]string{"alone": server + "/webhook.php", "oncegate": gate.URL + "/webhook.php"}
}

func post(t *testing.T, url, id, customer, fault string) harness.Response {
	sender := harness.NewSender()
	defer sender.Close()
	body := fmt.Sprintf(`{"id":%q,"customer":%q,"fault":%q}`, id, customer, fault)
	return sender.Send(t.Context(), url, harness.Delivery{Header: http.Header{"Content-Type": {"application/json"}}, Body: []byte(body)})
}

// outage is how long PHP-FPM is stopped.
const outage = 5 * time.Second

// retry calls send at the times in schedule until it succeeds. A try that is due after the outage
// also waits until repaired is closed, because a busy machine can take long to start PHP-FPM.
func retry(schedule []time.Duration, repaired <-chan struct{}, send func() harness.Response) {
	start := time.Now()
	for _, due := range schedule {
		time.Sleep(due - time.Since(start))
		if due > outage {
			<-repaired
		}
		if send().OK() {
			return
		}
	}
}

func TestBriefSenderLosesNothing(t *testing.T) {
	t.Parallel()
	servers := map[string]func(*plainApp, *testing.T, string) string{"nginx": (*plainApp).behindNginx, "Apache": (*plainApp).behindApache}
	for name, start := range servers {
		for _, fault := range []string{"stop", "kill"} {
			t.Run(name+"/"+fault, func(t *testing.T) {
				t.Parallel()
				app := newPlainApp(t)
				testBriefSenders(t, app, targets(t, start(app, t, "")), fault)
			})
		}
	}
}

// testBriefSenders sends two events about one customer with each schedule to each URL. Meanwhile,
// PHP-FPM is stopped, or each event's first worker is killed.
func testBriefSenders(t *testing.T, app *plainApp, urls map[string]string, fault string) {
	if fault == "stop" {
		app.fpm.Stop(t)
	}
	repaired := make(chan struct{})
	var senders sync.WaitGroup
	for target, url := range urls {
		for n, schedule := range briefSchedules {
			customer := fmt.Sprint(target, "-", n)
			for _, id := range []string{customer + "-event", customer + "-sibling"} {
				senders.Go(func() {
					var responses []harness.Response
					retry(schedule, repaired, func() harness.Response {
						responses = append(responses, post(t, url, id, customer, fault))
						return responses[len(responses)-1]
					})
					if got := app.effects(t, id); got != 1 || responses[0].OK() {
						t.Errorf("%s has %d effects, want 1 after a failure; responses: %v", id, got, responses)
					}
				})
			}
		}
	}
	if fault == "stop" {
		time.Sleep(outage)
		app.fpm.Start(t)
	}
	close(repaired)
	senders.Wait()
}

func TestHandlerThatRunsOnAfterATimeoutRunsOnce(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		start  func(*testing.T, *plainApp) string
		status int
	}{
		"nginx":  {func(t *testing.T, a *plainApp) string { return a.behindNginx(t, "fastcgi_read_timeout 1s;") }, 504},
		"Apache": {func(t *testing.T, a *plainApp) string { return a.behindApache(t, "ProxyTimeout 1") }, 504},
		"Apache's proxy_http": {func(t *testing.T, a *plainApp) string {
			inner := a.behindNginx(t, "")
			return testenv.Apache(t, func(string, string) string { return "ProxyPass / " + inner + "/ timeout=11" }).URL
		}, 502},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			app := newPlainApp(t)
			var senders sync.WaitGroup
			for target, url := range targets(t, c.start(t, app)) {
				senders.Go(func() {
					if got := post(t, url, target, target, "hang"); got.Status != c.status {
						t.Errorf("%s: got %v, want %d", target, got, c.status)
					}
					time.Sleep(3 * time.Second) // longer than the wait after a quick error
					post(t, url, target, target, "")
				})
			}
			senders.Wait()
			if err := os.WriteFile(app.root+"/finish", nil, 0o644); err != nil {
				t.Fatal(err)
			}
			testenv.Eventually(t, "the handler has run twice without oncegate", func() bool { return app.effects(t, "alone") == 2 })
			if got := app.effects(t, "oncegate"); got != 1 {
				t.Errorf("the handler ran %d times behind oncegate, want 1", got)
			}
		})
	}
}
