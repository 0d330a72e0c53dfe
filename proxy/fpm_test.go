package proxy_test

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"oncegate/internal/testenv"
)

// TestPools is about PHP-FPM's ways of coming and going, and of talking beside the
// answer: none costs a delivery, and none runs one twice.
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
		if err := os.WriteFile(root+"/"+name, []byte(script), 0o666); err != nil { // PHP-FPM is another user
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
		"that end after three requests":  {max3},
		"that are started when asked":    {"pm = ondemand", "pm.process_idle_timeout = 1s"},
		"that do both":                   {"pm = ondemand", "pm.process_idle_timeout = 1s", max3},
		"that come and go with the load": {"pm = dynamic", "pm.start_servers = 1", "pm.min_spare_servers = 1", "pm.max_spare_servers = 1"},
	} {
		t.Run("N44 workers "+name, func(t *testing.T) { testWorkers(t, directives, root, name, ran) })
	}
	fpm := testenv.PHPFPM(t, testenv.Pool{Children: 2})
	r := startRig(t, "fcgi+unix:"+fpm.Socket+"?root="+root, newMem(), "namespace: shop\n"+acmeRoute(jsonID))
	t.Run("N44 reloads between deliveries", func(t *testing.T) { testReloadsBetweenDeliveries(t, r, fpm, ran) })
	t.Run("N44 340 kB on the error stream", func(t *testing.T) {
		if s := r.expect(r.acme(`{"id":"loud"}`), 200, "fresh"); s.body != "loud" {
			t.Errorf("got %q", s.body)
		}
	})
	t.Run("N44 a head of 60 kB", func(t *testing.T) {
		for _, result := range []string{"fresh", "replay"} {
			if s := r.expect(r.acme(`{"id":"head"}`), 200, result); s.body != "head" || result == "fresh" && len(s.header.Get("X-Large-59")) != 1000 {
				t.Errorf("%s: got %q, %d", result, s.body, len(s.header.Get("X-Large-59")))
			}
		}
	})
	t.Run("N44 too early, and too busy", func(t *testing.T) { testTooEarly(t, r, ran) })
	t.Run("N41 a maintenance page that says 200 is taken for success", func(t *testing.T) { testMaintenancePageThatSays200IsTakenForSuccess(t, root, r) })
}

func testWorkers(t *testing.T, directives []string, root string, name string, ran func(t *testing.T, id string) int) {
	fpm := testenv.PHPFPM(t, testenv.Pool{Children: 2, Directives: directives})
	r := startRig(t, "fcgi+unix:"+fpm.Socket+"?root="+root, newMem(), "namespace: shop\n"+acmeRoute(jsonID))
	for i := range 20 {
		id := fmt.Sprintf("%s_%d", strings.ReplaceAll(name, " ", "_"), i)
		r.expect(r.acme(fmt.Sprintf(`{"id":"%s"}`, id)), 200, "fresh")
		r.expect(r.acme(fmt.Sprintf(`{"id":"%s"}`, id)), 200, "replay")
		if n := ran(t, id); n != 1 {
			t.Fatalf("%s ran %d times", id, n)
		}
	}
}

func testReloadsBetweenDeliveries(t *testing.T, r *rig, fpm *testenv.PHPFPMServer, ran func(t *testing.T, id string) int) {
	logs := func(text string, n int) {
		eventually(t, func() bool { return strings.Count(string(fpm.Output().Bytes()), text) == n })
	}
	const ready = "ready to handle connections" // a signal ends one that is not set up for it yet
	logs(ready, 1)
	for i := range 5 {
		id := fmt.Sprint("reload_", i)
		send := func() clientAnswer { return r.send(r.acme(fmt.Sprintf(`{"id":"%s"}`, id))) }
		fpm.Signal(t, syscall.SIGUSR2)
		logs("reloading: execvp", i+1) // until then an old worker could take the delivery, and be killed with it
		// While its master is another program's image, nobody may take the connection:
		// then nothing was sent, and the sender comes again.
		eventually(t, func() bool { a := send(); return a.status == 200 && a.result == "fresh" })
		logs(ready, i+2)
		if n := ran(t, id); n != 1 {
			t.Errorf("%s ran %d times", id, n)
		}
	}
}

func testTooEarly(t *testing.T, r *rig, ran func(t *testing.T, id string) int) {
	for id, status := range map[string]int{"early": 425, "busy": 503} {
		for attempt := range 2 {
			s := r.expect(r.acme(fmt.Sprintf(`{"id":"%s"}`, id)), status, "failed")
			if n := ran(t, id); n != attempt+1 || status == 503 && s.header.Get("Retry-After") != "7" {
				t.Errorf("%s: ran %d times, Retry-After %q", id, n, s.header.Get("Retry-After"))
			}
		}
	}
}

func testMaintenancePageThatSays200IsTakenForSuccess(t *testing.T, root string, r *rig) {
	if err := os.WriteFile(root+"/index.php", []byte("<?php echo 'Be right back.';"), 0o666); err != nil {
		t.Fatal(err)
	}
	eventually(t, func() bool { return r.send(r.post("/", "{}")).body == "Be right back." }) // past opcache
	r.expect(r.acme(`{"id":"maintained"}`), 200, "fresh")
	if s := r.expect(r.acme(`{"id":"maintained"}`), 200, "replay"); s.body != "Be right back." {
		t.Errorf("got %q", s.body)
	}
	runbook, err := os.ReadFile("../docs/guides/runbook.md")
	if err != nil || !strings.Contains(string(runbook), "artisan down --status=200") {
		t.Errorf("the runbook has no line on it (%v)", err)
	}
}
