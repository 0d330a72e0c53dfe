// Package sqliteconn contains the helpers that the users of SQLite share.
//
// Never open a database file, or its -shm file, other than through SQLite.
// Closing any descriptor of a file drops all POSIX locks that the process holds
// on it (https://sqlite.org/howtocorrupt.html, section 2.2). Use [CreateFile]
// to create a database file.
package sqliteconn

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"sync"

	"modernc.org/sqlite"
)

// Open returns a pool for one of oncegate's own database files, without connecting. The
// write-ahead log is shortened to maxLog bytes when it restarts.
//
// The -wal and -shm files stay when the last connection closes. Otherwise a command that runs as
// root would create them again. SQLite corrects their owner a moment later, but a service that
// opens them before that fails, or gets read-only access.
func Open(path string, maxLog int64, pragmas ...string) (*sql.DB, error) {
	// With a limit, the last connection also empties the log, which could otherwise be
	// applied to a restored database.
	limit := fmt.Sprintf("journal_size_limit(%d)", maxLog)
	return open(path, url.Values{"_pragma": append([]string{limit}, pragmas...)})
}

// OpenReadOnly is like [Open], but never changes the database. It does not even move the
// write-ahead log into the file.
func OpenReadOnly(path string) (*sql.DB, error) {
	return open(path, url.Values{"mode": {"ro"}, "_pragma": {"busy_timeout(60000)"}})
}

func open(path string, query url.Values) (*sql.DB, error) {
	abs, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	at := url.URL{Scheme: "file", Path: filepath.ToSlash(abs), RawQuery: query.Encode()}
	connector, err := sqlite.NewConnector(at.String())
	if err != nil {
		return nil, err
	}
	return sql.OpenDB(persistentLog{connector}), nil
}

// persistentLog sets SQLITE_FCNTL_PERSIST_WAL on each connection.
type persistentLog struct{ driver.Connector }

func (p persistentLog) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := p.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	if _, err := conn.(sqlite.FileControl).FileControlPersistWAL("main", 1); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

// creating is held while CreateFile has a descriptor open. Without it, a second
// caller could see the new file and lock it through SQLite, and the first
// caller's Close would then drop that lock.
var creating sync.Mutex

// CreateFile creates an empty database file that only its owner can access.
// If the file already exists, CreateFile does not open it, so that the process
// keeps its locks.
func CreateFile(path string) error {
	creating.Lock()
	defer creating.Unlock()
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	return f.Close()
}

// Code returns the primary result code of an error from the SQLite driver
// (https://sqlite.org/rescode.html). It returns 0 for any other error.
func Code(err error) int {
	if e, ok := errors.AsType[*sqlite.Error](err); ok {
		return e.Code() & 0xff
	}
	return 0
}
