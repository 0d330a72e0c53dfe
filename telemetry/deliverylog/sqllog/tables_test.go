package sqllog_test

import (
	"os"
	"path"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"time"

	"oncegate/internal/sqliteconn"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/deliverylog/sqllog"
)

func TestUnmade(t *testing.T) {
	onStores(t, func(t *testing.T, open opener) {
		maker := open(sqllog.Options{})
		write := func() error { return maker.Write(t.Context(), []deliverylog.Entry{entry(1, "evt_1", time.Now())}) }
		run := func(statement string) func() error { return func() error { return maker.Exec(t.Context(), statement) } }
		for _, step := range []struct {
			state  string
			reach  func() error
			unmade bool
		}{
			{"nothing", func() error { return nil }, true},
			{"both tables", func() error { return maker.Migrate(t.Context()) }, false},
			{"an entry", write, false},
			{"an entry, and no table of tags", run("DROP TABLE #"), false},
			{"the first table alone", run("DELETE FROM @"), true},
			{"no table", run("DROP TABLE @"), true},
			{"no table after a look", func() error { return nil }, true},
		} {
			if err := step.reach(); err != nil {
				t.Fatalf("%s: %v", step.state, err)
			}
			if got := open(sqllog.Options{}).Unmade(t.Context()); got != (step.unmade && path.Base(t.Name()) == "sqlite") {
				t.Errorf("with %s: %t", step.state, got)
			}
		}
	})
}

// Whenever a command comes while replicas make the file, it finds nothing kept, or can read.
func TestLookWhileTheFileIsMade(t *testing.T) {
	for range 30 {
		open := kinds["sqlite"](t)
		var wg sync.WaitGroup
		for range 3 {
			maker, looker := open(sqllog.Options{}), open(sqllog.Options{NoMigrate: true})
			wg.Go(func() {
				if err := maker.Migrate(t.Context()); err != nil {
					t.Error(err)
				}
			})
			wg.Go(func() {
				for looker.Unmade(t.Context()) && !t.Failed() {
					runtime.Gosched()
				}
				if _, err := looker.Find(t.Context(), deliverylog.Query{Namespace: "shop", Limit: 1}); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
	}
}

// Another process has begun to write to the new file, which has no log yet.
func TestNewFileIsBusy(t *testing.T) {
	file := filepath.Join(t.TempDir(), "evidence.db")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	other, err := sqliteconn.Open(file, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := other.Exec("BEGIN IMMEDIATE"); err != nil {
		t.Fatal(err)
	}
	var ends sync.WaitGroup
	defer ends.Wait()
	ends.Go(func() { time.Sleep(200 * time.Millisecond); other.Close() })
	if err := must(t)(sqllog.SQLite(file, sqllog.Options{})).Migrate(t.Context()); err != nil {
		t.Error(err)
	}
}
