package testenv

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

// nobody is the user and group ID for servers when the tests run as root.
const nobody = 65534

func unprivileged() *syscall.Credential {
	if os.Geteuid() != 0 {
		return nil
	}
	return &syscall.Credential{Uid: nobody, Gid: nobody}
}

// processAttributes selects a program's user and the signal that it receives if the test
// binary dies.
func processAttributes(asNobody bool, onDeath syscall.Signal) *syscall.SysProcAttr {
	a := new(syscall.SysProcAttr)
	setDeathSignal(a, onDeath)
	if asNobody {
		a.Credential = unprivileged()
	}
	return a
}

// UnprivilegedCommand returns a command that runs in dir as the same user as the servers.
func UnprivilegedCommand(dir, path string, args ...string) *exec.Cmd {
	cmd := exec.Command(path, args...)
	cmd.Dir = dir
	cmd.SysProcAttr = processAttributes(true, syscall.SIGKILL)
	return cmd
}

// Dir creates a directory that an unprivileged server can write to, and removes it when the
// test ends. Its path is shorter than t.TempDir's, because Unix socket paths are limited to
// 107 bytes on Linux and 103 on macOS.
func Dir(t testing.TB) string {
	t.Helper()
	return dirIn(t, "")
}

// CallersDir is like [Dir], but the directory belongs to the user who runs the test. oncegate
// refuses a configuration that it finds in another user's directory.
func CallersDir(t testing.TB) string {
	t.Helper()
	dir := Dir(t)
	if err := os.Chown(dir, os.Geteuid(), -1); err != nil {
		t.Fatalf("testenv: %v", err)
	}
	return dir
}

// DataDir is like [Dir], but creates the directory beside the servers' data, which may be in
// memory. Use it for SQLite files, whose commits take seconds on a busy disk. The file system
// may forbid running programs.
func DataDir(t testing.TB) string {
	t.Helper()
	return dirIn(t, serversParent())
}

// serversParent returns the parent of the servers' data directories, or "" for the default
// temporary directory. Setting TESTENV_DATA to a tmpfs makes tests faster. Benchmarks leave
// it unset.
func serversParent() string { return os.Getenv("TESTENV_DATA") }

func dirIn(t testing.TB, parent string) string {
	t.Helper()
	dir, err := makeDir(parent)
	if err != nil {
		t.Fatalf("testenv: %v", err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Errorf("testenv: %v", err)
		}
	})
	return dir
}

func makeDir(parent string) (string, error) {
	dir, err := os.MkdirTemp(parent, "once-")
	if err != nil {
		return "", err
	}
	return dir, Own(dir)
}

// Own makes the servers' user the owner of path.
func Own(path string) error {
	if c := unprivileged(); c != nil {
		return os.Chown(path, int(c.Uid), int(c.Gid))
	}
	return nil
}

// Port reserves a free loopback port. No other test gets the same port, even in another
// process, so a server can restart on it. The port is below the kernel's ephemeral range.
func Port(t testing.TB) int {
	t.Helper()
	port, err := freePort()
	if err != nil {
		t.Fatalf("testenv: %v", err)
	}
	return port
}

// The ports that tests reserve. The kernel's ephemeral range starts at 32768.
const lowPort, highPort = 12000, 32000

func freePort() (int, error) {
	for range 1000 {
		port := lowPort + rand.IntN(highPort-lowPort)
		err := reserve(port)
		if errors.Is(err, syscall.EADDRINUSE) {
			continue
		}
		if err != nil {
			return 0, fmt.Errorf("reserve port %d: %w", port, err)
		}
		err = probe(port)
		if errors.Is(err, syscall.EADDRINUSE) {
			continue
		}
		return port, err
	}
	return 0, errors.New("no free port on 127.0.0.1")
}

// reserve locks a port number by binding it for UDP until the process exits. It returns
// EADDRINUSE if the port is already reserved.
func reserve(port int) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	_, err := bind(syscall.SOCK_DGRAM, port)
	return err
}

// probe returns EADDRINUSE if the TCP port is in use. It prevents forks meanwhile, because a
// forked child briefly inherits every socket and could keep the port bound after we close it.
func probe(port int) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	fd, err := bind(syscall.SOCK_STREAM, port)
	if err != nil {
		return err
	}
	return syscall.Close(fd)
}

// bind returns a socket that is bound to port on 127.0.0.1. The caller must hold
// [syscall.ForkLock], because macOS cannot create a socket that is already closed on exec.
func bind(socketType, port int) (fd int, err error) {
	fd, err = syscall.Socket(syscall.AF_INET, socketType, 0)
	if err != nil {
		return 0, err
	}
	syscall.CloseOnExec(fd)
	if err := syscall.Bind(fd, &syscall.SockaddrInet4{Port: port, Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		return 0, errors.Join(err, syscall.Close(fd))
	}
	return fd, nil
}

// Listen listens on address, retrying while it is in use. A forked child may briefly keep an
// earlier listener on that address open. The listener refuses connections as soon as it is closed.
func Listen(t testing.TB, address string) net.Listener {
	t.Helper()
	for start := time.Now(); ; time.Sleep(5 * time.Millisecond) {
		l, err := net.Listen("tcp", address)
		if err == nil {
			return listener{l.(*net.TCPListener)}
		}
		if !errors.Is(err, syscall.EADDRINUSE) || time.Since(start) > 10*time.Second {
			t.Fatalf("testenv: %v", err)
		}
	}
}

type listener struct{ *net.TCPListener }

// Close shuts the socket down first. Otherwise, a forked child's copy of the socket would accept
// connections until the child starts its program.
func (l listener) Close() error {
	if socket, err := l.SyscallConn(); err == nil {
		// These calls fail only if the listener is already closed, which the next one reports.
		_ = socket.Control(func(fd uintptr) { _ = syscall.Shutdown(int(fd), syscall.SHUT_RDWR) })
	}
	return l.TCPListener.Close()
}

// program finds an installed program, also in folders that are not on every
// user's PATH.
func program(name, debianPackage string, more ...string) (string, error) {
	if path, err := exec.LookPath(name); err == nil {
		return path, nil
	}
	for _, path := range append(more, "/usr/sbin/"+name, "/usr/local/sbin/"+name) {
		if _, err := exec.LookPath(path); err == nil {
			return path, nil
		}
	}
	return "", fmt.Errorf("%s is not installed; run apt-get install %s, or run make test-servers as root", name, debianPackage)
}

// AcceptEphemeral returns the environment variables that let oncegate keep its SQLite file in a
// container or on a tmpfs without reporting a failure. It returns none if config, the text of
// oncegate's configuration, has its own list of accepted risks.
func AcceptEphemeral(config string) []string {
	if strings.Contains(config, "accept_risks") {
		return nil
	}
	return []string{"ONCEGATE_STORE_ACCEPT_RISKS=ephemeral,acknowledged"}
}
