package testenv

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"
)

// These timeouts are generous so that tests pass on a busy machine. statementTimeout allows
// for disk-bound statements such as DROP DATABASE.
const (
	startTimeout     = 60 * time.Second
	stopTimeout      = 60 * time.Second
	statementTimeout = 2 * time.Minute
)

// A Command describes how to start and stop a program.
type Command struct {
	// Name identifies the program in failure messages.
	Name string
	// Path is the program to run. Args does not include the program name.
	Path string
	Args []string
	// Dir is the working directory. Env is the complete environment; nil inherits the
	// test's.
	Dir string
	Env []string
	// Unprivileged runs the program as an ordinary user if the tests run as root.
	Unprivileged bool
	// OwnSession starts the program in a new session. Linux usually divides the processors among
	// sessions first, so the tests' many other processes then cannot starve the program.
	OwnSession bool
	// Ready is an optional readiness check. Start polls it until it returns nil.
	Ready func() error
	// StartTimeout is for a program that may need more than a minute to be ready.
	StartTimeout time.Duration
	// StopSignal requests a graceful shutdown. Zero means SIGTERM.
	StopSignal syscall.Signal
	// DeathSignal is sent on Linux if the test binary dies. Zero means SIGKILL. Choose
	// another signal if the program must stop its children.
	DeathSignal syscall.Signal
	// FailOnCrash makes [Run] fail the test if the program, which is written in Go, reports a
	// data race or a panic. Set it for oncegate.
	FailOnCrash bool
}

// A Process is a program under a test's control. Its methods may be called
// from several goroutines.
type Process struct {
	command Command
	output  *Output

	mu     sync.Mutex // guards cmd and exited
	cmd    *exec.Cmd
	exited chan struct{} // closed when cmd has been waited for
}

// Run starts a program, waits until it is ready, and stops it when the test
// ends. When the test has failed by then, the end of its output is logged.
func Run(t testing.TB, c Command) *Process {
	t.Helper()
	p := NewProcess(c)
	t.Cleanup(func() {
		if err := p.stop(); err != nil {
			t.Errorf("testenv: %v", err)
		}
		if c.FailOnCrash {
			p.output.wantNoCrash(t)
		}
		p.report(t)
	})
	p.Start(t)
	return p
}

// report logs the end of the program's output if the test has failed.
func (p *Process) report(t testing.TB) {
	if tail := p.output.Tail(8 << 10); t.Failed() && len(tail) > 0 {
		t.Logf("output of %s:\n%s", p.command.Name, tail)
	}
}

// NewProcess returns a process that has not been started. The caller must start and stop it.
func NewProcess(c Command) *Process {
	if c.StopSignal == 0 {
		c.StopSignal = syscall.SIGTERM
	}
	if c.DeathSignal == 0 {
		c.DeathSignal = syscall.SIGKILL
	}
	return &Process{command: c, output: new(Output)}
}

// Output returns the program's combined standard output and error, across restarts.
func (p *Process) Output() *Output { return p.output }

// Pid returns the process ID, or 0 if the program is not running.
func (p *Process) Pid() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cmd == nil {
		return 0
	}
	select {
	case <-p.exited:
		return 0 // the kernel may have reused the ID
	default:
		return p.cmd.Process.Pid
	}
}

// Start runs the program and waits until it is ready. After Stop or Kill, it restarts the
// program with the same arguments.
func (p *Process) Start(t testing.TB) {
	t.Helper()
	if err := p.start(); err != nil {
		t.Fatalf("testenv: %v", err)
	}
}

func (p *Process) start() error {
	if err := p.spawn(); err != nil {
		return err
	}
	if p.command.Ready == nil {
		return nil
	}
	if err := p.awaitReady(); err != nil {
		return errors.Join(fmt.Errorf("%s: %w\n%s", p.command.Name, err, p.output.Tail(4<<10)), p.kill())
	}
	return nil
}

// Spawn runs the program without waiting until it is ready.
func (p *Process) Spawn(t testing.TB) {
	t.Helper()
	if err := p.spawn(); err != nil {
		t.Fatalf("testenv: %v", err)
	}
}

func (p *Process) spawn() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cmd != nil {
		return fmt.Errorf("%s is already running", p.command.Name)
	}
	cmd := exec.Command(p.command.Path, p.command.Args...)
	cmd.Dir = p.command.Dir
	cmd.Env = p.command.Env
	cmd.Stdout = p.output
	cmd.Stderr = p.output
	// A program whose children keep its output open must not hold up Wait.
	cmd.WaitDelay = time.Second
	cmd.SysProcAttr = processAttributes(p.command.Unprivileged, p.command.DeathSignal)
	cmd.SysProcAttr.Setsid = p.command.OwnSession
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start %s: %w", p.command.Name, err)
	}
	exited := make(chan struct{})
	go func() {
		defer close(exited)
		_ = cmd.Wait() // callers read cmd.ProcessState
	}()
	p.cmd = cmd
	p.exited = exited
	return nil
}

func (p *Process) awaitReady() error {
	p.mu.Lock()
	exited := p.exited
	p.mu.Unlock()
	timeout := max(startTimeout, p.command.StartTimeout)
	deadline := time.Now().Add(timeout)
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		err := p.command.Ready()
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("not ready after %v: %w", timeout, err)
		}
		select {
		case <-exited:
			return fmt.Errorf("exited before it was ready: %w", err)
		case <-tick.C:
		}
	}
}

// Stop shuts the program down gracefully and waits for it to exit. It resumes a paused
// program first, and does nothing if the program is not running.
func (p *Process) Stop(t testing.TB) {
	t.Helper()
	if err := p.stop(); err != nil {
		t.Fatalf("testenv: %v", err)
	}
}

func (p *Process) stop() error {
	p.mu.Lock()
	cmd, exited := p.cmd, p.exited
	p.mu.Unlock()
	if cmd == nil {
		return nil
	}
	if pid := p.Pid(); pid != 0 {
		signalTree(pid, syscall.SIGCONT)
	}
	if err := cmd.Process.Signal(p.command.StopSignal); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("stop %s: %w", p.command.Name, err)
	}
	select {
	case <-exited:
		p.forget(cmd)
		return nil
	case <-time.After(stopTimeout):
		return errors.Join(fmt.Errorf("%s is still running %v after signal %v", p.command.Name, stopTimeout, p.command.StopSignal), p.kill())
	}
}

// Signal sends a signal to the program's main process.
func (p *Process) Signal(t testing.TB, s syscall.Signal) {
	t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cmd == nil {
		t.Fatalf("testenv: %s is not running", p.command.Name)
	}
	if err := p.cmd.Process.Signal(s); err != nil {
		t.Fatalf("testenv: %v to %s: %v", s, p.command.Name, err)
	}
}

// Wait waits for the program to exit and returns its exit status, or -1 if a signal killed
// it. It fails the test after d.
func (p *Process) Wait(t testing.TB, d time.Duration) int {
	t.Helper()
	p.mu.Lock()
	cmd, exited := p.cmd, p.exited
	p.mu.Unlock()
	if cmd == nil {
		t.Fatalf("testenv: %s is not running", p.command.Name)
	}
	select {
	case <-exited:
		p.forget(cmd)
		return cmd.ProcessState.ExitCode()
	case <-time.After(d):
		t.Fatalf("testenv: %s is still running after %v", p.command.Name, d)
		return 0
	}
}

// Kill sends SIGKILL to the program and all its descendants.
func (p *Process) Kill(t testing.TB) {
	t.Helper()
	if err := p.kill(); err != nil {
		t.Fatalf("testenv: %v", err)
	}
}

func (p *Process) kill() error {
	p.mu.Lock()
	cmd, exited := p.cmd, p.exited
	p.mu.Unlock()
	if cmd == nil {
		return nil
	}
	if pid := p.Pid(); pid != 0 {
		// Pause all processes first, so that none can fork while we kill the others.
		for _, pid := range signalTree(pid, syscall.SIGSTOP) {
			_ = syscall.Kill(pid, syscall.SIGKILL) // the process may already have exited
		}
	}
	select {
	case <-exited:
		p.forget(cmd)
		return nil
	case <-time.After(stopTimeout):
		return fmt.Errorf("%s is still running after SIGKILL", p.command.Name)
	}
}

// Pause freezes the program and its descendants with SIGSTOP. Connections stay open and the
// kernel accepts new ones, but they get no replies.
func (p *Process) Pause(t testing.TB) {
	t.Helper()
	if pid := p.Pid(); pid == 0 || len(signalTree(pid, syscall.SIGSTOP)) == 0 {
		t.Fatalf("testenv: %s is not running", p.command.Name)
	}
	// SIGSTOP is asynchronous, so wait until every thread has stopped.
	for start := time.Now(); slices.ContainsFunc(descendants(p.Pid()), hasActiveThread); time.Sleep(time.Millisecond) {
		if time.Since(start) > stopTimeout {
			t.Fatalf("testenv: %s did not pause", p.command.Name)
		}
		for _, pid := range descendants(p.Pid())[1:] {
			_ = syscall.Kill(pid, syscall.SIGSTOP) // catch children that were forked in the meantime
		}
	}
}

// Resume continues a paused program.
func (p *Process) Resume(t testing.TB) {
	t.Helper()
	if pid := p.Pid(); pid == 0 || len(signalTree(pid, syscall.SIGCONT)) == 0 {
		t.Fatalf("testenv: %s is not running", p.command.Name)
	}
}

func (p *Process) forget(cmd *exec.Cmd) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cmd == cmd {
		p.cmd = nil
		p.exited = nil
	}
}

// Output keeps the last 4 MiB of a program's output. It is safe for concurrent use.
type Output struct {
	mu    sync.Mutex // guards the fields below
	buf   []byte
	crash []byte // a crash report that buf no longer has room for
}

const outputLimit = 4 << 20

// Write implements io.Writer.
func (o *Output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.buf = append(o.buf, b...)
	if over := len(o.buf) - outputLimit; over > 0 {
		if o.crash == nil && findCrash(o.buf[:over+markerLimit]) != nil {
			o.crash = bytes.Clone(findCrash(o.buf))
		}
		o.buf = append(o.buf[:0], o.buf[over:]...)
	}
	return len(b), nil
}

func (o *Output) wantNoCrash(t testing.TB) {
	o.mu.Lock()
	defer o.mu.Unlock()
	WantNoCrash(t, slices.Concat(o.crash, o.buf))
}

// Bytes returns a copy of the output.
func (o *Output) Bytes() []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	return bytes.Clone(o.buf)
}

// Tail returns the last n bytes of the output.
func (o *Output) Tail(n int) []byte {
	b := o.Bytes()
	return b[max(0, len(b)-n):]
}
