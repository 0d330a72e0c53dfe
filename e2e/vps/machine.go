// Package vps simulates a virtual private server for tests. It boots systemd in Linux
// namespaces, with the host's programs but its own network and processes.
//
//	m := vps.Boot(t)
//	m.Run(t, "dpkg -i ./oncegate_1.0.0_amd64.deb && systemctl start oncegate")
//	resp, err := m.Client().Get("http://127.0.0.1/")
//
// File changes go to an in-memory overlay and disappear when the test ends. The package
// requires root.
package vps

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	_ "embed"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"oncegate/internal/testenv"
)

//go:embed boot.sh
var bootScript []byte

// bootTime is the timeout for systemd's startup check, and runTime is the timeout for one
// script.
const (
	bootTime = 60 * time.Second
	runTime  = 3 * time.Minute
)

// A Machine is a running server.
type Machine struct {
	pid int // systemd's process ID on the host
}

// Boot starts a machine, waits for systemd, and stops the machine when the test ends.
func Boot(t testing.TB) *Machine {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Fatal("this test boots systemd in Linux namespaces; run it as root")
	}
	for _, program := range []string{"unshare", "nsenter", "ip", "/lib/systemd/systemd"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Fatalf("%v; run apt-get install systemd util-linux iproute2, or run make test-servers as root", err)
		}
	}
	dir := testenv.Dir(t)
	script := filepath.Join(testenv.Dir(t), "boot.sh")
	if err := os.WriteFile(script, bootScript, 0o700); err != nil {
		t.Fatal(err)
	}
	group := "oncegate-vps-" + rand.Text()
	t.Cleanup(func() { removeControlGroup(t, dir, group) })
	m := &Machine{}
	testenv.Run(t, testenv.Command{
		Name: "the server's systemd", Path: "unshare",
		Args:  []string{"--mount", "--pid", "--net", "--uts", "--ipc", "--cgroup", "--fork", "--kill-child=SIGKILL", "bash", script, dir, group},
		Ready: func() error { return m.booted(script) },
		// As PID 1, systemd re-executes itself on SIGTERM instead of exiting.
		StopSignal: syscall.SIGKILL,
	})
	t.Cleanup(func() { m.wantNoCrash(t) })
	return m
}

// wantNoCrash fails the test if oncegate has reported a panic in the machine's journal. systemd
// restarts the service, so the test may not notice otherwise.
func (m *Machine) wantNoCrash(t testing.TB) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), runTime)
	defer cancel()
	log, err := m.command(ctx, "journalctl --no-pager --output cat --identifier oncegate").CombinedOutput()
	if err != nil {
		t.Errorf("journalctl: %v\n%s", err, log)
	}
	testenv.WantNoCrash(t, log)
}

// removeControlGroup removes the control group that boot.sh created, once the machine's
// processes have exited. It uses the empty directory dir as a temporary mount point.
func removeControlGroup(t testing.TB, dir, group string) {
	const script = `mount -t cgroup2 cgroup2 "$0" && test -d "$0/$1" || exit 0
find "$0/$1" -depth -type d -delete`
	testenv.Eventually(t, "the machine's control group is removed", func() bool {
		return exec.Command("unshare", "--mount", "--cgroup", "sh", "-c", script, dir, group).Run() == nil
	})
}

// booted returns nil once systemd has reached server.target.
func (m *Machine) booted(script string) error {
	if m.pid == 0 {
		pid, err := firstProcess(script)
		if err != nil {
			return err
		}
		m.pid = pid
	}
	ctx, cancel := context.WithTimeout(context.Background(), bootTime)
	defer cancel()
	out, err := m.command(ctx, "systemctl is-active server.target").CombinedOutput()
	if err != nil {
		return fmt.Errorf("systemd is not up: %w: %s", err, out)
	}
	return nil
}

// firstProcess returns the ID of the process that ran script, once it has executed systemd.
func firstProcess(script string) (int, error) {
	lines, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		return 0, err
	}
	for _, line := range lines {
		text, err := os.ReadFile(line)
		if err != nil || !bytes.HasPrefix(text, []byte("unshare\x00")) || !bytes.Contains(text, []byte(script)) {
			continue
		}
		id := filepath.Base(filepath.Dir(line))
		children, err := os.ReadFile("/proc/" + id + "/task/" + id + "/children")
		if err != nil {
			return 0, err
		}
		child := strings.TrimSpace(string(children))
		name, err := os.ReadFile("/proc/" + child + "/comm")
		if err != nil || strings.TrimSpace(string(name)) != "systemd" {
			return 0, errors.New("the boot script has not finished")
		}
		return strconv.Atoi(child)
	}
	return 0, errors.New("unshare has not started")
}

// command prepares a script that bash runs on the machine, in /root as root.
func (m *Machine) command(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "nsenter", "--target", strconv.Itoa(m.pid), "--all", "--root",
		"env", "-i", "--chdir=/root", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "LANG=C.UTF-8", "DEBIAN_FRONTEND=noninteractive",
		"bash", "-euo", "pipefail", "-c", script)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	cmd.WaitDelay = time.Second
	return cmd
}

// Run runs a bash script as root on the machine and returns its output. It fails the test if
// any command fails.
func (m *Machine) Run(t testing.TB, script string) string {
	t.Helper()
	out, err := m.Try(t, script)
	if err != nil {
		log, _ := m.Try(t, "journalctl --no-pager -n 30 -o cat") // best effort
		t.Fatalf("on the server: %v\n%s\nprinted:\n%s\nits journal ends with:\n%s", err, script, out, log)
	}
	return out
}

// Try is like Run but returns an error instead of failing the test.
func (m *Machine) Try(t testing.TB, script string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), runTime)
	defer cancel()
	out, err := m.command(ctx, script).CombinedOutput()
	return string(out), err
}

// Path returns the host's path for a file on the machine. name must not lead through an
// absolute symbolic link, because the host would resolve that link to one of its own files.
func (m *Machine) Path(name string) string { return fmt.Sprintf("/proc/%d/root%s", m.pid, name) }

// Write writes a file on the machine.
func (m *Machine) Write(t testing.TB, name, text string) {
	t.Helper()
	cmd := m.command(t.Context(), `cat >"$0"`)
	cmd.Args = append(cmd.Args, name)
	cmd.Stdin = strings.NewReader(text)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("write %s on the server: %v: %s", name, err, out)
	}
}

// Link connects m to other with a virtual cable, and gives each end an IPv4 address. m may use the
// same address for several links. The cable exists only in the two machines' networks.
func (m *Machine) Link(t testing.TB, address string, other *Machine, otherAddress string) {
	t.Helper()
	name := "link" + strconv.Itoa(other.pid)
	cable := exec.Command("nsenter", "--target", strconv.Itoa(m.pid), "--net",
		"ip", "link", "add", "name", name, "type", "veth", "peer", "name", name, "netns", strconv.Itoa(other.pid))
	if out, err := cable.CombinedOutput(); err != nil {
		t.Fatalf("link two machines: %v: %s", err, out)
	}
	const configure = "ip address add %s peer %s dev %s; ip link set %[3]s up"
	m.Run(t, fmt.Sprintf(configure, address, otherAddress, name))
	other.Run(t, fmt.Sprintf(configure, otherAddress, address, name))
}

// Dial connects from within the machine, as one of its own processes would.
func (m *Machine) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	theirs, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", m.pid))
	if err != nil {
		return nil, err
	}
	defer theirs.Close()
	// A network namespace applies to one thread, so stay on this thread and restore its
	// namespace afterwards. We cannot let Go discard the thread instead, because Pdeathsig
	// would then kill any child processes that the thread started.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	ours, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return nil, err
	}
	defer ours.Close()
	if err := unix.Setns(int(theirs.Fd()), unix.CLONE_NEWNET); err != nil {
		return nil, fmt.Errorf("enter the server's network: %w", err)
	}
	// Dialing an IP address needs no DNS lookup, so the socket is created on this thread.
	conn, dialing := (&net.Dialer{}).DialContext(ctx, network, address)
	if err := unix.Setns(int(ours.Fd()), unix.CLONE_NEWNET); err != nil {
		panic("cannot restore the thread's network namespace: " + err.Error())
	}
	return conn, dialing
}

// Client returns an HTTP client that connects to the machine for every host name. It does
// not follow redirects or verify certificates.
func (m *Machine) Client() *http.Client {
	return &http.Client{
		Timeout:       time.Minute,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DisableKeepAlives: true,
			TLSClientConfig:   &tls.Config{InsecureSkipVerify: true},
			DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
				_, port, err := net.SplitHostPort(address)
				if err != nil {
					return nil, err
				}
				return m.Dial(ctx, network, net.JoinHostPort("127.0.0.1", port))
			},
		},
	}
}
