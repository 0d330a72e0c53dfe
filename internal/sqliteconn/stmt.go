package sqliteconn

import (
	"bytes"
	"context"
	"database/sql"
)

// A Stmt is a prepared statement. Text, Blob, Int and Null bind its parameters
// in order. Exec and QueryRow run the statement and clear the parameters.
type Stmt struct {
	conn *Conn
	stmt *sql.Stmt
	args []any
}

// Int binds the next parameter to an integer.
func (s *Stmt) Int(n int64) { s.args = append(s.args, n) }

// Null binds the next parameter to NULL.
func (s *Stmt) Null() { s.args = append(s.args, nil) }

// Text binds the next parameter to a string.
func (s *Stmt) Text(text string) { s.args = append(s.args, text) }

// Blob binds the next parameter to a copy of b, or to NULL if b is empty.
// The caller may reuse b before the statement runs.
func (s *Stmt) Blob(b []byte) {
	if len(b) == 0 {
		s.Null()
		return
	}
	s.args = append(s.args, bytes.Clone(b))
}

// Exec runs the statement. For an INSERT, UPDATE or DELETE it returns the
// number of rows that changed.
func (s *Stmt) Exec() (changed int, err error) {
	defer s.clearArgs()
	result, err := s.stmt.ExecContext(context.Background(), s.args...)
	if err != nil {
		return 0, err
	}
	s.conn.lastRowID, err = result.LastInsertId()
	if err != nil {
		return 0, err
	}
	n, err := result.RowsAffected()
	return int(n), err
}

// QueryRow runs a query that returns at most one row. The caller must call Scan
// on the result before it uses the connection again.
func (s *Stmt) QueryRow() *sql.Row {
	defer s.clearArgs()
	return s.stmt.QueryRowContext(context.Background(), s.args...)
}

func (s *Stmt) clearArgs() {
	clear(s.args) // do not keep large values alive
	s.args = s.args[:0]
}
