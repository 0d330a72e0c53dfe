//go:build integration

package sqllog_test

import (
	"testing"

	"oncegate/telemetry/deliverylog/sqllog"
)

// In raw mode, Pgpool-II begins a transaction when a client prepares a write, and never ends it.
func TestTransactionThatAPoolerLeavesOpenIsCommitted(t *testing.T) {
	open := kinds["postgres"](t)
	s, other := open(sqllog.Options{}), open(sqllog.Options{})
	if err := s.Exec(t.Context(), "BEGIN; CREATE TABLE written ()"); err != nil {
		t.Fatal(err)
	}
	if err := other.Exec(t.Context(), "TABLE written"); err != nil {
		t.Errorf("another session cannot see the write: %v", err)
	}
}
