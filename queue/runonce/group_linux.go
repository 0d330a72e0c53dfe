package runonce

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// A group controls a command's process group. It also covers a new group that the command
// creates for itself, as timeout and setsid do.
type group struct {
	id int
	// cmd is reaped last, so that its PID cannot be reused while we still send signals to
	// it.
	cmd *exec.Cmd
	// watchdog is a shell that leads the process group, and kills the group if this process
	// dies. The parent-death signal alone would not reach the command's children. watchdog
	// is nil if /bin/sh is missing.
	watchdog *exec.Cmd
	stdin    io.Writer // the watchdog's input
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
		// If this process is killed before the write, the watchdog misses a group of the command's own.
		fmt.Fprintln(g.stdin, -cmd.Process.Pid)
	}
	return g, nil
}

// startWatchdog starts a shell that reads the command's group ID and then waits for EOF,
// which arrives when this process dies. It returns once the shell ignores termination
// signals.
func (g *group) startWatchdog() (err error) {
	sh := exec.Command("/bin/sh", "-c", `trap "" TERM INT HUP QUIT; echo; read own; read _; kill -KILL $own 0`)
	sh.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if g.stdin, err = sh.StdinPipe(); err != nil {
		return err
	}
	ready, err := sh.StdoutPipe()
	if err != nil {
		return err
	}
	if err := sh.Start(); err != nil {
		return err
	}
	g.id = sh.Process.Pid
	g.watchdog = sh
	if _, err = ready.Read(make([]byte, 1)); err != nil {
		g.close()
	}
	return err
}

// signal sends s once to each process. It ignores errors, because the processes may have
// exited.
func (g *group) signal(s syscall.Signal) {
	_ = syscall.Kill(-g.id, s)
	pid := g.cmd.Process.Pid
	if pid != g.id {
		_ = syscall.Kill(-pid, s)
	}
	if in, _ := syscall.Getpgid(pid); in != g.id && in != pid {
		_ = syscall.Kill(pid, s)
	}
}

// wait waits for the command to exit, without reaping it.
func (g *group) wait() {
	for errors.Is(unix.Waitid(unix.P_PID, g.cmd.Process.Pid, new(unix.Siginfo), unix.WEXITED|unix.WNOWAIT, nil), unix.EINTR) {
	}
}

// inBackground reports whether the command has exited while other processes of the group are
// still running. Signal 0 cannot tell, because it also reaches the watchdog and zombies.
func (g *group) inBackground() bool {
	own := g.cmd.Process.Pid
	if running(own) {
		return false
	}
	// A process can fork and exit during a scan, so scan until no new process appears.
	seen := map[int]bool{g.id: true}
	for known := 0; known < len(seen); {
		known = len(seen)
		entries, _ := os.ReadDir("/proc") // without /proc, background tasks continue unobserved
		for _, entry := range entries {
			pid, err := strconv.Atoi(entry.Name())
			if err != nil || seen[pid] {
				continue
			}
			seen[pid] = true
			in, _ := syscall.Getpgid(pid)
			ours := in == g.id || in == own
			if ours && running(pid) {
				return true
			}
		}
	}
	return false
}

// running reports whether a process exists and is not a zombie. See proc_pid_stat(5).
func running(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	afterName := stat[bytes.LastIndexByte(stat, ')')+1:]
	return err == nil && !bytes.HasPrefix(afterName, []byte(" Z"))
}

// close stops the watchdog and reaps the command, which sets its ProcessState.
func (g *group) close() {
	if g.watchdog != nil {
		_ = g.watchdog.Process.Kill()
		_ = g.watchdog.Wait()
	}
	if g.cmd != nil {
		_ = g.cmd.Wait()
	}
}
