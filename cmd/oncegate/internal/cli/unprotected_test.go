package cli

import (
	"path/filepath"
	"testing"

	"oncegate/lock"
	"oncegate/lock/store/sqlitestore"
)

func TestUndoListsHeldEvents(t *testing.T) {
	f := newUndoFixture(t)
	f.init("on_unknown: hold\n")
	store := sqlitestore.Open(filepath.Join(f.system, "oncegate.db"), sqlitestore.Options{})
	defer store.Close()
	held := lock.Record{Key: lock.KeyOf("default", "stripe", "evt_held"), Text: "evt_held", State: lock.StateUnknown, Flags: lock.FlagMayHaveRun, Version: lock.NewVersion()}
	if _, err := store.Apply(t.Context(), []lock.Change{{Next: held}}); err != nil {
		t.Fatal(err)
	}
	f.do("inbox drain stripe --reason leaving", exitOK, "")
	f.do("undo --force", exitOK, "evt_held")
}
