package faults

import (
	"database/sql"
	"time"
)

// A ledger is the SQLite database in which the app records its runs. It survives if the app
// is killed.
type ledger struct{ db *sql.DB }

const ledgerSchema = `
CREATE TABLE IF NOT EXISTS runs (
	id TEXT PRIMARY KEY, event TEXT, attempt INTEGER, gate INTEGER, out_of_order BOOLEAN,
	skipped BOOLEAN DEFAULT FALSE,
	began INTEGER, effect INTEGER, ended INTEGER -- Unix nanoseconds, or NULL
);
CREATE INDEX IF NOT EXISTS runs_by_event ON runs (event);
CREATE TABLE IF NOT EXISTS oncegate_events (event TEXT PRIMARY KEY)`

func openLedger(path string) (*ledger, error) {
	db, err := sql.Open("sqlite", path+"?_pragma=busy_timeout(30000)&_pragma=journal_mode(wal)&_pragma=synchronous(off)")
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(1)
	_, err = db.Exec(ledgerSchema)
	return &ledger{db}, err
}

func (l *ledger) recordBegin(r *Run) error {
	_, err := l.db.Exec("INSERT INTO runs (id, event, attempt, gate, out_of_order, began) VALUES (?, ?, ?, ?, ?, ?)",
		r.ID, r.Event, r.Attempt, r.Gate, r.OutOfOrder, time.Now().UnixNano())
	return err
}

func (l *ledger) recordEffect(r *Run) error {
	_, err := l.db.Exec("UPDATE runs SET effect = ? WHERE id = ?", time.Now().UnixNano(), r.ID)
	return err
}

// recordEffectOnce is like recordEffect, but follows docs/guides/failures.md. It
// inserts the event's name in the same transaction, and skips the effect if that row exists.
func (l *ledger) recordEffectOnce(r *Run) error {
	tx, err := l.db.Begin()
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }() // it does nothing after Commit
	inserted, err := tx.Exec("INSERT INTO oncegate_events VALUES (?) ON CONFLICT DO NOTHING", r.name)
	if err != nil {
		return err
	}
	n, err := inserted.RowsAffected()
	if err != nil {
		return err
	}
	if n == 1 {
		_, err = tx.Exec("UPDATE runs SET effect = ? WHERE id = ?", time.Now().UnixNano(), r.ID)
	} else {
		_, err = tx.Exec("UPDATE runs SET skipped = TRUE WHERE id = ?", r.ID)
	}
	if err != nil {
		return err
	}
	return tx.Commit()
}

func (l *ledger) recordEnd(r *Run) error {
	_, err := l.db.Exec("UPDATE runs SET ended = ? WHERE id = ?", time.Now().UnixNano(), r.ID)
	return err
}

// A Run is one run of the app on an event.
type Run struct {
	ID      string
	Event   string
	Attempt int
	Gate    int // the gate that forwarded the request
	Began   time.Time
	Effect  time.Time // zero if the run had no effect
	Ended   time.Time // zero if the app was killed
	// OutOfOrder reports whether the request had the Oncegate-Out-Of-Order header.
	OutOfOrder bool
	// Skipped reports whether the run had no effect only because the app had recorded the event.
	Skipped bool

	name string // the Oncegate-Event header; known only to the app
}

// runs returns the runs in the order in which they began.
func (l *ledger) runs() ([]*Run, error) {
	rows, err := l.db.Query("SELECT id, event, attempt, gate, out_of_order, skipped, began, effect, ended FROM runs ORDER BY began")
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	var runs []*Run
	for rows.Next() {
		var r Run
		var began, effect, ended sql.NullInt64
		if err := rows.Scan(&r.ID, &r.Event, &r.Attempt, &r.Gate, &r.OutOfOrder, &r.Skipped, &began, &effect, &ended); err != nil {
			return nil, err
		}
		r.Began = timeOf(began)
		r.Effect = timeOf(effect)
		r.Ended = timeOf(ended)
		runs = append(runs, &r)
	}
	return runs, rows.Err()
}

func timeOf(nanoseconds sql.NullInt64) time.Time {
	if !nanoseconds.Valid {
		return time.Time{}
	}
	return time.Unix(0, nanoseconds.Int64)
}

// effects returns the set of events that have taken effect.
func (l *ledger) effects() (map[string]bool, error) {
	runs, err := l.runs()
	happened := map[string]bool{}
	for _, r := range runs {
		if !r.Effect.IsZero() {
			happened[r.Event] = true
		}
	}
	return happened, err
}
