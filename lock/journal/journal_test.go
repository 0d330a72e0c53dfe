package journal_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/journal"
	"oncegate/lock/store/batcher"
	"oncegate/lock/store/memstore"
)

// write adds n pending writes in the Gate's format and returns their numbers.
func write(j *journal.Journal, n int) (numbers []uint64, err error) {
	writes := make([]lock.SavedWrite, n)
	for i := range writes {
		next := lock.Record{
			Key: lock.Key{Namespace: "shop", Scope: "stripe", Digest: lock.Digest{byte(i)}}, Text: "evt", State: lock.StateDone,
			Attempt: 1, Token: lock.NewToken(), Version: lock.NewVersion(), Retain: time.Hour,
		}
		response := lock.Response{Status: 200, Body: make([]byte, 300)}
		next.Response = response.Encode()
		change := map[string]any{"Expect": lock.NewVersion(), "Next": next.Encode(nil)}
		text, err := json.Marshal(map[string]any{"Format": lock.Format, "Token": next.Token, "Change": change})
		if err != nil {
			return nil, err
		}
		writes[i] = lock.SavedWrite{Number: j.Number(), Text: text}
		numbers = append(numbers, writes[i].Number)
	}
	return numbers, j.Write(writes)
}

func TestFile(t *testing.T) {
	t.Run("only the owner can read the file", testFilePermissions)
	t.Run("each process has its own file, and the next process merges them", testOneFilePerProcess)
	t.Run("a partial last record is truncated", testPartialRecordIsTruncated)
	t.Run("a corrupt record does not affect other records", testCorruptRecordIsSkipped)
	t.Run("an unrecognized file is not modified", testFileOfAnotherKindIsLeftAlone)
	t.Run("an unreadable file does not block recovery of the others", testUnreadableFileIsSkipped)
	t.Run("a journal is adopted once there is space for it", testAdoptedWhenItFits)
	t.Run("a full journal is not rewritten", testFullIsNotCopied)
	t.Run("missing directory", func(t *testing.T) {
		if _, err := journal.Open(filepath.Join(t.TempDir(), "none"), 0); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("Open = %v, want ErrNotExist", err)
		}
	})

	t.Run("removed writes free their space", testCompaction)
	t.Run("concurrent writes are all saved", testConcurrentWrites)
}

func testFilePermissions(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "settles-0.journal")
	if err := os.WriteFile(path, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	j, err := journal.Open(dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	if got := info.Mode().Perm(); got != 0o600 {
		t.Errorf("permissions = %o, want 600", got)
	}
}

func testOneFilePerProcess(t *testing.T) {
	dir := t.TempDir()
	a, err := journal.Open(dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	b, err := journal.Open(dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	keepPending(t, a, 3)
	keepPending(t, b, 4)
	if err := errors.Join(a.Close(), b.Close()); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second Open reads the merged file
		c, err := journal.Open(dir, 0)
		if err != nil {
			t.Fatal(err)
		}
		if c.Found.Pending != 7 {
			t.Errorf("found %+v", c.Found)
		}
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
	}
	files, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil || len(files) != 1 {
		t.Errorf("files left: %v", files)
	}
}

func testPartialRecordIsTruncated(t *testing.T) {
	whole := journalOf(t, 3)
	for n := 0; n < len(whole); n += 41 {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "settles-0.journal"), whole[:n], 0o600); err != nil {
			t.Fatal(err)
		}
		j, err := journal.Open(dir, 0)
		if err != nil {
			t.Fatalf("%d bytes: %v", n, err)
		}
		if want := j.Found.Pending == 3; want || j.Found.Damaged != 0 {
			t.Errorf("%d bytes: %+v", n, j.Found)
		}
		keepPending(t, j, 1) // appended after the last valid record
		pending := j.Found.Pending + 1
		if err := j.Close(); err != nil {
			t.Fatal(err)
		}
		if j, err = journal.Open(dir, 0); err != nil {
			t.Fatalf("reopening after a cut at %d bytes: %v", n, err)
		}
		if j.Found.Pending != pending {
			t.Fatalf("reopening after a cut at %d bytes: Pending = %v, want %v", n, j.Found.Pending, pending)
		}
		if j.Found.Torn != 0 {
			t.Fatalf("reopening after a cut at %d bytes: Torn = %v, want 0", n, j.Found.Torn)
		}
		if err := j.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func testCorruptRecordIsSkipped(t *testing.T) {
	whole := journalOf(t, 3)
	first := bytes.IndexByte(whole, '\n') + 1
	second := first + 8 + int(binary.LittleEndian.Uint32(whole[first:]))
	third := second + 8 + int(binary.LittleEndian.Uint32(whole[second:]))
	for name, damage := range map[string]func(b []byte){
		// Only the checksum can detect a change inside the text.
		"response body changed":          func(b []byte) { b[bytes.Index(b, []byte(`"Next":"`))+300] = 'z' },
		"length off by one":              func(b []byte) { b[first] ^= 1 },
		"length far too large":           func(b []byte) { b[second+3] ^= 0x40 },
		"length that covers two records": func(b []byte) { binary.LittleEndian.PutUint32(b[first:], uint32(third-first-8)) },
		"a block of zeros":               func(b []byte) { clear(b[second:third]) },
		"last record has a valid checksum but invalid content": func(b []byte) {
			b[third+bytes.Index(b[third:], []byte("Change"))] = 'X'
			binary.LittleEndian.PutUint32(b[third+4:], crc32.Checksum(b[third+8:], crc32.MakeTable(crc32.Castagnoli)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir, data := t.TempDir(), bytes.Clone(whole)
			damage(data)
			leave(t, dir, 0, data)
			j := opened(t, dir, 0)
			if j.Found.Pending != 2 {
				t.Errorf("Pending = %v, want 2", j.Found.Pending)
			}
			if j.Found.Damaged != 1 {
				t.Errorf("Damaged = %v, want 1", j.Found.Damaged)
			}
			if j.Found.Torn != 0 {
				t.Errorf("Torn = %v, want 0", j.Found.Torn)
			}
			j.Take()
			leave(t, dir, 1, data)
			if found, err := j.Adopt(); len(found) != 2 || err == nil {
				t.Errorf("adopted %d, %v", len(found), err)
			}
		})
	}
}

// leave creates a journal file as if an exited process had left it.
func leave(t *testing.T, dir string, n int, data []byte) (path string) {
	t.Helper()
	path = filepath.Join(dir, fmt.Sprintf("settles-%d.journal", n))
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func opened(t *testing.T, dir string, maxSize int) *journal.Journal {
	t.Helper()
	j, err := journal.Open(dir, int64(maxSize))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = j.Close() })
	return j
}

func testFileOfAnotherKindIsLeftAlone(t *testing.T) {
	dir := t.TempDir()
	text := strings.Repeat("something else\n", 10)
	path := leave(t, dir, 0, []byte(text))
	j := opened(t, dir, 0)
	if err := j.Found.Skipped; err == nil || !strings.Contains(err.Error(), path) {
		t.Errorf("Skipped = %v, want an error that names the file", err)
	}
	keepPending(t, j, 1)
	if got, err := os.ReadFile(path); err != nil || string(got) != text {
		t.Errorf("the file was modified (read error: %v)", err)
	}
}

func testUnreadableFileIsSkipped(t *testing.T) {
	dir := t.TempDir()
	leave(t, dir, 0, journalOf(t, 1))
	leave(t, dir, 1, []byte("oncegate journal 2\n"))
	leave(t, dir, 2, journalOf(t, 2))
	j := opened(t, dir, 0)
	if len(j.Take()) != 3 || j.Found.Skipped == nil {
		t.Errorf("found %+v", j.Found)
	}
	leave(t, dir, 2, journalOf(t, 4))
	if found, err := j.Adopt(); len(found) != 4 || err == nil {
		t.Errorf("adopted %d, %v", len(found), err)
	}
}

func testAdoptedWhenItFits(t *testing.T) {
	dir, three := t.TempDir(), journalOf(t, 3)
	j := opened(t, dir, len(three))
	own := keepPending(t, j, 1)
	leave(t, dir, 1, three)
	if found, err := j.Adopt(); len(found) != 0 || !errors.Is(err, journal.ErrFull) {
		t.Errorf("adopted %d, %v", len(found), err)
	}
	j.Remove(own)
	if found, err := j.Adopt(); len(found) != 3 || err != nil {
		t.Errorf("after freeing space, Adopt returned %d writes and %v, want 3", len(found), err)
	}
}

func testFullIsNotCopied(t *testing.T) {
	dir, three := t.TempDir(), journalOf(t, 3)
	path := leave(t, dir, 0, three)
	j := opened(t, dir, len(three))
	before, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := write(j, 1); !errors.Is(err, journal.ErrFull) {
		t.Errorf("fourth write returned %v, want ErrFull", err)
	}
	if after, err := os.Stat(path); err != nil || !os.SameFile(before, after) {
		t.Errorf("the file was replaced (stat error: %v)", err)
	}
	j.Remove([]uint64{j.Take()[0].Number})
	keepPending(t, j, 1)
}

func testCompaction(t *testing.T) {
	dir := t.TempDir()
	j, err := journal.Open(dir, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	stay := keepPending(t, j, 5)
	for range 300 {
		j.Remove(keepPending(t, j, 10))
	}
	info, err := os.Stat(filepath.Join(dir, "settles-0.journal"))
	if err != nil || info.Size() > 1<<20 {
		t.Errorf("%d bytes", info.Size())
	}
	j.Remove(stay)
	if info, err = os.Stat(filepath.Join(dir, "settles-0.journal")); err != nil || info.Size() > 100 {
		t.Errorf("the empty journal has %d bytes, want at most 100", info.Size())
	}
}

func testConcurrentWrites(t *testing.T) {
	dir := t.TempDir()
	j, err := journal.Open(dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	errs := make(chan error)
	for range 50 {
		go func() {
			_, err := write(j, 2)
			errs <- err
		}()
	}
	for range 50 {
		if err := <-errs; err != nil {
			t.Error(err)
		}
	}
	if err := j.Close(); err != nil {
		t.Fatal(err)
	}
	if j, err = journal.Open(dir, 0); err != nil || j.Found.Pending != 100 {
		t.Fatalf("%v, found %+v", err, j.Found)
	}
	if err := j.Close(); err != nil {
		t.Fatal(err)
	}
}

func keepPending(t testing.TB, j *journal.Journal, n int) []uint64 {
	t.Helper()
	numbers, err := write(j, n)
	if err != nil {
		t.Fatal(err)
	}
	return numbers
}

// journalOf returns the bytes of a journal with n writes.
func journalOf(t testing.TB, n int) []byte {
	t.Helper()
	dir := t.TempDir()
	j, err := journal.Open(dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	keepPending(t, j, n)
	if err := j.Close(); err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(filepath.Join(dir, "settles-0.journal"))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// FuzzJournal checks that Open never panics, that reopening recovers the same writes, and
// that a Gate can flush them.
func FuzzJournal(f *testing.F) {
	whole := journalOf(f, 2)
	f.Add(whole)
	f.Add(whole[:len(whole)-3])
	f.Add([]byte("oncegate journal 1\n"))
	f.Add([]byte(nil))
	f.Fuzz(func(t *testing.T, data []byte) {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "settles-0.journal"), data, 0o600); err != nil {
			t.Fatal(err)
		}
		j, err := journal.Open(dir, 0)
		if err != nil {
			return
		}
		found := j.Found.Pending
		if err := j.Close(); err != nil {
			t.Fatal(err)
		}
		if j, err = journal.Open(dir, 0); err != nil {
			t.Fatalf("reopen: %v", err)
		}
		if j.Found.Pending != found {
			t.Fatalf("after reopening, Pending = %v, want %v", j.Found.Pending, found)
		}
		if j.Found.Torn != 0 {
			t.Fatalf("after reopening, Torn = %v, want 0", j.Found.Torn)
		}
		g := lock.NewGate(batcher.New(memstore.New(), 50*time.Millisecond), lock.Options{Journal: j, StoreTimeout: 50 * time.Millisecond})
		_ = g.Close(context.Background())
		if err := j.Close(); err != nil {
			t.Fatal(err)
		}
	})
}

func TestUnsavedCountsWritesOnceTheJournalIsClosed(t *testing.T) {
	dir := t.TempDir()
	j, err := journal.Open(dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	numbers, err := write(j, 3)
	if err != nil {
		t.Fatal(err)
	}
	j.Remove(numbers[:1])
	if _, err := journal.Unsaved(dir); !errors.Is(err, journal.ErrBusy) {
		t.Errorf("while the journal is open, got %v, want ErrBusy", err)
	}
	j.Close()
	if n, err := journal.Unsaved(dir); n != 2 || err != nil {
		t.Errorf("Unsaved = %d, %v; want 2", n, err)
	}
}
