package agent

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/transport/agentproto"
)

// A commandRun describes a CLI command and its expected output. The command contacts the test app
// directly, so no proxy is started.
type commandRun struct {
	route string // further settings of the route
	args  []string
	want  []string // patterns for the starts of output lines; the last line is "exit N"
}

func (s *site) checkCommand(t *testing.T, run commandRun) (output string) {
	t.Helper()
	dir := t.TempDir()
	writeFile(t, dir+"/oncegate.yaml", fmt.Sprintf("version: 1\nstate_dir: %s\nstore_timeout: 20s\nupstream: %s\n"+
		"namespace: shop\nagent_key_file: %s\nroutes:%s    agent: transaction\n    lock: {key: {json: /data/object/id}}\n    %s\n", dir, s.url, s.keyFile, harness.StripeRoute, run.route))
	cmd := exec.Command(binary.Path(t), run.args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	out = fmt.Appendln(out, "exit", cmd.ProcessState.ExitCode())
	for _, pattern := range run.want {
		if !regexp.MustCompile("(?m)^" + pattern).Match(out) {
			t.Errorf("no line matches %q (error: %v) in:\n%s", pattern, err, out)
		}
	}
	return string(out)
}

func TestDoctorChecksTheAgentAndItsTable(t *testing.T) {
	t.Parallel()
	doctor := func(s *site, route, want string) {
		t.Helper()
		s.checkCommand(t, commandRun{route, []string{"doctor"}, []string{want}})
	}
	doctor(newSite(t, siteOptions{database: sqlite, noAgent: true}), "", "error +agent .*did not respond")

	s := newSite(t, siteOptions{})
	doctor(s, "", "error +agent .*oncegate_markers is missing")
	doctor(s, "mode: observe", "warning +agent .*oncegate_markers is missing")
	s.newGate(t, gateOptions{})
	doctor(s, "", "ok +agent .*its table exists")
	doctor(s.withPHP(t, siteOptions{ini: []string{jitBuffer, "opcache.jit=tracing"}}), "", "warning +agent .*tracing JIT(?s:.*)opcache.jit=function")
	doctor(s.withPHP(t, siteOptions{ini: []string{"disable_functions=get_declared_classes"}}), "", "warning +agent .*disable_functions")

	s.keyFile += ".other"
	writeFile(t, s.keyFile, strings.ToUpper(ticketKey))
	doctor(s, "", "error +agent .*signature")
}

func TestDoctorPrintsSQLForAnAppThatMayNotCreateTables(t *testing.T) {
	t.Parallel()
	for db, createUser := range map[database][]string{
		postgres: {"CREATE USER limited PASSWORD 'limited'", "GRANT SELECT ON entries TO limited"},
		mariaDB:  {"CREATE USER limited IDENTIFIED BY 'limited'", "GRANT SELECT ON entries TO limited"},
	} {
		t.Run(string(db), func(t *testing.T) {
			s := newSite(t, siteOptions{database: db})
			for _, statement := range createUser {
				s.query(t, statement)
			}
			env, err := os.ReadFile(s.root + "/.env")
			if err != nil {
				t.Fatal(err)
			}
			credentials := regexp.MustCompile(`(DB_USERNAME|DB_PASSWORD)=.*`)
			writeFile(t, s.root+"/.env", credentials.ReplaceAllString(string(env), "$1=limited"))
			g := s.startGate(t, gateOptions{mode: agentproto.Track})
			g.awaitOutput(t, "oncegate doctor", "status")

			report := s.checkCommand(t, commandRun{args: []string{"doctor"}})
			sql := regexp.MustCompile(`as an administrator: (.*);`).FindStringSubmatch(report)
			if sql == nil {
				t.Fatalf("doctor printed no SQL:\n%s", report)
			}
			for statement := range strings.SplitSeq(sql[1], "; ") {
				s.query(t, statement)
			}
			s.checkCommand(t, commandRun{"", []string{"doctor"}, []string{"ok +agent .*its table exists"}})
			if response := g.deliver(t, newEvent("nothing")); !response.OK() {
				t.Errorf("after the SQL ran, an event got %v, want success", response)
			}
		})
	}
}
