//go:build !linux

package runonce

import (
	"os/exec"
	"syscall"
)

// A group is, here, the command alone, and outlives this process where that is killed.
type group struct{ cmd *exec.Cmd }

func startGroup(cmd *exec.Cmd) (*group, error) {
	return &group{cmd}, cmd.Start()
}

func (g *group) signal(s syscall.Signal) { _ = g.cmd.Process.Signal(s) } // it may have ended

func (g *group) wait() { _ = g.cmd.Wait() } // its state says how it ended

func (g *group) close() {}
