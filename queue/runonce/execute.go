package runonce

import (
	"context"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"
)

// execute runs cmd, forwards signals to it, and kills it when ctx is done. On Linux, its
// process group is killed when it exits. An error means that the command could not be
// started.
func execute(ctx context.Context, cmd *exec.Cmd, out *output) (status int, err error) {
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
			return 0, err
		}
		defer drain()
	}
	g, err := startGroup(cmd)
	if err != nil {
		return 0, err
	}
	exited := make(chan struct{})
	go func() {
		g.wait()
		close(exited)
	}()
	for over := ctx.Done(); ; {
		select {
		case s := <-signals:
			g.signal(s.(syscall.Signal))
		case <-over:
			g.signal(syscall.SIGKILL)
			over = nil
		case <-exited:
			g.close()
			if wait := cmd.ProcessState.Sys().(syscall.WaitStatus); wait.Signaled() {
				return 128 + int(wait.Signal()), nil
			}
			return cmd.ProcessState.ExitCode(), nil
		}
	}
}
