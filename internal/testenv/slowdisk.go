package testenv

import (
	"fmt"
	"os"
	"testing"
	"time"
)

// SlowDisk restarts the program and adds delay to every fsync and fdatasync, including those
// of its children. It uses strace, so it also works for statically linked programs.
func (p *Process) SlowDisk(t testing.TB, delay time.Duration) {
	t.Helper()
	strace, err := program("strace", "strace")
	if err != nil {
		t.Fatalf("testenv: %v", err)
	}
	p.Stop(t)
	p.mu.Lock()
	c := &p.command
	c.Path, c.Args = strace, append([]string{
		"--daemonize", // the program stays our child
		"--follow-forks", "--seccomp-bpf", "--output=" + os.DevNull, "--trace=fsync,fdatasync", "--signal=none",
		fmt.Sprint("--inject=fsync,fdatasync:delay_exit=", delay.Microseconds()), c.Path,
	}, c.Args...)
	p.mu.Unlock()
	p.Start(t)
}
