package transaction

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"oncegate/e2e/harness"
)

// A commandRun describes a CLI command and its expected output. The command contacts the test app
// directly, so no proxy is started.
type commandRun struct {
	route string // further settings of the route
	args  []string
	want  []string // patterns for the starts of output lines; the last line is "exit N"
}

func (s *site) checkCommand(t *testing.T, run commandRun) {
	t.Helper()
	dir := t.TempDir()
	writeFile(t, dir+"/oncegate.yaml", fmt.Sprintf("version: 1\nstaging: true\nstate_dir: %s\nstore_timeout: 20s\nupstream: %s\n"+
		"transaction_key_file: %s\nroutes:%s    transaction: true\n    %s\n", dir, s.url, s.keyFile, harness.StripeRoute, run.route))
	cmd := exec.Command(binary.Path(t), run.args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	out = fmt.Appendln(out, "exit", cmd.ProcessState.ExitCode())
	for _, pattern := range run.want {
		if !regexp.MustCompile("(?m)^" + pattern).Match(out) {
			t.Errorf("no line matches %q (error: %v) in:\n%s", pattern, err, out)
		}
	}
}

func TestDoctorChecksTheAgentAndItsTable(t *testing.T) {
	t.Parallel()
	doctor := func(s *site, route, want string) {
		t.Helper()
		s.checkCommand(t, commandRun{route, []string{"doctor"}, []string{want}})
	}
	doctor(newSite(t, siteOptions{database: sqlite, noAgent: true}), "", "error +agent .*did not respond")

	s := newSite(t, siteOptions{database: sqlite})
	doctor(s, "", "error +agent .*oncegate_markers is missing")
	doctor(s, "mode: observe", "warning +agent .*oncegate_markers is missing")
	s.newGate(t, gateOptions{})
	doctor(s, "", "ok +agent .*its table exists")

	s.keyFile += ".other"
	writeFile(t, s.keyFile, strings.ToUpper(ticketKey))
	doctor(s, "", "error +agent .*signature")
}

func TestDrillDemonstratesTheTransaction(t *testing.T) {
	t.Parallel()
	const (
		countRows  = `php -r 'echo (new PDO("sqlite:shop.sqlite"))->query("SELECT COUNT(*) FROM entries")->fetchColumn();'`
		countLines = "cat lines 2>/dev/null | wc -l"
		// crashes names a handler that kills its own process at the eleventh payment, which is the one
		// in the "killed worker" scenario of `oncegate drill`. The test therefore does not depend on
		// the timing of a kill command.
		crashes = "crash on the eleventh payment"
	)
	atomic := []string{
		"warning +handler alone .*effects: 2", "ok +lost request .*once: ", "ok +lost response .*once: the app ran once",
		"ok +rollback .*rolled back once and committed once, effects: 1", "ok +killed worker .*once: ", "ok +transaction .*fully atomic", "exit 0",
	}
	for name, test := range map[string]struct {
		handler, count, route string
		want                  []string
	}{
		"database writes":          {crashes, countRows, "", atomic},
		"database writes in inbox": {crashes, countRows, "mode: inbox", atomic},
		"detected effect":          {"append a line with Laravel", countLines, "", []string{"ok +rollback .*held", "warning +transaction .*not fully atomic", "exit 0"}},
		"undetected effect":        {"append a line with PHP", countLines, "", []string{"error +rollback .*TWICE", "warning +undetected calls .*handlers/drill.php", "exit 1"}},
		"failing handler":          {"no such handler", countLines, "", []string{"error +one event .*rejected the event", "exit 1"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, siteOptions{database: sqlite})
			body := t.TempDir() + "/event.json"
			writeFile(t, body, string(newEventFor("pi_@id@", test.handler).Body))
			args := []string{"drill", "--body", body, "--count-effects", "cd " + s.root + "/storage; " + test.count, "--kill-worker", "true"}
			s.checkCommand(t, commandRun{test.route, args, test.want})
		})
	}
}
