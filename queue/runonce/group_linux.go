package runonce

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"
)

// A group is the process group that a command begins in, and the one that it may make
// for itself, as timeout and setsid do.
type group struct {
	id int
	// cmd is reaped last of all: until then no other process or group gets its ID.
	cmd *exec.Cmd
	// watchdog leads it, and kills it when this process dies: the parent-death signal
	// reaches a script, and not what the script has started. Nil where there is no shell.
	watchdog *exec.Cmd
	tell     io.Writer // the watchdog's input
}

func startGroup(cmd *exec.Cmd) (*group, error) {
	g := new(group)
	if err := g.startWatchdog(); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: g.id, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		g.close()
		return nil, err
	}
	g.cmd = cmd
	if g.watchdog == nil {
		g.id = cmd.Process.Pid
	} else {
		fmt.Fprintln(g.tell, -cmd.Process.Pid)
	}
	return g, nil
}

// startWatchdog starts a shell that reads the command's own group, and waits for the end of
// its input, which this process keeps open. It returns when signals can't end the shell.
func (g *group) startWatchdog() (err error) {
	sh := exec.Command("/bin/sh", "-c", `trap "" TERM INT HUP QUIT; echo; read own; read _; kill -KILL $own 0`)
	sh.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if g.tell, err = sh.StdinPipe(); err != nil {
		return err
	}
	ready, err := sh.StdoutPipe()
	if err != nil {
		return err
	}
	if err := sh.Start(); err != nil {
		return err
	}
	g.id, g.watchdog = sh.Process.Pid, sh
	if _, err = ready.Read(make([]byte, 1)); err != nil {
		g.close()
	}
	return err
}

// signal reaches each process once. An error would say that there is none.
func (g *group) signal(s syscall.Signal) {
	if g.id != 0 {
		_ = syscall.Kill(-g.id, s)
	}
	if g.cmd == nil {
		return
	}
	pid := g.cmd.Process.Pid
	if pid != g.id {
		_ = syscall.Kill(-pid, s)
	}
	if in, _ := syscall.Getpgid(pid); in != g.id && in != pid {
		_ = syscall.Kill(pid, s)
	}
}

// wait returns when the command has ended.
func (g *group) wait() {
	for errors.Is(unix.Waitid(unix.P_PID, g.cmd.Process.Pid, new(unix.Siginfo), unix.WEXITED|unix.WNOWAIT, nil), unix.EINTR) {
	}
}

// close kills what is left. Then the command's state says how it ended.
func (g *group) close() {
	g.signal(syscall.SIGKILL)
	for _, cmd := range []*exec.Cmd{g.watchdog, g.cmd} {
		if cmd != nil {
			_ = cmd.Wait()
		}
	}
}
