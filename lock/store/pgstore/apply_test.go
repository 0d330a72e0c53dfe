//go:build integration

package pgstore

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/tracelog"

	"oncegate/lock"
)

// PostgreSQL waits for the synchronous standby only after a write. The store must therefore
// write the row again before it reports a resent change as applied.
func TestResentChangeWritesEvenIfItsRowHasJustChanged(t *testing.T) {
	ctx := t.Context()
	p := Servers.Postgres(t)
	s, err := Open(Options{URL: p.URL(p.Database(t))})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	batch := []lock.Change{{Next: lock.Record{Key: lock.KeyOf("n", "s", "e"), State: lock.StateRunning, Version: lock.NewVersion()}}}
	if _, err := s.Apply(ctx, batch); err != nil {
		t.Fatal(err)
	}

	// Another transaction changes the row just after the store has read it.
	var rival string
	interfere := func(ctx context.Context, _ tracelog.LogLevel, message string, _ map[string]any) {
		if message != "BatchQuery" || rival != "" {
			return
		}
		version := lock.NewVersion()
		if err := s.pool.QueryRow(ctx, "UPDATE oncegate_claims SET version = $1 RETURNING xmin::text", version[:]).Scan(&rival); err != nil {
			t.Error(err)
		}
	}
	config := s.pool.Config().ConnConfig
	config.Tracer = &tracelog.TraceLog{Logger: tracelog.LoggerFunc(interfere), LogLevel: tracelog.LogLevelInfo}
	c, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(ctx)
	resent := &batchWrite{s: s, batch: batch, results: make([]lock.Result, 1), pending: []int{0}}
	if err := resent.readConflicts(ctx, c); err != nil {
		t.Fatal(err)
	}
	if rival == "" {
		t.Fatal("the other transaction did not run")
	}

	var lastWriter string
	if err := s.pool.QueryRow(ctx, "SELECT xmin::text FROM oncegate_claims").Scan(&lastWriter); err != nil {
		t.Fatal(err)
	}
	if resent.results[0].Applied(batch[0]) && lastWriter == rival {
		t.Error("the change was reported as applied without a write, want one that waits for the standby")
	}
}
