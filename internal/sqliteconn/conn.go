// Package sqliteconn provides a dedicated SQLite connection with long-lived
// prepared statements, on top of database/sql and modernc.org/sqlite.
//
//	insert, err := conn.Prepare("INSERT INTO t VALUES (?, ?)")
//	insert.Text("one")
//	insert.Int(1)
//	changed, err := insert.Exec()
//
// A Conn and its statements must be used by one goroutine at a time. Only
// [Conn.Begin] takes a context. Other statements are short and always run to
// completion, because interrupting one would abort its transaction.
//
// Never open a database file, or its -shm file, other than through SQLite.
// Closing any descriptor of a file drops all POSIX locks that the process holds
// on it (https://sqlite.org/howtocorrupt.html, section 2.2). Use [CreateFile]
// to create a database file.
package sqliteconn

import (
	"context"
	"database/sql"
	"errors"
	"net/url"
	"path/filepath"
	"time"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"
)

// A Conn is a single connection to a database file.
type Conn struct {
	db         *sql.DB
	conn       *sql.Conn
	statements []*sql.Stmt
	begin      *Stmt // prepared by the first call to Begin
	lastRowID  int64
}

// Open opens an existing database file and runs the pragmas, such as
// "synchronous(FULL)", in the given order.
func Open(path string, pragmas []string) (*Conn, error) {
	abs, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	dsn := url.URL{Scheme: "file", Path: filepath.ToSlash(abs), RawQuery: "mode=rw"}
	connector, err := sqlite.NewConnector(dsn.String())
	if err != nil {
		return nil, err
	}
	db := sql.OpenDB(connector)
	conn, err := db.Conn(context.Background())
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	c := &Conn{db: db, conn: conn}
	for _, pragma := range pragmas {
		if err := c.Exec("PRAGMA " + pragma); err != nil {
			c.Close()
			return nil, err
		}
	}
	return c, nil
}

// Exec runs one or more statements without parameters and discards their rows.
func (c *Conn) Exec(query string) error {
	_, err := c.conn.ExecContext(context.Background(), query)
	return err
}

// Prepare returns a statement that is valid until the connection is closed.
func (c *Conn) Prepare(query string) (*Stmt, error) {
	stmt, err := c.conn.PrepareContext(context.Background(), query)
	if err != nil {
		return nil, err
	}
	c.statements = append(c.statements, stmt)
	return &Stmt{conn: c, stmt: stmt}, nil
}

// Begin starts a write transaction. If another connection holds the write lock,
// Begin waits until ctx is done or limit has passed. It overrides the
// connection's busy_timeout.
//
// Begin polls instead of passing ctx to the driver, so that an error always
// means that no transaction was started.
func (c *Conn) Begin(ctx context.Context, limit time.Duration) (err error) {
	if c.begin == nil {
		// Let SQLite wait only 20 ms for the write lock, so that the loop below can check
		// ctx between tries.
		if err := c.Exec("PRAGMA busy_timeout(20)"); err != nil {
			return err
		}
		c.begin, err = c.Prepare("BEGIN IMMEDIATE")
		if err != nil {
			return err
		}
	}
	for start := time.Now(); ctx.Err() == nil; time.Sleep(time.Millisecond) {
		_, err = c.begin.Exec()
		if Code(err) != sqlite3.SQLITE_BUSY || time.Since(start) > limit {
			return err
		}
	}
	return errors.Join(err, ctx.Err())
}

// LastRowID returns the rowid of the last row that a [Stmt] of this connection inserted.
func (c *Conn) LastRowID() int64 { return c.lastRowID }

// Close closes the connection and its statements, and rolls back any open transaction.
func (c *Conn) Close() {
	// SQLite keeps the connection and its locks until all statements are closed.
	// The errors are ignored because no committed data depends on these calls.
	for _, stmt := range c.statements {
		_ = stmt.Close()
	}
	_ = c.conn.Close()
	_ = c.db.Close()
}

// Code returns the primary result code of an error from the SQLite driver
// (https://sqlite.org/rescode.html). It returns 0 for any other error.
func Code(err error) int {
	if e, ok := errors.AsType[*sqlite.Error](err); ok {
		return e.Code() & 0xff
	}
	return 0
}
