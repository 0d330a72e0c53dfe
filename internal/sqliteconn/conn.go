// Package sqliteconn is a connection to SQLite by the library's C interface, for the
// statements that run with each delivery. database/sql and its driver box, copy and
// allocate each parameter, which costs more than SQLite's own work on a small row.
//
//	insert, err := conn.Prepare("INSERT INTO t VALUES (?, ?)")
//	insert.Text("one")
//	insert.Int(1)
//	changed, err := insert.Exec()
//
// A Conn and its statements serve one goroutine at a time, and nothing interrupts them.
// See https://sqlite.org/cintro.html.
package sqliteconn

import (
	"context"
	"errors"
	"fmt"
	"time"

	"modernc.org/libc"
	_ "modernc.org/sqlite" // which sets the library up
	sqlite3 "modernc.org/sqlite/lib"
)

// A Conn is a connection to one file.
type Conn struct {
	tls        *libc.TLS
	db         uintptr
	statements []*Stmt
	begin      *Stmt
}

// pointerSize is room enough for a pointer that the library hands out.
const pointerSize = 8

// Open opens a file that exists, and runs pragmas such as "synchronous(FULL)".
func Open(path string, pragmas []string) (*Conn, error) {
	c := &Conn{tls: libc.NewTLS()}
	var err error
	c.db, err = c.construct(path, func(name, out uintptr) int32 {
		return sqlite3.Xsqlite3_open_v2(c.tls, name, out, sqlite3.SQLITE_OPEN_READWRITE|sqlite3.SQLITE_OPEN_NOMUTEX, 0)
	})
	for i := 0; err == nil && i < len(pragmas); i++ {
		err = c.Exec("PRAGMA " + pragmas[i])
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// construct calls a function of the library that takes a text, and may hand out a pointer.
func (c *Conn) construct(text string, f func(text, out uintptr) int32) (uintptr, error) {
	p, err := libc.CString(text)
	if err != nil {
		return 0, err
	}
	defer libc.Xfree(c.tls, p)
	out := c.tls.Alloc(pointerSize)
	defer c.tls.Free(pointerSize)
	err = c.check(f(p, out))
	return libc.AtomicLoadPUintptr(out), err
}

// Exec runs statements without parameters, and drops their rows.
func (c *Conn) Exec(text string) error {
	_, err := c.construct(text, func(text, _ uintptr) int32 { return sqlite3.Xsqlite3_exec(c.tls, c.db, text, 0, 0, 0) })
	return err
}

// Prepare returns a statement that lives as long as the connection.
func (c *Conn) Prepare(text string) (*Stmt, error) {
	handle, err := c.construct(text, func(text, out uintptr) int32 {
		return sqlite3.Xsqlite3_prepare_v3(c.tls, c.db, text, -1, sqlite3.SQLITE_PREPARE_PERSISTENT, out, 0)
	})
	if err != nil {
		return nil, err
	}
	room := max(arenaSize, arenaShare*sqlite3.Xsqlite3_bind_parameter_count(c.tls, handle))
	s := &Stmt{conn: c, handle: handle, arena: sqlite3.Xsqlite3_malloc(c.tls, room), room: int(room)}
	c.statements = append(c.statements, s)
	if s.arena == 0 {
		return nil, c.check(sqlite3.SQLITE_NOMEM)
	}
	return s, nil
}

// Begin begins a transaction that writes. It waits for another connection's lock until ctx is
// over, for limit at most. It takes the place of the pragma busy_timeout.
func (c *Conn) Begin(ctx context.Context, limit time.Duration) (err error) {
	if c.begin == nil {
		if c.begin, err = c.Prepare("BEGIN IMMEDIATE"); err != nil {
			return err
		}
		sqlite3.Xsqlite3_busy_timeout(c.tls, c.db, 20) // milliseconds between looks at ctx
	}
	for start := time.Now(); ctx.Err() == nil; time.Sleep(time.Millisecond) {
		if _, err = c.begin.Exec(); err == nil || Code(err) != sqlite3.SQLITE_BUSY || time.Since(start) > limit {
			return err
		}
	}
	return errors.Join(err, ctx.Err())
}

// LastRowID returns the rowid of the row that the connection has inserted last.
func (c *Conn) LastRowID() int64 { return sqlite3.Xsqlite3_last_insert_rowid(c.tls, c.db) }

// Close closes the connection and its statements. A transaction under way is rolled back.
func (c *Conn) Close() {
	for _, s := range c.statements {
		s.Reset()
		sqlite3.Xsqlite3_finalize(c.tls, s.handle)
		sqlite3.Xsqlite3_free(c.tls, s.arena)
	}
	sqlite3.Xsqlite3_close_v2(c.tls, c.db)
	c.tls.Close()
}

type libraryError struct {
	code int
	text string
}

func (e *libraryError) Error() string { return fmt.Sprintf("%s (%d)", e.text, e.code) }
func (e *libraryError) Code() int     { return e.code }

func (c *Conn) check(code int32) error {
	if code == sqlite3.SQLITE_OK {
		return nil
	}
	text := sqlite3.Xsqlite3_errstr(c.tls, code)
	if c.db != 0 && sqlite3.Xsqlite3_errcode(c.tls, c.db) == code {
		text = sqlite3.Xsqlite3_errmsg(c.tls, c.db)
	}
	return &libraryError{int(code), libc.GoString(text)}
}

// Code returns the primary result code of an error of this package or of the driver for
// database/sql (https://sqlite.org/rescode.html); 0 for any other.
func Code(err error) int {
	var e interface{ Code() int }
	if errors.As(err, &e) {
		return e.Code() & 0xff
	}
	return 0
}
