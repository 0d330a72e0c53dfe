//go:build integration

package pgstore_test

import (
	"errors"
	"testing"

	"github.com/jackc/pgx/v5"

	"oncegate/lock/store/pgstore"
)

// In raw mode, Pgpool-II begins a transaction when a client prepares a write, and never ends it.
// These tests send the BEGIN themselves.

func TestTransactionThatAPoolerLeavesOpenIsCommitted(t *testing.T) {
	p := servers.Postgres(t)
	url := p.URL(p.Database(t))
	s := openWithCleanup(t, pgstore.Options{URL: url})
	err := s.Write(t.Context(), func(c *pgx.Conn) error {
		_, err := c.Exec(t.Context(), "BEGIN; CREATE TABLE written ()")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := session(t, url).Exec(t.Context(), "TABLE written"); err != nil {
		t.Errorf("another session cannot see the write: %v", err)
	}
}

// Apply may lose its connection between its writes and its reads, and then repeats only the reads.
func TestLaterFailureDoesNotRollBackASentBatch(t *testing.T) {
	p := servers.Postgres(t)
	url := p.URL(p.Database(t))
	s := openWithCleanup(t, pgstore.Options{URL: url})
	later := errors.New("a later statement failed")
	err := s.Write(t.Context(), func(c *pgx.Conn) error {
		var b pgx.Batch
		b.Queue("BEGIN")
		b.Queue("CREATE TABLE written ()")
		return errors.Join(s.Send(t.Context(), c, &b), later)
	})
	if !errors.Is(err, later) {
		t.Fatalf("Write = %v, want %v", err, later)
	}
	if _, err := session(t, url).Exec(t.Context(), "TABLE written"); err != nil {
		t.Errorf("another session cannot see the write: %v", err)
	}
}

func TestFailedCommitOfAPoolersTransactionIsReported(t *testing.T) {
	p := servers.Postgres(t)
	s := openWithCleanup(t, pgstore.Options{URL: p.URL(p.Database(t))})
	err := s.Write(t.Context(), func(c *pgx.Conn) error {
		_, err := c.Exec(t.Context(), `BEGIN;
			CREATE TABLE written (n int UNIQUE INITIALLY DEFERRED);
			INSERT INTO written VALUES (1), (1)`)
		return err
	})
	if err == nil {
		t.Error("the write succeeded, although its transaction was rolled back")
	}
}
