package sqllog

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock/lazyinit"
	"oncegate/telemetry/deliverylog"
)

func TestSmallWritesUseSteps(t *testing.T) {
	for _, c := range []struct {
		name    string
		entries int
		commit  time.Duration
		writer  *sqliteWriter
		want    []int // rows of each transaction
	}{
		{"on a server", 100, time.Millisecond, nil, []int{32, 32, 32, 4}},
		{"no empty final step", 64, time.Millisecond, nil, []int{32, 32}},
		{"a slow server", 1000, 60 * time.Millisecond, nil, []int{32, 32, 936}},
		{"a large write", maxStepped + 1, time.Millisecond, nil, []int{maxStepped + 1}},
		{"SQLite", 100, time.Millisecond, &sqliteWriter{}, []int{100}},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var got []int
				s := &Store{writer: c.writer, dialect: postgresDialect, tables: lazyinit.New()}
				if err := s.tables.Do(t.Context(), func() error { return nil }); err != nil {
					t.Fatal(err)
				}
				s.dialect.insert = func(_ *Store, _ context.Context, rows []row) error {
					got = append(got, len(rows))
					time.Sleep(c.commit)
					return nil
				}
				if err := s.Write(t.Context(), make([]deliverylog.Entry, c.entries)); err != nil || !slices.Equal(got, c.want) {
					t.Errorf("transactions of %v rows, %v; want %v", got, err, c.want)
				}
			})
		})
	}
}
