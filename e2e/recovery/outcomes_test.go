package recovery

import (
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

var gracefulReloads = flag.Int("graceful.reloads", 5, "reloads of each server in TestGracefulReloadLosesAndHoldsNothing")

// The ways to serve a PHP app.
const (
	nginxFPM     = "nginx with PHP-FPM"
	apacheFPM    = "Apache with PHP-FPM"
	apacheModPHP = "Apache with mod_php"
	directFPM    = "FastCGI"
)

var phpStacks = []string{nginxFPM, apacheFPM, apacheModPHP, directFPM}

// A phpStack serves the index.php in one directory.
type phpStack struct {
	root, upstream string
	web, fpm       *testenv.Process // nil if the stack has no such server
}

func startPHPStack(t *testing.T, kind, root string, env map[string]string) *phpStack {
	t.Helper()
	s := &phpStack{root: root}
	site := "DocumentRoot " + root + "\nFallbackResource /index.php\nKeepAliveTimeout 1\n"
	if kind == apacheModPHP {
		for name, value := range env {
			site += fmt.Sprintf("SetEnv %s %q\n", name, value)
		}
		apache := testenv.ApacheModPHP(t, func(_, _ string) string { return site })
		s.web, s.upstream = apache.Process, apache.URL
		return s
	}
	fpm := testenv.PHPFPM(t, testenv.Pool{Children: 4, Env: env, Global: []string{"process_control_timeout = 20s"}})
	s.fpm, s.upstream = fpm.Process, "fcgi+unix:"+fpm.Socket+"?root="+root
	switch kind {
	case apacheFPM:
		apache := testenv.Apache(t, func(_, _ string) string { return site + fpm.ApacheHandler() })
		s.web, s.upstream = apache.Process, apache.URL
	case nginxFPM:
		nginx := testenv.Nginx(t, func(listen, _ string) string {
			return fmt.Sprintf(`server {
				listen %s;
				root %s;
				location / { try_files $uri /index.php; }
				location = /index.php { include /etc/nginx/fastcgi.conf; fastcgi_pass unix:%s; }
			}`, listen, root, fpm.Socket)
		})
		s.web, s.upstream = nginx.Process, nginx.URL
	}
	return s
}

// scriptedHandler records an effect for each event. The event's customer ID selects a failure.
const scriptedHandler = `<?php
$event = json_decode(file_get_contents('php://input'));
if (! $event) {
    exit('page');
}
$failure = $event->data->object->customer;
if ($failure === 'dies while printing') {
    echo str_repeat('x', 400000);
    flush();
    posix_kill(getmypid(), 9);
}
file_put_contents(__DIR__.'/effects', $event->id."\n", FILE_APPEND);
match ($failure) {
    'dies' => posix_kill(getmypid(), 9),
    'returns 404' => http_response_code(404),
    default => usleep(5000),
};
`

func startScriptedPHP(t *testing.T, kind string) *phpStack {
	t.Helper()
	root := testenv.Dir(t)
	if err := os.WriteFile(root+"/index.php", []byte(scriptedHandler), 0o644); err != nil {
		t.Fatal(err)
	}
	return startPHPStack(t, kind, root, nil)
}

func (s *phpStack) wantEffects(t *testing.T, e harness.Event, want int) {
	t.Helper()
	effects, err := os.ReadFile(s.root + "/effects")
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
	if got := strings.Count(string(effects), e.ID+"\n"); got != want {
		t.Errorf("%s took effect %d times, want %d", e.ID, got, want)
	}
}

// holdingGate starts oncegate with on_unknown: hold in front of the stack.
func (s *phpStack) holdingGate(t *testing.T, settings ...string) *harness.Gate {
	t.Helper()
	return binary.Serve(t, harness.Config{Upstream: s.upstream, Top: "on_unknown: hold\nlog_level: warn\n", Routes: harness.StripeRouteWith(settings...)})
}

func TestFailureInsideTheHandlerIsHeld(t *testing.T) {
	t.Parallel()
	for _, kind := range phpStacks {
		t.Run(kind, func(t *testing.T) {
			stack := startScriptedPHP(t, kind)
			gate, sender := stack.holdingGate(t), harness.NewSender()
			defer sender.Close()
			for i, c := range []struct {
				failure string
				effects int // of one run
			}{{"dies", 1}, {"returns 404", 1}, {"dies while printing", 0}} {
				t.Run(c.failure, func(t *testing.T) {
					event := harness.NewEventOf(i, c.failure)
					if first, retry := harness.Deliver(t, gate, event), harness.Deliver(t, gate, event); first.OK() || retry.Result() != "held" {
						t.Errorf("got %v and then %v, want a failure and then held", first, retry)
					}
					stack.wantEffects(t, event, c.effects)
					if stack.web == nil {
						return
					}
					control := harness.NewEventOf(100+i, c.failure)
					for range 2 {
						if got := sender.Send(t.Context(), stack.upstream+harness.WebhookPath, control.Delivery()); got.OK() {
							t.Errorf("without oncegate: got %v, want a failure", got)
						}
					}
					stack.wantEffects(t, control, 2*c.effects)
				})
			}
		})
	}
}

// Apache sends the request for a missing error page to the app, as a GET of the webhook's URL.
func TestMissingErrorPageDoesNotHideADeadWorker(t *testing.T) {
	t.Parallel()
	shop := harness.NewShop(t, harness.ShopOptions{Children: 1})
	const handlers = `
Route::post('dies', function () {
    file_put_contents(storage_path('effects'), request('id')."\n", FILE_APPEND);
    posix_kill(getmypid(), 9);
});
Route::get('page', fn () => 'page');`
	if err := os.WriteFile(shop.Root+"/routes/webhooks.php", []byte("<?php use Illuminate\\Support\\Facades\\Route;"+handlers), 0o644); err != nil {
		t.Fatal(err)
	}
	fpm := testenv.PHPFPM(t, testenv.Pool{Children: 2, Env: shop.Env()})
	apache := testenv.Apache(t, func(_, _ string) string {
		return "DocumentRoot " + shop.Root + "/public\nFallbackResource /index.php\nErrorDocument 503 /503.shtml\n" + fpm.ApacheHandler()
	})
	gate := func(path, policy string) string {
		routes := strings.Replace(harness.StripeRouteWith("on_unknown: "+policy), harness.WebhookPath, path, 1)
		return binary.Serve(t, harness.Config{Upstream: apache.URL, Routes: routes}).URL + path
	}
	stack, sender := phpStack{root: shop.Root + "/storage"}, harness.NewSender()
	defer sender.Close()
	for i, c := range []struct {
		name, url      string
		retry, effects int
	}{
		{"without oncegate", apache.URL + "/dies", 405, 2},
		{"hold", gate("/dies", "hold"), 503, 1},
		{"retry", gate("/dies", "retry"), 405, 2},
		{"the app's own 405 is not held", gate("/page", "hold"), 405, 0},
	} {
		event := harness.NewEvent(i)
		sender.Send(t.Context(), c.url, event.Delivery())
		if retry := sender.Send(t.Context(), c.url, event.Delivery()); retry.Status != c.retry {
			t.Errorf("%s: the retry got status %d, want %d", c.name, retry.Status, c.retry)
		}
		stack.wantEffects(t, event, c.effects)
	}
}

func TestGracefulReloadLosesAndHoldsNothing(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		server, kind string
		signal       syscall.Signal
	}{
		{"nginx", nginxFPM, syscall.SIGHUP},
		{"Apache", apacheFPM, syscall.SIGUSR1},
		{"Apache", apacheModPHP, syscall.SIGUSR1},
		{"PHP-FPM", nginxFPM, syscall.SIGUSR2},
		{"PHP-FPM", apacheFPM, syscall.SIGUSR2},
		{"PHP-FPM", directFPM, syscall.SIGUSR2},
	} {
		t.Run(c.kind+", reloading "+c.server, func(t *testing.T) {
			t.Parallel()
			stack := startScriptedPHP(t, c.kind)
			gate, server := stack.holdingGate(t), stack.web
			if c.server == "PHP-FPM" {
				server = stack.fpm
			}
			var sent atomic.Int64
			var stop atomic.Bool
			var clients sync.WaitGroup
			defer clients.Wait()
			defer stop.Store(true)
			for range 4 {
				clients.Go(func() {
					for !stop.Load() {
						event := harness.NewEvent(int(sent.Add(1)))
						harness.WantSuccess(t, harness.Deliver(t, gate, event), "fresh")
						stack.wantEffects(t, event, 1)
						if page := harness.SendRaw(gate.Addr(), []string{"GET /page HTTP/1.1", "Host: shop.example"}, nil); !page.OK() {
							t.Errorf("page: %v", page)
						}
						time.Sleep(10 * time.Millisecond)
					}
				})
			}
			for range *gracefulReloads {
				server.Signal(t, c.signal)
				target := sent.Load() + 40
				testenv.Eventually(t, "more events are delivered", func() bool { return sent.Load() >= target })
			}
		})
	}
}

func TestLaravelMaintenanceLosesAndHoldsNothing(t *testing.T) {
	t.Parallel()
	shop := harness.NewShop(t, harness.ShopOptions{Overlay: "testdata/outcomes", Work: time.Millisecond, Children: 1})
	gates := map[string]*harness.Gate{}
	var inbox *harness.Gate
	for _, kind := range phpStacks {
		if kind == apacheModPHP && !harness.HasModPHP() {
			continue // the installed mod_php is too old for it
		}
		stack := startPHPStack(t, kind, shop.Root+"/public", shop.Env())
		gates[kind] = stack.holdingGate(t)
		if kind == apacheFPM {
			inbox = stack.holdingGate(t, "mode: inbox", "schedule: 1s", "concurrency: 1")
		}
	}
	sender := harness.NewSender()
	defer sender.Close()

	// Each oncegate process has its own store, so each event should take effect once per
	// process.
	var events []harness.Event
	deploy := func(down ...string) {
		shop.Artisan(t, down...)
		for _, accept := range []string{"*/*", "application/json"} {
			event := harness.NewEvent(len(events))
			events = append(events, event)
			d := event.Delivery()
			d.Header.Set("Accept", accept)
			harness.WantSuccess(t, sender.Send(t.Context(), inbox.URL+harness.WebhookPath, d), "accepted")
			for kind, gate := range gates {
				for range 2 {
					if got := sender.Send(t.Context(), gate.URL+harness.WebhookPath, d); got.Status != http.StatusServiceUnavailable || got.Result() != "failed" {
						t.Fatalf("%s, artisan %v, accepting %s: got %v, want the app's 503", kind, down, accept, got)
					}
				}
			}
		}
		shop.Artisan(t, "up")
		testenv.Eventually(t, "the inbox delivers its events", func() bool { return shop.Enrolments(t) == len(events) })
	}
	deploy("down")
	deploy("down", "--retry=1")
	deploy("down", "--render=maintenance") // served before Laravel boots

	views := shop.Root + "/resources/views"
	if err := errors.Join(os.Mkdir(views+"/errors", 0o755), os.Rename(views+"/maintenance.blade.php", views+"/errors/503.blade.php")); err != nil {
		t.Fatal(err)
	}
	deploy("down")

	for _, gate := range gates {
		for _, event := range events {
			harness.WantSuccess(t, harness.Deliver(t, gate, event), "fresh")
		}
	}
	if got, want := shop.Payments(t), len(events)*(len(gates)+1); got != want {
		t.Errorf("got %d payments, want %d", got, want)
	}
}
