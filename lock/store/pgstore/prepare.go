package pgstore

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

// planLifetime is how long a connection keeps the plans of its prepared statements. The server
// keeps a plan until the table is next analyzed, and a plan for a small table reads every row.
const planLifetime = time.Second

// discardPlans is a DO block, because Pgpool-II forgets a client's prepared statements when it sees
// DISCARD PLANS, and then ends the connection when the client uses one.
const discardPlans = `DO 'BEGIN DISCARD PLANS; END'`

// describeSession selects the server's process ID, and whether the user may run discardPlans.
const describeSession = `SELECT pg_backend_pid(),
	EXISTS (SELECT 1 FROM pg_language WHERE lanname = 'plpgsql' AND has_language_privilege(oid, 'USAGE'))`

// A session is what the store knows about one connection.
type session struct {
	prepares  bool // the connection is direct, and can discard its plans
	plannedAt time.Time
}

// sessionKey identifies a connection's session in its CustomData.
const sessionKey = "session"

// send runs a batch of statements that each find one row by its key, in one transaction. On a
// direct connection it prepares them, because planning one takes longer than running it.
func (s *Store) send(ctx context.Context, c *pgx.Conn, b *pgx.Batch) error {
	current, err := sessionOf(ctx, c)
	if err != nil {
		return err
	}
	if current.prepares && !s.pooled.Load() {
		if err := current.prepare(ctx, c, b); err != nil {
			return err
		}
	}
	if err := c.SendBatch(ctx, b).Close(); err != nil {
		return err
	}
	return CommitIfOpen(ctx, c) // now, because a retry of the caller skips the writes that have succeeded
}

// sessionOf returns the session of c. It recognizes a pooler by the process ID that the pooler
// invents for its client. For a pooler that passes on the server's ID, see [Store.pooled].
func sessionOf(ctx context.Context, c *pgx.Conn) (*session, error) {
	data := c.PgConn().CustomData()
	if known, ok := data[sessionKey].(*session); ok {
		return known, nil
	}
	var pid int64
	var canDiscard bool
	err := c.QueryRow(ctx, describeSession, pgx.QueryExecModeExec).Scan(&pid, &canDiscard)
	if err != nil && !isUnsupported(err) {
		return nil, err
	}
	direct := err == nil && pid == int64(c.PgConn().PID())
	created := &session{prepares: direct && canDiscard, plannedAt: time.Now()}
	data[sessionKey] = created
	return created, nil
}

// prepare prepares those statements of b that c has not prepared yet. If the plans are too old,
// it makes b discard them first.
func (s *session) prepare(ctx context.Context, c *pgx.Conn, b *pgx.Batch) error {
	for _, q := range b.QueuedQueries {
		if _, err := c.Prepare(ctx, q.SQL, q.SQL); err != nil {
			return err
		}
	}
	if time.Since(s.plannedAt) >= planLifetime {
		b.QueuedQueries = append([]*pgx.QueuedQuery{{SQL: discardPlans}}, b.QueuedQueries...)
		s.plannedAt = time.Now()
	}
	return nil
}
