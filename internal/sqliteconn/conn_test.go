package sqliteconn

import (
	"bytes"
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	sqlite3 "modernc.org/sqlite/lib"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newFile returns the path of an empty database. The name needs escaping in a URI.
func newFile(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "a b?#%.db")
	must(t, CreateFile(path))
	return path
}

func open(t *testing.T, path string) *Conn {
	t.Helper()
	c, err := Open(path, []string{"journal_mode(WAL)"})
	must(t, err)
	t.Cleanup(c.Close)
	return c
}

func TestValuesRoundTrip(t *testing.T) {
	s, err := open(t, newFile(t)).Prepare("SELECT ?1, ?2, ?3, typeof(?1), ?2 IS NULL")
	must(t, err)
	for _, n := range []int{0, 1, 1 << 20, 2} {
		buffer := bytes.Repeat([]byte("b"), n)
		s.Text(strings.Repeat("t", n))
		s.Blob(buffer)
		s.Int(int64(-n))
		clear(buffer) // Blob must have copied it
		var text, kind string
		var blob []byte
		var number int
		var null bool
		must(t, s.QueryRow().Scan(&text, &blob, &number, &kind, &null))
		if text != strings.Repeat("t", n) || kind != "text" || string(blob) != strings.Repeat("b", n) || number != -n || null != (n == 0) {
			t.Errorf("size %d: got %s of %d bytes, blob of %d bytes (NULL: %v), number %d", n, kind, len(text), len(blob), null, number)
		}
	}
}

func TestErrors(t *testing.T) {
	c := open(t, newFile(t))
	s, err := c.Prepare("SELECT ?")
	must(t, err)
	s.Int(1)
	_, err = s.Exec()
	must(t, err)
	if _, err := s.Exec(); err == nil {
		t.Error("a statement ran with the parameter of its previous run")
	}
	if _, err := c.Prepare("SELECT * FROM missing"); Code(err) != sqlite3.SQLITE_ERROR || !strings.Contains(err.Error(), "missing") {
		t.Errorf("missing table: %v", err)
	}
	if _, err := Open(filepath.Join(t.TempDir(), "none"), nil); Code(err) != sqlite3.SQLITE_CANTOPEN {
		t.Errorf("missing file: %v", err)
	}
}

func TestWriteLockIsHeldUntilClose(t *testing.T) {
	path := newFile(t)
	holder, other := open(t, path), open(t, path)
	must(t, holder.Exec("CREATE TABLE t (n)"))
	must(t, holder.Begin(t.Context(), time.Second))

	if err := other.Begin(t.Context(), 0); Code(err) != sqlite3.SQLITE_BUSY {
		t.Errorf("Begin after its limit: got %v, want SQLITE_BUSY", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := other.Begin(ctx, time.Minute); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Begin after its deadline: got %v", err)
	}
	if _, err := other.Checkpoint(Truncate); !errors.Is(err, errCheckpointBlocked) {
		t.Errorf("Checkpoint during a transaction: got %v", err)
	}

	holder.Close()
	if pages, err := other.Checkpoint(Passive); err != nil || pages == 0 {
		t.Errorf("Checkpoint: got %d pages, %v", pages, err)
	}
	must(t, other.Begin(t.Context(), 0))
}
