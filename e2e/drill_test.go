package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// drillFolder creates a directory with a configuration for the shop and the files that
// docs/guides/drill.md refers to.
func drillFolder(t *testing.T, shop *harness.Shop, top, route string) string {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"oncegate.yaml":  fmt.Sprintf("version: 1\nstate_dir: %s\nupstream: %s\nstore_timeout: 20s\n%s\nroutes:%s    %s\n", dir, shop.URL, top, harness.StripeRoute, route),
		"count-payments": `php -r 'echo (new PDO("sqlite:` + shop.Root + `/storage/shop.sqlite"))->query("SELECT COUNT(*) FROM payments")->fetchColumn();'`,
		"kill-workers":   fmt.Sprint("until [ $(./count-payments) -ge 11 ]; do sleep 0.1; done; pkill -KILL --parent ", shop.FPM.Pid()),
		"paid.json":      `{"id":"evt_1NxV5y2eZvKYlo2C","data":{"object":{"customer":"cus_@id@"}}}`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// runScript runs a shell script with oncegate on the PATH. It returns the output followed by
// "exit N".
func runScript(t *testing.T, dir, script string) string {
	t.Helper()
	return bash(t, dir, "set +e; PATH=$1:$PATH\n"+script+"\necho exit $?", filepath.Dir(binary.Path(t)))
}

func wantLines(t *testing.T, out string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile("(?m)^" + pattern).MatchString(out) {
			t.Errorf("no line matches %q in:\n%s", pattern, out)
		}
	}
}

func TestDrill(t *testing.T) {
	t.Parallel()
	page := readGuide(t, "../docs/guides/drill.md")
	shop := harness.NewShop(t, harness.ShopOptions{Work: time.Millisecond, Children: 2})
	wantLines(t, runScript(t, drillFolder(t, shop, "", ""), page[0].script), "oncegate: .*`staging: true`", "exit 1")
	if n := shop.Entries(t); n != 0 {
		t.Fatalf("the shop received %d events although staging is not set", n)
	}
	witness := func(where string) string {
		return fmt.Sprintf("on_unknown: witness\n    witness_db: {url: %q}\n    witness: [{with: {event: {json: /id}}, sql: 'SELECT 1 FROM payments WHERE %s'}]", shop.DatabaseURL, where)
	}
	const inbox = "mode: inbox\n    "
	for name, test := range map[string]struct {
		route string
		lines []string
	}{
		"retry":                                 {"", []string{"ok +duplicates .*ran once", "ok +slow response .*ran once", "ok +reordered", "error +lost response .*TWICE", "skipped +killed worker", "exit 1"}},
		"hold":                                  {"on_unknown: hold", []string{"ok +lost response .*held for an operator: the app ran once", "ok +app_limit", "exit 0"}},
		"a witness":                             {witness("event = :event"), []string{"ok +lost request .*ran once", "ok +lost response .*ran once", "exit 0"}},
		"a witness that always finds the event": {witness("event != :event"), []string{"error +lost request .*LOST", "exit 1"}},
		"a witness that never finds the event":  {witness("amount = :event"), []string{"error +lost response .*TWICE", ".*the witness did not find", "exit 1"}},
		"inbox, retry":                          {inbox, []string{"ok +duplicates .*ran once", "ok +slow response .*ran once", "ok +reordered", "ok +lost request .*ran once", "error +lost response .*TWICE", "1 error"}},
		"inbox, hold, in order":                 {inbox + "on_unknown: hold\n    order: arrival\n    lock: {key: {json: /type}}\n    delay: {for: 1m}", []string{"ok +lost response .*held for an operator: the app ran once", "exit 0"}},
		"inbox, a witness":                      {inbox + witness("event = :event"), []string{"ok +lost request .*ran once", "ok +lost response .*ran once", "exit 0"}},
		"inbox, given up":                       {inbox + "give_up_after: {tries: 1}", []string{"error +lost request .*not accepted", "exit 1"}},
		"a route that is off":                   {"mode: \"off\"", []string{"error +drill .*the route is off", "exit 1"}},
		"an unreachable app":                    {"upstream: http://127.0.0.1:1", []string{"error +one event .*not reached", "1 error"}},
	} {
		t.Run(name, func(t *testing.T) {
			wantLines(t, runScript(t, drillFolder(t, shop, "staging: true", test.route), page[0].script), test.lines...)
		})
	}
}

// `oncegate drill` expects an event to be held after a fault that it injected. If an event
// is held because the app failed by itself, the command must report an error.
func TestDrillReportsAppFailures(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"enforce", "inbox"} {
		t.Run(mode, func(t *testing.T) {
			var runs atomic.Int64
			app := harness.NewApp(t, testenv.Port(t), func(*harness.Request) (reply harness.Reply) {
				if runs.Add(1) > 1 {
					reply.Status = http.StatusInternalServerError
				}
				return reply
			})
			out := runScript(t, t.TempDir(), fmt.Sprintf("cat > oncegate.yaml <<'END'\nversion: 1\nstate_dir: .\nstaging: true\nupstream: %s\nstore_timeout: 20s\non_unknown: hold\nroutes:%s    mode: %s\nEND\noncegate drill", app.URL, harness.StripeRoute, mode))
			wantLines(t, out, "error +duplicates .*not accepted", "error +slow response .*not accepted", "ok +lost request .*held", "error +lost response .*not accepted", "exit 1")
		})
	}
}

// `oncegate drill` kills the PHP workers during the handler's eleventh run. To make the
// timing reliable, that run sleeps, and the kill-workers script waits for it to start.
func TestDrillWithEffectsAndKills(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"enforce", "inbox"} {
		t.Run(mode, func(t *testing.T) {
			shop := harness.NewShop(t, harness.ShopOptions{Work: time.Millisecond, Children: 2})
			bash(t, shop.Root, `sed -i 's/usleep(.*/sleep([1 => 2, 11 => 600][Payment::count()] ?? 0);/' app/Http/Controllers/StripeWebhookController.php`)
			out := runScript(t, drillFolder(t, shop, "staging: true", "app_limit: 1s\n    mode: "+mode), readGuide(t, "../docs/guides/drill.md")[1].script)
			wantLines(t, out, "warning +handler alone .*effects: 2 \\(expected 1\\)", "ok +duplicates .*effects: 1 \\(expected 1\\)", "error +lost response .*effects: 2 \\(expected 1\\)",
				"error +killed worker .*TWICE", "error +app_limit", "exit 1")
		})
	}
}
