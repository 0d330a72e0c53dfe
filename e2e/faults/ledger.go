package faults

import (
	"database/sql"
	"encoding/json"
	"time"
)

// A ledger is the SQLite database in which the app records its runs. It survives if the app
// is killed.
type ledger struct{ db *sql.DB }

const ledgerSchema = `
CREATE TABLE IF NOT EXISTS runs (
	id TEXT, event TEXT, attempt INTEGER, lead_event TEXT, lead_attempt INTEGER, gate INTEGER, out_of_order BOOLEAN,
	skipped BOOLEAN DEFAULT FALSE,
	began INTEGER, effect INTEGER, ended INTEGER, -- Unix nanoseconds, or NULL
	PRIMARY KEY (id, event)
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

// recordBegin records a copy of lead for each of the request's events. attempts has their numbers.
// The other methods change all of the copies.
func (l *ledger) recordBegin(lead *Run, attempts map[string]int) error {
	numbers, err := json.Marshal(attempts)
	if err != nil {
		return err
	}
	_, err = l.db.Exec("INSERT INTO runs (id, event, attempt, lead_event, lead_attempt, gate, out_of_order, began) "+
		"SELECT ?, key, value, ?, ?, ?, ?, ? FROM json_each(?)",
		lead.ID, lead.Event, lead.Attempt, lead.Gate, lead.OutOfOrder, time.Now().UnixNano(), string(numbers))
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

// A Run is one run of the app on an event. The events of a batch have runs with the same ID.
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
	// leadEvent and leadAttempt determine the app's behaviour for a whole batch. If they are zero,
	// the run's own event and attempt do.
	leadEvent   string
	leadAttempt int
}

func (r *Run) behavior(seed int64) Behavior {
	if r.leadEvent != "" {
		return BehaviorOf(seed, r.leadEvent, r.leadAttempt)
	}
	return BehaviorOf(seed, r.Event, r.Attempt)
}

// runs returns the runs in the order in which they began.
func (l *ledger) runs() ([]*Run, error) {
	rows, err := l.db.Query("SELECT id, event, attempt, lead_event, lead_attempt, gate, out_of_order, skipped, began, effect, ended " +
		"FROM runs WHERE attempt != 0 ORDER BY began")
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	var runs []*Run
	for rows.Next() {
		var r Run
		var began, effect, ended sql.NullInt64
		if err := rows.Scan(&r.ID, &r.Event, &r.Attempt, &r.leadEvent, &r.leadAttempt, &r.Gate, &r.OutOfOrder, &r.Skipped, &began, &effect, &ended); err != nil {
			return nil, err
		}
		r.Began = timeOf(began)
		r.Effect = timeOf(effect)
		r.Ended = timeOf(ended)
		runs = append(runs, &r)
	}
	return runs, rows.Err()
}

// ignored counts, by event, how often the app received a done event in a whole batch. The test app
// does not run such an event.
func (l *ledger) ignored() (map[string]int, error) {
	var text []byte
	const query = "SELECT json_group_object(event, n) FROM (SELECT event, count(*) AS n FROM runs WHERE attempt = 0 GROUP BY event)"
	if err := l.db.QueryRow(query).Scan(&text); err != nil {
		return nil, err
	}
	var counts map[string]int
	err := json.Unmarshal(text, &counts)
	return counts, err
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
