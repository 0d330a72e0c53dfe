package main

import (
	"path/filepath"
	"strings"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/sqlitelock"
)

func TestUndoWaitsForTheInbox(t *testing.T) {
	system := testenv.Dir(t)
	do := func(command string, code int, want string) {
		t.Helper()
		var out strings.Builder
		p := &program{stdout: &out, stderr: &out, systemDir: system}
		if got := p.run(t.Context(), strings.Fields(command)); got != code || !strings.Contains(out.String(), want) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s", command, got, code, want, &out)
		}
	}
	writeFile(t, filepath.Join(system, "oncegate.yaml"), "upstream: http://127.0.0.1:1\nstate_dir: "+system+
		"\nroutes:\n  stripe: {path: /hook, provider: stripe, secrets: whsec_of_these_tests_only, mode: inbox}\n")
	do("undo", exitDone, "could not be looked at")
	do("migrate", exitDone, "")
	do("undo --force", exitFailed, "inbox drain stripe") // empty, but the next event would be stored
	do("inbox drain stripe --reason leaving", exitDone, "")

	store := sqlitelock.Open(filepath.Join(system, "oncegate.db"), sqlitelock.Options{})
	defer store.Close()
	r := lock.Record{
		Key: lock.KeyOf("default", "stripe", "evt_1"), Text: "evt_1", State: lock.StateDead, Mark: lock.MarkAcknowledged,
		Version: lock.NewVersion(), Due: lock.Never, Request: lock.Seal([]byte("r")),
	}
	if _, err := store.Apply(t.Context(), []lock.Change{{Next: r}}); err != nil {
		t.Fatal(err)
	}
	do("undo --force", exitFailed, "events: 1")
	do("claims discard evt_1 --reason unwanted", exitDone, "")
	do("undo", exitDone, "Nothing that init wrote")
}
