package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/sqlitelock"
)

// An undoFixture is an installation with an inbox route. nginx and systemctl are stubs; the
// e2e tests use the real programs.
type undoFixture struct {
	*testing.T
	system string
}

func newUndoFixture(t *testing.T) undoFixture {
	r := undoFixture{t, testenv.CallersDir(t)}
	for _, name := range []string{"nginx", "systemctl"} {
		if err := os.WriteFile(filepath.Join(r.system, name), []byte("#!/bin/sh\n"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", r.system)
	r.init("")
	r.do("store migrate", exitOK, "")
	return r
}

// init writes a configuration and records it as created by `oncegate init`.
func (r undoFixture) init(more string) {
	file := filepath.Join(r.system, "oncegate.yaml")
	writeFile(r.T, file, "upstream: http://127.0.0.1:1\nstate_dir: "+r.system+
		"\nroutes:\n  stripe: {path: /hook, provider: stripe, secrets: whsec_of_these_tests_only, mode: inbox}\n"+more)
	writeFile(r.T, filepath.Join(r.system, "init.json"), `{"files": {"`+file+`": {}}}`)
}

func (r undoFixture) do(command string, code int, want string) string {
	r.Helper()
	var out strings.Builder
	p := &program{stdout: &out, stderr: &out, systemDir: r.system}
	if got := p.run(r.Context(), strings.Fields(command)); got != code || !strings.Contains(out.String(), want) {
		r.Errorf("%s: exit code %d, want %d and %q:\n%s", command, got, code, want, &out)
	}
	return out.String()
}

func (r undoFixture) putDead(scope string) {
	store := sqlitelock.Open(filepath.Join(r.system, "oncegate.db"), sqlitelock.Options{})
	defer store.Close()
	dead := lock.Record{
		Key: lock.KeyOf("default", scope, "evt_1"), Text: "evt_1", State: lock.StateDead, Mark: lock.MarkAcknowledged,
		Version: lock.NewVersion(), Schedule: lock.Schedule{Due: lock.Never}, Request: lock.Seal([]byte("r")),
	}
	if _, err := store.Apply(r.Context(), []lock.Change{{Next: dead}}); err != nil {
		r.Fatal(err)
	}
}

func TestUndoWaitsForTheInbox(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newUndoFixture(t)
		r.do("undo --force", exitFailed, "inbox drain stripe") // empty, but the next event would be stored
		r.do("inbox drain stripe --reason leaving", exitOK, "")
		r.putDead("stripe")
		r.do("undo --force", exitFailed, "events: 1")
		r.do("events discard evt_1 --reason unwanted", exitOK, "")
		r.putDead("removed") // a removed route cannot be drained
		r.do("undo --force", exitFailed, "events discard --scope removed --reason")
		time.Sleep(time.Second)
		r.do("events discard --scope removed --reason unwanted --until 1ms --yes", exitOK, "")
		r.do("undo --force", exitOK, "dpkg --purge")

		r.init("")
		r.do("undo --force", exitFailed, "inbox drain stripe") // undo ended the earlier drain
		if err := os.Remove(filepath.Join(r.system, "init.json")); err != nil {
			t.Fatal(err)
		}
		r.do("undo", exitOK, "Nothing to undo")
	})
}

func TestDrainIsRejectedIfProviderNeverRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newUndoFixture(t)
		const woo = "  woo: {path: /woo, provider: woocommerce, secrets: whsec_of_these_tests_only, mode: "
		r.init(woo + "inbox}\n")
		r.do("inbox drain stripe --reason leaving", exitOK, "")
		r.do("inbox drain woo --reason leaving", exitUsage, "never retries")
		r.do("undo --force", exitFailed, "inbox drain woo")
		r.init(woo + "enforce}\n")
		r.do("inbox drain woo --reason leaving", exitOK, "")
		r.init(woo + "inbox}\n")
		r.do("undo --force", exitFailed, "inbox drain woo") // this provider's inbox ignores drains
		r.init(woo + "enforce}\n")
		r.do("undo --force", exitOK, "dpkg --purge")
	})
}

func TestUndoEndsTheDrainOfAFormerInbox(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newUndoFixture(t)
		const other = "  other: {path: /other, provider: stripe, secrets: whsec_of_these_tests_only, mode: "
		r.init(other + "enforce}\n")
		r.do("inbox drain stripe --reason leaving", exitOK, "")
		r.do("inbox drain other --reason leaving", exitOK, "")
		r.do("undo --force", exitOK, "dpkg --purge")
		r.init(other + "inbox}\n")
		r.do("inbox drain stripe --reason leaving", exitOK, "")
		r.do("undo --force", exitFailed, "inbox drain other")
	})
}

func TestUndoKeepsUnreadableStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newUndoFixture(t)
		markerExists := func() bool { _, err := os.Stat(filepath.Join(r.system, "inbox-left")); return err == nil }
		r.do("inbox drain stripe --reason leaving", exitOK, "")
		r.init("nonsense: on\n")
		if out := r.do("undo --force", exitOK, "could not check the store"); strings.Contains(out, "dpkg --purge") || !markerExists() {
			t.Errorf("want a marker file and no purge advice; marker exists: %v\n%s", markerExists(), out)
		}
		r.init("")
		r.do("undo --force", exitOK, "dpkg --purge")
		if markerExists() {
			t.Error("the marker file remains although the inbox is empty")
		}
	})
}
