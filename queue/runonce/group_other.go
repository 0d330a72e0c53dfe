//go:build !linux

package runonce

import (
	"os/exec"
	"syscall"
)

// A group controls only the command itself on this system. The command survives if this
// process is killed.
type group struct{ cmd *exec.Cmd }

func startGroup(cmd *exec.Cmd) (*group, error) {
	return &group{cmd}, cmd.Start()
}

func (g *group) signal(s syscall.Signal) { _ = g.cmd.Process.Signal(s) } // the process may have exited

func (g *group) wait() { _ = g.cmd.Wait() } // the caller reads ProcessState

func (g *group) inBackground() bool { return false }

func (g *group) close() {}
