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

// drillFolder makes a folder with the configuration of a staging shop, and the two
// commands that docs/guides/drill.md names.
func drillFolder(t *testing.T, shop *harness.Shop, top, route string) string {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"oncegate.yaml":  fmt.Sprintf("version: 1\nstate_dir: %s\nupstream: %s\nstore_timeout: 25s\n%s\nroutes:%s    %s\n", dir, shop.URL, top, harness.StripeRoute, route),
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

// typed runs commands with oncegate on the path, and returns what they printed and "exit N".
func typed(t *testing.T, dir, script string) string {
	t.Helper()
	return bash(t, dir, "set +e; PATH=$1:$PATH\n"+script+"\necho exit $?", filepath.Dir(binary.Path(t)))
}

func wantLines(t *testing.T, out string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile("(?m)^" + pattern).MatchString(out) {
			t.Errorf("no line is %q in:\n%s", pattern, out)
		}
	}
}

func TestDrill(t *testing.T) {
	t.Parallel()
	page := readGuide(t, "../docs/guides/drill.md")
	shop := harness.NewShop(t, harness.ShopOptions{Work: time.Millisecond, Children: 2})
	wantLines(t, typed(t, drillFolder(t, shop, "", ""), page[0].script), "oncegate: .*`staging: true`", "exit 1")
	if n := shop.Entries(t); n != 0 {
		t.Fatalf("a shop that is not for staging got %d events", n)
	}
	witness := func(where string) string {
		return fmt.Sprintf("on_unknown: witness\n    witness_db: {url: %q}\n    witness: [{with: {event: {json: /id}}, sql: 'SELECT 1 FROM payments WHERE %s'}]", shop.DatabaseURL, where)
	}
	const inbox = "mode: inbox\n    "
	for name, test := range map[string]struct {
		route string
		lines []string
	}{
		"retry":                    {"", []string{"ok +duplicates .*ran once", "ok +slow answer .*ran once", "ok +reordered", "fault +cut answer .*TWICE", "skipped +killed worker", "exit 1"}},
		"hold":                     {"on_unknown: hold", []string{"ok +cut answer .*held for a person: the app ran once", "ok +app_limit", "exit 0"}},
		"a witness":                {witness("event = :event"), []string{"ok +lost request .*ran once", "ok +cut answer .*ran once", "exit 0"}},
		"a witness that sees all":  {witness("event != :event"), []string{"fault +lost request .*LOST", "exit 1"}},
		"a witness that sees none": {witness("amount = :event"), []string{"fault +cut answer .*TWICE", ".*the witness does not find", "exit 1"}},
		"inbox, retry":             {inbox, []string{"ok +duplicates .*ran once", "ok +slow answer .*ran once", "ok +reordered", "ok +lost request .*ran once", "fault +cut answer .*TWICE", "1 fault"}},
		"inbox, hold, in order":    {inbox + "on_unknown: hold\n    order: arrival\n    turn: {key: {json: /type}}\n    delay: {for: 1m}", []string{"ok +cut answer .*held for a person: the app ran once", "exit 0"}},
		"inbox, a witness":         {inbox + witness("event = :event"), []string{"ok +lost request .*ran once", "ok +cut answer .*ran once", "exit 0"}},
		"inbox, given up":          {inbox + "gives_up_after: {tries: 1}", []string{"fault +lost request .*not taken", "exit 1"}},
		"a route that is off":      {"mode: \"off\"", []string{"fault +drill .*the route is off", "exit 1"}},
		"an app that is not there": {"upstream: http://127.0.0.1:1", []string{"fault +one event .*not reached", "1 fault"}},
	} {
		t.Run(name, func(t *testing.T) {
			wantLines(t, typed(t, drillFolder(t, shop, "staging: true", test.route), page[0].script), test.lines...)
		})
	}
}

// To hold an event is right after a fault of the drill's making. It does not excuse the app's own.
func TestDrillOfAnAppThatTakesOneEvent(t *testing.T) {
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
			out := typed(t, t.TempDir(), fmt.Sprintf("cat > oncegate.yaml <<'END'\nversion: 1\nstate_dir: .\nstaging: true\nupstream: %s\nstore_timeout: 25s\non_unknown: hold\nroutes:%s    mode: %s\nEND\noncegate drill", app.URL, harness.StripeRoute, mode))
			wantLines(t, out, "fault +duplicates .*not taken", "fault +slow answer .*not taken", "ok +lost request .*held", "fault +cut answer .*not taken", "exit 1")
		})
	}
}

// The handler's eleventh run is that of the step with the kill. It waits for the kill, and the
// kill for it, so that they can't miss each other.
func TestDrillWithEffectsAndKills(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"enforce", "inbox"} {
		t.Run(mode, func(t *testing.T) {
			shop := harness.NewShop(t, harness.ShopOptions{Work: time.Millisecond, Children: 2})
			bash(t, shop.Root, `sed -i 's/usleep(.*/sleep([1 => 2, 11 => 600][Payment::count()] ?? 0);/' app/Http/Controllers/StripeWebhookController.php`)
			out := typed(t, drillFolder(t, shop, "staging: true", "app_limit: 1s\n    mode: "+mode), readGuide(t, "../docs/guides/drill.md")[1].script)
			wantLines(t, out, "warning +handler alone .*effects: 2 of 1", "ok +duplicates .*effects: 1 of 1", "fault +cut answer .*effects: 2 of 1",
				"fault +killed worker .*TWICE", "fault +app_limit", "exit 1")
		})
	}
}
