package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/sqlitelock"
)

// An undoRig is a server with an inbox. What undo does to nginx and systemd is for e2e.
type undoRig struct {
	*testing.T
	system string
}

func newUndoRig(t *testing.T) undoRig {
	r := undoRig{t, testenv.Dir(t)}
	for _, name := range []string{"nginx", "systemctl"} {
		if err := os.Symlink("/bin/true", filepath.Join(r.system, name)); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", r.system)
	r.init("")
	r.do("migrate", exitDone, "")
	return r
}

// init writes the configuration and the record by which undo --force removes it.
func (r undoRig) init(more string) {
	file := filepath.Join(r.system, "oncegate.yaml")
	writeFile(r.T, file, "upstream: http://127.0.0.1:1\nstate_dir: "+r.system+
		"\nroutes:\n  stripe: {path: /hook, provider: stripe, secrets: whsec_of_these_tests_only, mode: inbox}\n"+more)
	writeFile(r.T, filepath.Join(r.system, "init.json"), `{"files": {"`+file+`": {}}}`)
}

func (r undoRig) do(command string, code int, want string) string {
	r.Helper()
	var out strings.Builder
	p := &program{stdout: &out, stderr: &out, systemDir: r.system}
	if got := p.run(r.Context(), strings.Fields(command)); got != code || !strings.Contains(out.String(), want) {
		r.Errorf("%s: exit code %d, want %d and %q:\n%s", command, got, code, want, &out)
	}
	return out.String()
}

func (r undoRig) putDead(scope string) {
	store := sqlitelock.Open(filepath.Join(r.system, "oncegate.db"), sqlitelock.Options{})
	defer store.Close()
	dead := lock.Record{
		Key: lock.KeyOf("default", scope, "evt_1"), Text: "evt_1", State: lock.StateDead, Mark: lock.MarkAcknowledged,
		Version: lock.NewVersion(), Due: lock.Never, Request: lock.Seal([]byte("r")),
	}
	if _, err := store.Apply(r.Context(), []lock.Change{{Next: dead}}); err != nil {
		r.Fatal(err)
	}
}

func TestUndoWaitsForTheInbox(t *testing.T) {
	r := newUndoRig(t)
	r.do("undo --force", exitFailed, "inbox drain stripe") // empty, but the next event would be stored
	r.do("inbox drain stripe --reason leaving", exitDone, "")
	r.putDead("stripe")
	r.do("undo --force", exitFailed, "events: 1")
	r.do("claims discard evt_1 --reason unwanted", exitDone, "")
	r.putDead("removed") // which can't be drained
	r.do("undo --force", exitFailed, "claims discard --scope removed --reason")
	r.do("claims discard --scope removed --reason unwanted --yes", exitDone, "")
	r.do("undo --force", exitDone, "dpkg --purge")

	r.init("")
	r.do("undo --force", exitFailed, "inbox drain stripe") // it stores again
	if err := os.Remove(filepath.Join(r.system, "init.json")); err != nil {
		t.Fatal(err)
	}
	r.do("undo", exitDone, "Nothing that init wrote")
}

func TestNoDrainThatWouldLoseEvents(t *testing.T) {
	r := newUndoRig(t)
	const woo = "  woo: {path: /woo, provider: woocommerce, secrets: whsec_of_these_tests_only, mode: "
	r.init(woo + "inbox}\n")
	r.do("inbox drain stripe --reason leaving", exitDone, "")
	r.do("inbox drain woo --reason leaving", exitUsage, "never retries")
	r.do("undo --force", exitFailed, "inbox drain woo")
	r.init(woo + "enforce}\n")
	r.do("inbox drain woo --reason leaving", exitDone, "")
	r.init(woo + "inbox}\n")
	r.do("undo --force", exitFailed, "inbox drain woo") // that drain is ignored now
	r.init(woo + "enforce}\n")
	r.do("undo --force", exitDone, "dpkg --purge")
}

func TestUndoEndsTheDrainOfAFormerInbox(t *testing.T) {
	r := newUndoRig(t)
	const other = "  other: {path: /other, provider: stripe, secrets: whsec_of_these_tests_only, mode: "
	r.init(other + "enforce}\n")
	r.do("inbox drain stripe --reason leaving", exitDone, "")
	r.do("inbox drain other --reason leaving", exitDone, "")
	r.do("undo --force", exitDone, "dpkg --purge")
	r.init(other + "inbox}\n")
	r.do("inbox drain stripe --reason leaving", exitDone, "")
	r.do("undo --force", exitFailed, "inbox drain other")
}

func TestUndoThatCannotLook(t *testing.T) {
	r := newUndoRig(t)
	spared := func() bool { _, err := os.Stat(filepath.Join(r.system, "inbox-left")); return err == nil }
	r.do("inbox drain stripe --reason leaving", exitDone, "")
	r.init("nonsense: on\n")
	if out := r.do("undo --force", exitDone, "could not be looked at"); strings.Contains(out, "dpkg --purge") || !spared() {
		t.Errorf("spared by a purge: %v\n%s", spared(), out)
	}
	r.init("")
	r.do("undo --force", exitDone, "dpkg --purge")
	if spared() {
		t.Error("an empty inbox is spared")
	}
}
