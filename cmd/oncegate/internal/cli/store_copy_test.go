package cli

import (
	"encoding/json"
	"io"
	"strings"
	"testing"

	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/lock"
	"oncegate/lock/journal"
	"oncegate/lock/store/sqlitestore"
)

func TestCopyRefusesUnsavedWrites(t *testing.T) {
	dir := t.TempDir()
	j, err := journal.Open(dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	claim := doneClaim()
	text, _ := json.Marshal(map[string]any{"Format": lock.Format, "Change": map[string]any{"Next": claim.Encode(nil)}})
	if err := j.Write([]lock.SavedWrite{{Number: j.Number(), Text: text}}); err != nil {
		t.Fatal(err)
	}
	j.Close()
	if err := checkJournals(dir); err == nil || !strings.Contains(err.Error(), "1 unsaved write") {
		t.Errorf("got %v, want an error about one unsaved write", err)
	}
}

func doneClaim() lock.Record {
	return lock.Record{Key: lock.KeyOf("default", "stripe", "evt_1"), Text: "evt_1", State: lock.StateDone, Version: lock.NewVersion()}
}

func TestInitStopsIfAUsedStoreWouldBeAbandoned(t *testing.T) {
	for name, c := range map[string]struct {
		claim       bool
		store, want string
	}{
		"same store":    {true, "oncegate.db", ""},
		"unused store":  {false, "new.db", ""},
		"another store": {true, "new.db", "set `namespace: default`, and run `oncegate store copy --site shop.example`"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			old := sqlitestore.Open(configfile.DefaultStorePath(dir), sqlitestore.Options{})
			defer old.Close()
			err := old.Migrate(t.Context())
			if c.claim && err == nil {
				_, err = old.Apply(t.Context(), []lock.Change{{Next: doneClaim()}})
			}
			if err != nil {
				t.Fatal(err)
			}
			next := &config.Config{StateDir: dir, Namespace: "shop", Site: "shop.example", Store: config.Store{Kind: "sqlite", Path: dir + "/" + c.store}}
			err = (&program{stderr: io.Discard}).checkAbandoned(t.Context(), next)
			if (err != nil) != (c.want != "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}
