//go:build integration

package proxy_test

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"oncegate/internal/testenv"
)

// PHP-FPM restarts, reloads and error output must not lose or duplicate a delivery.
func TestPools(t *testing.T) {
	t.Parallel()
	root := testenv.Dir(t)
	for name, script := range map[string]string{
		"index.php": `<?php
$id = json_decode(file_get_contents('php://input'))->id;
file_put_contents(__DIR__ . '/ran', "$id\n", FILE_APPEND | LOCK_EX);
if (str_starts_with($id, 'loud')) { for ($i = 0; $i < 340; $i++) { error_log(str_repeat('e', 1000)); } }
if (str_starts_with($id, 'head')) { for ($i = 0; $i < 60; $i++) { header("X-Large-$i: " . str_repeat('h', 1000)); } }
if (str_starts_with($id, 'early')) { http_response_code(425); }
if (str_starts_with($id, 'busy')) { http_response_code(503); header('Retry-After: 7'); }
echo $id;`,
		"ran": "",
	} {
		if err := os.WriteFile(root+"/"+name, []byte(script), 0o666); err != nil { // PHP-FPM may run as a different user
			t.Fatal(err)
		}
		if err := os.Chmod(root+"/"+name, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	ran := func(t *testing.T, id string) int {
		text, err := os.ReadFile(root + "/ran")
		if err != nil {
			t.Fatal(err)
		}
		return strings.Count(string(text), id+"\n")
	}
	const max3 = "pm.max_requests = 3"
	for name, directives := range map[string][]string{
		"that end after three requests":                     {max3},
		"that start on demand":                              {"pm = ondemand", "pm.process_idle_timeout = 1s"},
		"that start on demand and end after three requests": {"pm = ondemand", "pm.process_idle_timeout = 1s", max3},
		"that scale with the load":                          {"pm = dynamic", "pm.start_servers = 1", "pm.min_spare_servers = 1", "pm.max_spare_servers = 1"},
	} {
		t.Run("workers "+name, func(t *testing.T) { testWorkers(t, directives, root, name, ran) })
	}
	fpm := testenv.PHPFPM(t, testenv.Pool{Children: 2})
	f := startFixture(t, "fcgi+unix:"+fpm.Socket+"?root="+root, newMem(), "namespace: shop\n"+acmeRoute(jsonID))
	t.Run("reloads between deliveries", func(t *testing.T) { testReloadsBetweenDeliveries(t, f, fpm, ran) })
	t.Run("340 kB on the error stream", func(t *testing.T) {
		if resp := f.expect(f.acme(`{"id":"loud"}`), 200, "fresh"); resp.body != "loud" {
			t.Errorf("got %q", resp.body)
		}
	})
	t.Run("60 kB of headers", func(t *testing.T) {
		for _, result := range []string{"fresh", "replay"} {
			if resp := f.expect(f.acme(`{"id":"head"}`), 200, result); resp.body != "head" || result == "fresh" && len(resp.header.Get("X-Large-59")) != 1000 {
				t.Errorf("%s: got %q, %d", result, resp.body, len(resp.header.Get("X-Large-59")))
			}
		}
	})
	t.Run("425 and 503 are retried", func(t *testing.T) { testTooEarly(t, f, ran) })
	t.Run("a maintenance page with status 200 counts as a success", func(t *testing.T) { testMaintenancePageCountsAsSuccess(t, root, f) })
}

func testWorkers(t *testing.T, directives []string, root string, name string, ran func(t *testing.T, id string) int) {
	fpm := testenv.PHPFPM(t, testenv.Pool{Children: 2, Directives: directives})
	f := startFixture(t, "fcgi+unix:"+fpm.Socket+"?root="+root, newMem(), "namespace: shop\n"+acmeRoute(jsonID))
	for i := range 20 {
		id := fmt.Sprintf("%s_%d", strings.ReplaceAll(name, " ", "_"), i)
		f.expect(f.acme(fmt.Sprintf(`{"id":"%s"}`, id)), 200, "fresh")
		f.expect(f.acme(fmt.Sprintf(`{"id":"%s"}`, id)), 200, "replay")
		if n := ran(t, id); n != 1 {
			t.Fatalf("%s ran %d times", id, n)
		}
	}
}

func testReloadsBetweenDeliveries(t *testing.T, f *fixture, fpm *testenv.PHPFPMServer, ran func(t *testing.T, id string) int) {
	logs := func(text string, n int) {
		testenv.Eventually(t, "PHP-FPM has logged "+text, func() bool { return strings.Count(string(fpm.Output().Bytes()), text) == n })
	}
	const ready = "ready to handle connections" // a signal before this message would kill PHP-FPM
	logs(ready, 1)
	for i := range 5 {
		id := fmt.Sprint("reload_", i)
		send := func() clientResponse { return f.send(f.acme(fmt.Sprintf(`{"id":"%s"}`, id))) }
		fpm.Signal(t, syscall.SIGUSR2)
		logs("reloading: execvp", i+1) // before this, the delivery could reach a worker that is about to be killed
		// Connecting may fail during the reload. Nothing is sent then, so retry as a sender
		// would.
		testenv.Eventually(t, "the event runs", func() bool { resp := send(); return resp.status == 200 && resp.result == "fresh" })
		logs(ready, i+2)
		if n := ran(t, id); n != 1 {
			t.Errorf("%s ran %d times", id, n)
		}
	}
}

func testTooEarly(t *testing.T, f *fixture, ran func(t *testing.T, id string) int) {
	for id, status := range map[string]int{"early": 425, "busy": 503} {
		for attempt := range 2 {
			resp := f.expect(f.acme(fmt.Sprintf(`{"id":"%s"}`, id)), status, "failed")
			if n := ran(t, id); n != attempt+1 || status == 503 && resp.header.Get("Retry-After") != "7" {
				t.Errorf("%s: ran %d times, Retry-After %q", id, n, resp.header.Get("Retry-After"))
			}
		}
	}
}

func testMaintenancePageCountsAsSuccess(t *testing.T, root string, f *fixture) {
	if err := os.WriteFile(root+"/index.php", []byte("<?php echo 'Be right back.';"), 0o666); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "OPcache has expired", func() bool { return f.send(f.post("/", "{}")).body == "Be right back." })
	f.expect(f.acme(`{"id":"maintained"}`), 200, "fresh")
	if resp := f.expect(f.acme(`{"id":"maintained"}`), 200, "replay"); resp.body != "Be right back." {
		t.Errorf("got %q", resp.body)
	}
	runbook, err := os.ReadFile("../docs/guides/runbook.md")
	if err != nil || !strings.Contains(string(runbook), "artisan down --status=200") {
		t.Errorf("the runbook does not warn about this (%v)", err)
	}
}

// With display_errors on, PHP returns 200 for a fatal error.
func TestResendRunsAnEventAfterAFatalError(t *testing.T) {
	t.Parallel()
	root := testenv.Dir(t)
	const script = `<?php
$event = json_decode(file_get_contents('php://input'));
echo $undefined; // only a warning
if ($_SERVER['HTTP_ONCEGATE_ATTEMPT'] === '1') { eval($event->code); }`
	if err := os.WriteFile(root+"/index.php", []byte(script), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, format := range []string{"html_errors=1", "html_errors=0"} {
		fpm := testenv.PHPFPM(t, testenv.Pool{Children: 1, INI: []string{"display_errors=1", "memory_limit=16M", format}})
		f := startFixture(t, "fcgi+unix:"+fpm.Socket+"?root="+root, newMem(), acmeRoute(jsonID))
		for name, code := range map[string]string{
			"exception": "throw new Exception();",
			"syntax":    "if (",
			"memory":    "str_repeat('x', 1 << 25);",
		} {
			t.Run(format+" "+name, func(t *testing.T) {
				for _, result := range []string{"failed", "fresh", "replay"} {
					f.expect(f.acme(fmt.Sprintf(`{"id":%q,"code":%q}`, name, code)), 200, result)
				}
			})
		}
	}
}
