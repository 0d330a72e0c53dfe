package sqlitestore

import (
	"database/sql"
	"path/filepath"
	"strings"
	"testing"

	"oncegate/lock"
	"oncegate/lock/store/internal/sqlstore"
)

func TestListUsesAnIndexOnlyIfItSavesReads(t *testing.T) {
	s := Open(filepath.Join(t.TempDir(), "claims.db"), Options{})
	defer s.Close()
	for _, c := range []struct {
		filter lock.Filter
		want   string
	}{
		{lock.Filter{Newest: true}, "SCAN claims\n"},
		{lock.Filter{Newest: true, Scope: "stripe", State: lock.StateDone}, "SCAN claims\n"},
		{lock.Filter{Newest: true, State: lock.StateUnknown}, "INDEX claims_open"},
		{lock.Filter{}, "INDEX claims_key"},
	} {
		list := listQuery(&c.filter, lock.Cursor{}, 50, 0)
		explain := &sqlstore.Query{}
		explain.Add("EXPLAIN QUERY PLAN "+list.Text(), list.Args...)
		var plan string
		err := s.query(t.Context(), explain, func(rows *sql.Rows) error {
			var step string
			err := rows.Scan(new(int), new(int), new(int), &step)
			plan += step + "\n"
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(plan, c.want) {
			t.Errorf("plan for %+v = %q, want it to contain %q", c.filter, plan, c.want)
		}
	}
}
