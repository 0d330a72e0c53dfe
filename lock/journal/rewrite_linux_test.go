package journal_test

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
	"testing"

	"oncegate/lock/journal"
)

// toRewrite returns a journal with two pending writes, whose file is so full that the next
// write compacts it.
func toRewrite(t *testing.T, dir string) (j *journal.Journal, path string) {
	t.Helper()
	three := journalOf(t, 3)
	path = leave(t, dir, 0, three)
	j = opened(t, dir, len(three)*3/2)
	keepPending(t, j, 1)
	found := j.Take()
	j.Remove([]uint64{found[0].Number, found[1].Number})
	return j, path
}

func TestRewriteWhoseFolderIsNotSynced(t *testing.T) {
	dir := t.TempDir()
	j, _ := toRewrite(t, dir)
	// Allow one more file descriptor: enough for the new file, but not for also opening its
	// directory.
	free, err := syscall.Open(dir, syscall.O_RDONLY, 0)
	var limit syscall.Rlimit
	if err := errors.Join(err, syscall.Close(free), syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit)); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: uint64(free) + 1, Max: limit.Max}); err != nil {
		t.Fatal(err)
	}
	numbers, _ := write(j, 1) // it may fail
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	for n := range numbers[0] {
		j.Remove([]uint64{n + 1})
	}
	keepPending(t, j, 1)
	if err := j.Close(); err != nil {
		t.Fatal(err)
	}
	if found := opened(t, dir, 0).Found; found.Pending != 1 {
		t.Errorf("found %+v, want only the last write", found)
	}
}

func TestRewriteThatFailsClosesItsFile(t *testing.T) {
	j, path := toRewrite(t, t.TempDir())
	other, err := os.Create(path + ".new")
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	if err := syscall.Flock(int(other.Fd()), syscall.LOCK_EX); err != nil {
		t.Fatal(err)
	}
	if _, err := write(j, 1); !errors.Is(err, journal.ErrBusy) || errors.Is(err, fs.ErrInvalid) {
		t.Error(err)
	}
}
