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
	"oncegate/lock/batcher"
	"oncegate/lock/journal"
	"oncegate/lock/memlock"
)

// write makes n pending writes as a Gate saves them, writes them, and returns their
// numbers.
func write(j *journal.Journal, n int) (numbers []uint64, err error) {
	writes := make([]lock.SavedWrite, n)
	for i := range writes {
		next := lock.Record{
			Key: lock.Key{Namespace: "shop", Scope: "stripe", Digest: lock.Digest{byte(i)}}, Text: "evt", State: lock.StateDone,
			Attempt: 1, Token: lock.NewToken(), Version: lock.NewVersion(), Retain: time.Hour,
		}
		answer := lock.Answer{Status: 200, Body: make([]byte, 300)}
		answer.Put(&next)
		text, err := json.Marshal(map[string]any{"Token": next.Token, "Change": map[string]any{"Expect": lock.NewVersion(), "Next": next.Encode(nil)}})
		if err != nil {
			return nil, err
		}
		writes[i] = lock.SavedWrite{Number: j.Number(), Text: text}
		numbers = append(numbers, writes[i].Number)
	}
	return numbers, j.Write(writes)
}

func TestFile(t *testing.T) {
	t.Run("nobody else reads it", testNobodyElseReadsIt)
	t.Run("every process has its own, and the next takes over what one left", testEveryProcessHasItsOwn)
	t.Run("a torn end is cut off, wherever it is", testTornEndIsCutOff)
	t.Run("a damaged record in the middle costs itself alone", testDamagedRecordInMiddleCostsItselfAlone)
	t.Run("a file of another kind is left alone", testFileOfAnotherKindIsLeftAlone)
	t.Run("one that can't be read keeps no other from being sent", testUnreadableBesideSound)
	t.Run("one that does not fit is taken over when it does", testAdoptedWhenItFits)
	t.Run("one that is full is not copied in vain", testFullIsNotCopied)
	t.Run("no folder", func(t *testing.T) {
		if _, err := journal.Open(filepath.Join(t.TempDir(), "none"), 0); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%v", err)
		}
	})

	t.Run("it does not grow by what is flushed", testItDoesNotGrowByWhatIsFlushed)
	t.Run("many at once share the disk's time, and none is lost", testManyAtOnceShareDisksTime)
}

func testNobodyElseReadsIt(t *testing.T) {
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
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v %v", info.Mode(), err)
	}
}

func testEveryProcessHasItsOwn(t *testing.T) {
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
	for range 2 { // it is in one file afterwards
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

func testTornEndIsCutOff(t *testing.T) {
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
		keepPending(t, j, 1) // it goes on behind what is sound
		pending := j.Found.Pending + 1
		if err := j.Close(); err != nil {
			t.Fatal(err)
		}
		if j, err = journal.Open(dir, 0); err != nil || j.Found.Pending != pending || j.Found.Torn != 0 {
			t.Fatalf("%d bytes, again: %v %+v", n, err, j.Found)
		}
		if err := j.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func testDamagedRecordInMiddleCostsItselfAlone(t *testing.T) {
	whole := journalOf(t, 3)
	first := bytes.IndexByte(whole, '\n') + 1
	second := first + 8 + int(binary.LittleEndian.Uint32(whole[first:]))
	third := second + 8 + int(binary.LittleEndian.Uint32(whole[second:]))
	for name, damage := range map[string]func(b []byte){
		// Inside a text, so that it is the checksum alone that knows.
		"an answer's body":     func(b []byte) { b[bytes.Index(b, []byte(`"Next":"`))+300] = 'z' },
		"a length, by little":  func(b []byte) { b[first] ^= 1 },
		"a length, by much":    func(b []byte) { b[second+3] ^= 0x40 },
		"a length, to another": func(b []byte) { binary.LittleEndian.PutUint32(b[first:], uint32(third-first-8)) },
		"a block of zeros":     func(b []byte) { clear(b[second:third]) },
		"the last, which is whole and of no use": func(b []byte) {
			b[third+bytes.Index(b[third:], []byte("Change"))] = 'X'
			binary.LittleEndian.PutUint32(b[third+4:], crc32.Checksum(b[third+8:], crc32.MakeTable(crc32.Castagnoli)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir, data := t.TempDir(), bytes.Clone(whole)
			damage(data)
			leave(t, dir, 0, data)
			j := opened(t, dir, 0)
			if j.Found.Pending != 2 || j.Found.Damaged != 1 || j.Found.Torn != 0 {
				t.Errorf("found %+v", j.Found)
			}
			j.Take()
			leave(t, dir, 1, data)
			if found, err := j.Adopt(); len(found) != 2 || err == nil {
				t.Errorf("adopted %d, %v", len(found), err)
			}
		})
	}
}

// leave puts a file in a folder as the journal of a process that has ended.
func leave(t *testing.T, dir string, n int, data []byte) (path string) {
	t.Helper()
	path = filepath.Join(dir, fmt.Sprintf("settles-%d.journal", n))
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func opened(t *testing.T, dir string, most int) *journal.Journal {
	t.Helper()
	j, err := journal.Open(dir, int64(most))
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
		t.Errorf("said: %v", err)
	}
	keepPending(t, j, 1)
	if got, err := os.ReadFile(path); err != nil || string(got) != text {
		t.Errorf("changed: %v", err)
	}
}

func testUnreadableBesideSound(t *testing.T) {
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
	j.Strike(own)
	if found, err := j.Adopt(); len(found) != 3 || err != nil {
		t.Errorf("with room, adopted %d, %v", len(found), err)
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
		t.Errorf("a fourth: %v", err)
	}
	if after, err := os.Stat(path); err != nil || !os.SameFile(before, after) {
		t.Errorf("it is another file: %v", err)
	}
	j.Strike([]uint64{j.Take()[0].Number})
	keepPending(t, j, 1)
}

func testItDoesNotGrowByWhatIsFlushed(t *testing.T) {
	dir := t.TempDir()
	j, err := journal.Open(dir, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	stay := keepPending(t, j, 5)
	for range 300 {
		j.Strike(keepPending(t, j, 10))
	}
	info, err := os.Stat(filepath.Join(dir, "settles-0.journal"))
	if err != nil || info.Size() > 1<<20 {
		t.Errorf("%d bytes", info.Size())
	}
	j.Strike(stay)
	if info, err = os.Stat(filepath.Join(dir, "settles-0.journal")); err != nil || info.Size() > 100 {
		t.Errorf("%d bytes when all is flushed", info.Size())
	}
}

func testManyAtOnceShareDisksTime(t *testing.T) {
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

// FuzzJournal opens any bytes as a journal: it never panics, what it found it
// finds again, and a Gate can flush it.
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
		if j, err = journal.Open(dir, 0); err != nil || j.Found.Pending != found || j.Found.Torn != 0 {
			t.Fatalf("%v: found %+v, before %d", err, j.Found, found)
		}
		g := lock.NewGate(batcher.New(memlock.New(), 50*time.Millisecond), lock.Options{Journal: j, StoreTimeout: 50 * time.Millisecond})
		_ = g.Close(context.Background())
		if err := j.Close(); err != nil {
			t.Fatal(err)
		}
	})
}
