//go:build integration

package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/provider"
)

const runbook = "../../docs/guides/runbook.md"

// A command is a shell command from a section of the runbook.
type command struct{ section, text string }

// commandsOf returns the commands in a page's shell blocks and inline code.
func commandsOf(t *testing.T, page string) (all []command) {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	inline := regexp.MustCompile("`((?:oncegate|systemctl|timedatectl|kubectl) [^`]+)`")
	section, block := "", false
	for line := range strings.Lines(strings.ReplaceAll(string(text), "\r\n", "\n")) {
		line = strings.TrimRight(line, "\n")
		switch {
		case strings.HasPrefix(line, "```"):
			block = line == "```sh"
		case block:
			line, _, _ = strings.Cut(line, " #")
			all = append(all, command{section, strings.TrimSpace(line)})
		case strings.HasPrefix(line, "## "):
			section = line[3:]
		default:
			for _, m := range inline.FindAllStringSubmatch(line, -1) {
				all = append(all, command{section, m[1]})
			}
		}
	}
	return all
}

// A runbookFixture is a running oncegate with events in every status that the runbook
// handles.
type runbookFixture struct {
	fixture
	dir, path string
	next      map[string][]string // unused event keys, by the subcommand that applies to them
}

func newRunbookFixture(t *testing.T) *runbookFixture {
	f := &runbookFixture{dir: testenv.CallersDir(t), next: map[string][]string{}}
	app := httptest.NewServer(http.HandlerFunc(f.app))
	t.Cleanup(app.Close)
	f.url, f.health = fmt.Sprintf("127.0.0.1:%d", testenv.Port(t)), fmt.Sprintf("127.0.0.1:%d", testenv.Port(t))
	f.adminURL = fmt.Sprintf("127.0.0.1:%d", testenv.Port(t))
	f.file = filepath.Join(f.dir, "oncegate.yaml")
	stripe, err := provider.Source("stripe")
	if err != nil {
		t.Fatal(err)
	}
	impatient := strings.NewReplacer("name: stripe", "name: impatient", "for: 72h", "for: 1s", "sender_timeout: 10s", "sender_timeout: 1s")
	if err := os.Mkdir(filepath.Join(f.dir, "providers"), 0o700); err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join(f.dir, "providers/impatient.yaml"), impatient.Replace(string(stripe)))
	writeFile(t, f.file, fmt.Sprintf(`version: 1
listen: %s
health: %s
admin: %s
state_dir: %s
upstream: %s
store_timeout: 20s
providers_dir: providers
routes:
  stripe:
    path: /stripe/webhook
    provider: impatient
    secrets: whsec_of_these_tests_only
    store_requests: until-done
    on_unknown: hold
    unknown_statuses: [-404]
    on_mismatch: reject
    tags: {order: {json: /data/object/metadata/order_id}}
  orders: {path: /orders, provider: stripe, secrets: whsec_of_these_tests_only, mode: inbox, give_up_after: {tries: 1}}
`, f.url, f.health, f.adminURL, f.dir, app.URL))
	f.start(t)
	f.path = filepath.Dir(binary(t)) + string(filepath.ListSeparator) + os.Getenv("PATH")

	f.sendEvents(t)
	return f
}

// sendEvents creates the events that the runbook's commands act on.
func (f *runbookFixture) sendEvents(t *testing.T) {
	send := func(event, order string, want int) {
		t.Helper()
		(&replica{fixture: fixture{url: f.url}}).send(t, signedEvent(event, order, "whsec_of_these_tests_only"), want)
	}
	send("evt_1NxV", "4471", 200)
	send("evt_1NxV", "4471", 200)
	send("evt_1NxV", "4472", 409)
	send("evt_4471_part", "1", 200)
	for i := range 6 {
		send(fmt.Sprint("evt_unknown", i), "5", 500)
		send(fmt.Sprint("evt_released", i), "6", 404)
		f.next["mark-done"] = append(f.next["mark-done"], fmt.Sprint("evt_unknown", i))
	}
	for i := range 6 {
		send(fmt.Sprint("evt_held", i), "7", 500)
		f.next["retry --yes"] = append(f.next["retry --yes"], fmt.Sprint("evt_held", i))
	}
	(&replica{fixture: fixture{url: f.url}}).send(t, signedEvent("evt_forged", "9", "another"), http.StatusUnauthorized)
	f.waitForDeliveryLog(t, 3+1+18)
	if out, code := f.sh(t, "oncegate send --route orders --event evt_released_for_good"); code != 0 {
		t.Fatalf("send exited with %d, want 0: %s", code, out)
	}
	testenv.Eventually(t, "the inbox event to become dead", func() bool {
		out, _ := f.sh(t, "oncegate events list --status dead")
		return strings.Contains(out, "for_good")
	})
}

// app fails on the first attempt, depending on the event's ID.
func (f *runbookFixture) app(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	var event struct{ ID string }
	_ = json.Unmarshal(body, &event)
	switch first := r.Header.Get("Oncegate-Attempt") == "1"; {
	case first && (strings.HasPrefix(event.ID, "evt_unknown") || strings.HasPrefix(event.ID, "evt_held")):
		http.Error(w, "SQLSTATE[HY000] [2002] Connection refused", http.StatusInternalServerError)
	case first && strings.HasPrefix(event.ID, "evt_released"):
		http.Error(w, "no such customer", http.StatusNotFound)
	default:
		_, _ = io.WriteString(w, "charged")
	}
}

// sh runs a runbook command after substituting a period that contains the test's events.
func (f *runbookFixture) sh(t *testing.T, text string) (out string, code int) {
	t.Helper()
	text = strings.ReplaceAll(text, "--since 14:00 --until 14:20", "--since 1h --until 1ms")
	cmd := exec.Command("sh", "-c", text)
	cmd.Dir, cmd.Env = f.dir, append(os.Environ(), "PATH="+f.path)
	both, err := cmd.CombinedOutput()
	if err != nil && cmd.ProcessState == nil {
		t.Fatalf("starting %s: %v", text, err)
	}
	return string(both), cmd.ProcessState.ExitCode()
}

// key returns the key of an event whose status allows `oncegate events VERB`. Except for
// "show", each call returns a different event.
func (f *runbookFixture) key(t *testing.T, verb string) string {
	t.Helper()
	if verb == "show" {
		return "evt_unknown0"
	}
	if len(f.next[verb]) == 0 {
		t.Fatalf("there is no event left for %s", verb)
	}
	key := f.next[verb][0]
	f.next[verb] = f.next[verb][1:]
	return key
}

// wantOutput has a pattern for the output of each command in the runbook.
var wantOutput = map[string]string{
	"events list":      `(?m)^(stripe|orders) +evt_`,
	"events show":      `event evt_\w+ of stripe: `,
	"events audit":     `(?m) (retry|mark-done) +stripe +evt_`,
	"events mark-done": `: now done`,
	"events retry":     `: now done: .* 200 \(attempt 2\)|: now due|--yes to apply retry to \d+ event`,
	"status":           `(?m)^stripe +(failing|.* 409 )`,
	"doctor":           `(?m)^ok `,
	"check":            `stripe`,
	"inbox":            `(?m)^orders\b`,
	"explain":          `evt_`,
}

// Every command in the runbook must work as written, in order.
func TestRunbookCommands(t *testing.T) {
	t.Parallel()
	f := newRunbookFixture(t)
	if out, code := f.sh(t, "oncegate send --route stripe --dry-run > request.http"); code != 0 {
		t.Fatalf("send --dry-run exited with %d, want 0: %s", code, out)
	}
	// These commands need a server of their own. e2e/vps runs init and undo.
	notRun := regexp.MustCompile(`^(systemctl|timedatectl|kubectl|oncegate (init|undo))\b`)
	commands := commandsOf(t, runbook)
	if len(commands) < 20 {
		t.Fatalf("only %d commands were found", len(commands))
	}
	done := map[string]bool{}
	for i := 0; i < len(commands); i++ {
		c := commands[i]
		words := strings.Fields(c.text)
		if notRun.MatchString(c.text) || done[c.text] && !strings.Contains(c.text, " KEY") {
			continue
		}
		done[c.text] = true
		name := words[0]
		if name == "oncegate" {
			name = words[1]
			if name == "events" {
				name += " " + words[2]
			}
		}
		if len(words) > 3 && words[3] == "KEY" {
			verb := words[2]
			if slices.Contains(words, "--yes") {
				verb += " --yes"
			}
			c.text = strings.Replace(c.text, "KEY", f.key(t, verb), 1)
		}
		t.Run(c.section+": "+c.text, func(t *testing.T) {
			out, code := f.sh(t, c.text)
			want, known := wantOutput[name]
			if strings.HasSuffix(c.text, "--cause restored") {
				want = "^no events" // this store has lost nothing; the backup guide's test restores one
			}
			wantCode := exitOK
			if name == "doctor" || name == "status" && !slices.Contains(words, "--rejected") {
				wantCode = exitFailed // some events are held
			}
			if code != wantCode {
				t.Errorf("exit code = %d, want %d:\n%s", code, wantCode, out)
			}
			if !known {
				t.Errorf("wantOutput has no entry for %q", name)
			}
			if !regexp.MustCompile(want).MatchString(out) {
				t.Errorf("the output does not match %q:\n%s", want, out)
			}
			if strings.Contains(c.text, "--yes") {
				return
			}
			if flags := regexp.MustCompile(`nothing was changed; add (.*--yes)`).FindStringSubmatch(out); flags != nil {
				commands = append(commands, command{c.section, c.text + " " + flags[1]}) // apply previewed changes last
			}
		})
	}
	out, _ := f.sh(t, "oncegate events list --status unknown,held --may-have-effect yes")
	if !strings.Contains(out, "no events") {
		t.Errorf("events with an unknown outcome remain: %s", out)
	}
}

// The worked example must mark an event as done only if it has sent the event's receipt.
func TestRunbookSendsEachMissingReceiptOnce(t *testing.T) {
	t.Parallel()
	f := newRunbookFixture(t)
	text, err := os.ReadFile(runbook)
	if err != nil {
		t.Fatal(err)
	}
	blocks := regexp.MustCompile("(?s)```bash\n(.*?)```").FindAllStringSubmatch(string(text), -1)
	// Without the agent, there are no groups.
	export := strings.Replace(blocks[0][1], "--group=5f3a9c1e", "--may-have-effect=yes", 1)
	loop := `sudo() { [ "$(wc -l < receipts)" != "$FAIL_AFTER" ] && echo "$key order $6" >> receipts; }; ` + blocks[1][1]
	held := func() string {
		out, _ := f.sh(t, "oncegate events list --status=held --may-have-effect=yes")
		return out
	}

	f.sh(t, "touch receipts; "+export)
	(&replica{fixture: fixture{url: f.url}}).send(t, signedEvent("evt_held_meanwhile", "8", "whsec_of_these_tests_only"), 500)
	f.sh(t, "FAIL_AFTER=5; "+loop)
	if got, want := strings.Count(held(), " evt_"), 12-5+1; got != want {
		t.Errorf("after five receipts, %d events are held, want %d:\n%s", got, want, held())
	}
	f.sh(t, export+loop)
	if !strings.Contains(held(), "no events") {
		t.Errorf("events remain:\n%s", held())
	}
	receipts, _ := f.sh(t, "sort receipts | uniq -u")
	if strings.Count(receipts, "\n") != 13 || !strings.Contains(receipts, "evt_held_meanwhile order 8\n") {
		t.Errorf("want one receipt for each of 13 events, got:\n%s", receipts)
	}
}

// Alerts name a kind of problem, and the reader searches the runbook for it.
func TestRunbookNamesEveryKindOfProblem(t *testing.T) {
	text, err := os.ReadFile(runbook)
	if err != nil {
		t.Fatal(err)
	}
	source, err := os.ReadFile("../../admin/health/health.go")
	if err != nil {
		t.Fatal(err)
	}
	kinds := regexp.MustCompile(` Kind = "(\w+)"`).FindAllStringSubmatch(string(source), -1)
	if len(kinds) == 0 {
		t.Fatal("no kinds were found")
	}
	for _, kind := range kinds {
		if !strings.Contains(string(text), "`"+kind[1]+"`") {
			t.Errorf("the runbook does not name the kind %s", kind[1])
		}
	}
}

// Log messages that the runbook quotes must exist in the source code.
func TestRunbookQuotes(t *testing.T) {
	text, err := os.ReadFile(runbook)
	if err != nil {
		t.Fatal(err)
	}
	var source strings.Builder
	for _, pattern := range []string{"*.go", "internal/*/*.go", "../../*/*.go", "../../*/*/*.go", "../../lock/store/*/*.go"} {
		files, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			code, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			source.Write(code)
		}
	}
	quotes := 0
	for _, m := range regexp.MustCompile("`([a-z][a-z' ,:]+(?:\\.\\.\\. [a-z ]+)?)`").FindAllStringSubmatch(string(text), -1) {
		if len(strings.Fields(m[1])) < 4 || strings.HasPrefix(m[1], "oncegate ") {
			continue
		}
		quotes++
		for part := range strings.SplitSeq(m[1], "...") {
			if !strings.Contains(source.String(), strings.TrimSpace(part)) {
				t.Errorf("no source file contains %q", m[1])
			}
		}
	}
	if quotes < 3 {
		t.Errorf("only %d quotes were found", quotes)
	}
}
