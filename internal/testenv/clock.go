package testenv

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// A Clock is a wall clock that a test can move forward or back for a server process. It uses
// libfaketime, so it affects dynamically linked programs such as database servers, but not
// Go programs. Monotonic clocks are unaffected.
type Clock struct {
	file    string
	library string
}

// NewClock returns a clock that initially matches the host's. It is removed when the test
// ends.
func NewClock(t testing.TB) *Clock {
	t.Helper()
	found, err := filepath.Glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
	if err != nil || len(found) == 0 {
		t.Fatal("testenv: libfaketime is not installed; run apt-get install libfaketime, or run make test-servers as root")
	}
	c := &Clock{file: filepath.Join(Dir(t), "clock"), library: found[0]}
	if err := c.Set(0); err != nil {
		t.Fatalf("testenv: %v", err)
	}
	t.Cleanup(func() {
		if err := removeShared(); err != nil {
			t.Errorf("testenv: %v", err)
		}
	})
	return c
}

// Set sets the clock's offset from the host's clock. A negative offset puts it behind.
func (c *Clock) Set(ahead time.Duration) error {
	text := fmt.Sprintf("%+.6f\n", ahead.Seconds())
	// Write and rename, so that the server never reads a partial file.
	next := c.file + ".next"
	if err := os.WriteFile(next, []byte(text), 0o644); err != nil {
		return err
	}
	return os.Rename(next, c.file)
}

// UseClock makes the program use c, beginning with its next start.
func (p *Process) UseClock(c *Clock) {
	env := p.command.Env
	if env == nil {
		env = os.Environ()
	}
	p.command.Env = append(env[:len(env):len(env)],
		// Preload libc so that its malloc replaces jemalloc's, which reads the time before
		// libfaketime is initialized.
		"LD_PRELOAD="+c.library+" libc.so.6",
		"FAKETIME_TIMESTAMP_FILE="+c.file, "FAKETIME_NO_CACHE=1", "FAKETIME_DONT_FAKE_MONOTONIC=1", "NO_FAKE_STAT=1",
	)
}

// removeShared removes the shared memory files that libfaketime leaves behind when a server
// is killed.
func removeShared() error {
	for _, pattern := range []string{"/dev/shm/faketime_shm_*", "/dev/shm/sem.faketime_sem_*"} {
		found, err := filepath.Glob(pattern)
		if err != nil {
			return err
		}
		for _, path := range found {
			pid, err := strconv.Atoi(path[strings.LastIndex(path, "_")+1:])
			if err != nil || syscall.Kill(pid, 0) != syscall.ESRCH {
				continue
			}
			if err := os.Remove(path); err != nil && !os.IsNotExist(err) {
				return err
			}
		}
	}
	return nil
}
