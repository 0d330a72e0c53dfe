package sqliteconn

import (
	"bytes"
	"cmp"
	"fmt"

	"modernc.org/libc"
	sqlite3 "modernc.org/sqlite/lib"
)

// A Stmt is a prepared statement. Text, Blob, Int and Null bind its parameters, in their
// order; all are bound anew for each run. Where that fails, the run does.
type Stmt struct {
	conn   *Conn
	handle uintptr
	bound  int32 // how many parameters are
	fault  int32 // the first result code of a binding that failed

	// The library can't point into Go's memory, so values are copied into the arena, and
	// those that don't fit there into memory of their own.
	arena      uintptr
	used, room int
	large      []uintptr
}

// An arena has arenaSize bytes, or so many for each parameter where that is more.
const arenaSize, arenaShare = 4 << 10, 64

// Int binds the next parameter.
func (s *Stmt) Int(n int64) {
	s.note(sqlite3.Xsqlite3_bind_int64(s.conn.tls, s.handle, s.bound+1, n))
}

// Null binds the next parameter.
func (s *Stmt) Null() { s.note(sqlite3.Xsqlite3_bind_null(s.conn.tls, s.handle, s.bound+1)) }

// Text binds the next parameter.
func (s *Stmt) Text(text string) {
	if p := s.alloc(len(text)); p != 0 {
		copy(libc.GoBytes(p, len(text)), text)
		s.note(sqlite3.Xsqlite3_bind_text(s.conn.tls, s.handle, s.bound+1, p, int32(len(text)), 0))
	}
}

// Blob binds the next parameter to a copy of b, or to NULL where b is empty.
func (s *Stmt) Blob(b []byte) {
	if len(b) == 0 {
		s.Null()
	} else if p := s.alloc(len(b)); p != 0 {
		copy(libc.GoBytes(p, len(b)), b)
		s.note(sqlite3.Xsqlite3_bind_blob(s.conn.tls, s.handle, s.bound+1, p, int32(len(b)), 0))
	}
}

func (s *Stmt) note(code int32) { s.bound, s.fault = s.bound+1, cmp.Or(s.fault, code) }

// alloc returns memory that lasts until Reset, or 0. The library gives less than 2 GiB.
func (s *Stmt) alloc(n int) uintptr {
	if s.used+n <= s.room {
		s.used += n
		return s.arena + uintptr(s.used-n)
	}
	p := sqlite3.Xsqlite3_malloc64(s.conn.tls, uint64(n))
	if p == 0 {
		s.note(sqlite3.SQLITE_NOMEM)
	}
	s.large = append(s.large, p)
	return p
}

// Exec runs the statement and resets it. Of an INSERT, UPDATE or DELETE it returns how
// many rows that has changed.
func (s *Stmt) Exec() (changed int, err error) {
	defer s.Reset()
	if _, err := s.Step(); err != nil {
		return 0, err
	}
	return int(sqlite3.Xsqlite3_changes(s.conn.tls, s.conn.db)), nil
}

// Step runs the statement up to its next row, and reports whether there is one. Reset must
// follow the last call.
func (s *Stmt) Step() (row bool, err error) {
	if s.fault != sqlite3.SQLITE_OK {
		return false, s.conn.check(s.fault)
	}
	// One that is left from the last run would point into memory that was freed.
	if want := sqlite3.Xsqlite3_bind_parameter_count(s.conn.tls, s.handle); s.bound != want {
		return false, fmt.Errorf("%d of %d parameters are bound", s.bound, want)
	}
	code := sqlite3.Xsqlite3_step(s.conn.tls, s.handle)
	if code == sqlite3.SQLITE_ROW || code == sqlite3.SQLITE_DONE {
		return code == sqlite3.SQLITE_ROW, nil
	}
	return false, s.conn.check(code)
}

// Reset ends a run.
func (s *Stmt) Reset() {
	sqlite3.Xsqlite3_reset(s.conn.tls, s.handle) // it repeats the error of the last step
	for _, p := range s.large {
		sqlite3.Xsqlite3_free(s.conn.tls, p)
	}
	s.bound, s.fault, s.used, s.large = 0, sqlite3.SQLITE_OK, 0, s.large[:0]
}

// Scan copies the row's columns into an *int64, a *string or a *[]byte each. NULL is the
// zero value.
func (s *Stmt) Scan(dest ...any) error {
	for i, d := range dest {
		switch d := d.(type) {
		case *int64:
			*d = sqlite3.Xsqlite3_column_int64(s.conn.tls, s.handle, int32(i))
		case *string:
			*d = string(s.column(int32(i)))
		case *[]byte:
			*d = bytes.Clone(s.column(int32(i)))
		default:
			return fmt.Errorf("column %d is scanned into a type that is not supported", i)
		}
	}
	if code := sqlite3.Xsqlite3_errcode(s.conn.tls, s.conn.db); code == sqlite3.SQLITE_NOMEM {
		return s.conn.check(code)
	}
	return nil
}

// column is the library's memory, until the next step.
func (s *Stmt) column(i int32) []byte {
	p := sqlite3.Xsqlite3_column_blob(s.conn.tls, s.handle, i)
	if p == 0 {
		return nil
	}
	return libc.GoBytes(p, int(sqlite3.Xsqlite3_column_bytes(s.conn.tls, s.handle, i)))
}
