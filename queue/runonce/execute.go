package runonce

import (
	"context"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"
	"time"
)

// pollInterval is how often execute looks for background tasks after the command has exited.
const pollInterval = 100 * time.Millisecond

// An exit describes how a command and its background tasks ended.
type exit struct {
	status int // as a shell would report it
	// interrupted reports that background tasks received a signal after the command had
	// exited. Their own exit statuses are not available, so status names that signal.
	interrupted bool
}

// execute runs cmd and, on Linux, waits for the rest of its process group. It forwards
// signals to the group, and kills it when ctx is done. An error means that the command could
// not be started.
func execute(ctx context.Context, cmd *exec.Cmd, out *output) (_ exit, err error) {
	// Linux sends the parent-death signal when the forking thread exits, so keep that thread
	// alive.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	signals := make(chan os.Signal, 4)
	for _, s := range []os.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT} {
		if !signal.Ignored(s) { // respect nohup
			signal.Notify(signals, s)
		}
	}
	defer signal.Stop(signals)

	for _, stream := range []*io.Writer{&cmd.Stdout, &cmd.Stderr} {
		var drain func()
		if *stream, drain, err = out.relay(*stream); err != nil {
			return exit{}, err
		}
		defer drain()
	}
	g, err := startGroup(cmd)
	if err != nil {
		return exit{}, err
	}
	interruption := supervise(ctx, g, signals)
	g.close()
	if interruption != 0 {
		return exit{status: 128 + int(interruption), interrupted: true}, nil
	}
	if wait := cmd.ProcessState.Sys().(syscall.WaitStatus); wait.Signaled() {
		return exit{status: 128 + int(wait.Signal())}, nil
	}
	return exit{status: cmd.ProcessState.ExitCode()}, nil
}

// supervise forwards signals until the group has finished or is killed. It returns the last
// signal that was sent while only background tasks were running, or 0.
func supervise(ctx context.Context, g *group, signals <-chan os.Signal) (interruption syscall.Signal) {
	send := func(s syscall.Signal) {
		if g.inBackground() {
			interruption = s
		}
		g.signal(s)
	}
	exited := make(chan struct{})
	go func() {
		g.wait()
		close(exited)
	}()
	defer func() { <-exited }()
	var poll <-chan time.Time
	for command := exited; ; {
		select {
		case s := <-signals:
			send(s.(syscall.Signal))
		case <-ctx.Done():
			send(syscall.SIGKILL)
			return interruption
		case <-command:
			command = nil
			poll = time.After(0)
		case <-poll:
			if !g.inBackground() {
				return interruption
			}
			poll = time.After(pollInterval)
		}
	}
}
