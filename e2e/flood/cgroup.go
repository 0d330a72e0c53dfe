package flood

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// memory is the container's memory limit in deploy/k8s.
const memory = 256 << 20

// A cgroup enforces the container's memory limit. If it cannot be created, usually because
// the test is not root, memory is only measured.
type cgroup struct {
	dir string // empty if there is no control group
	oom string // file that counts out-of-memory kills
	// sock is the file that reports socket memory. Only cgroup v2 counts socket memory
	// toward the memory limit.
	sock string
}

// newCgroup creates a control group, trying cgroup v2 and then v1.
func newCgroup(t testing.TB) *cgroup {
	t.Helper()
	var errs []error
	for _, kind := range []struct {
		root, limit, oom, sock, swap string
		maximum                      int // swap limit; in v1 it includes memory
	}{
		{"/sys/fs/cgroup", "memory.max", "memory.events", "memory.stat", "memory.swap.max", 0},
		{"/sys/fs/cgroup/memory", "memory.limit_in_bytes", "memory.oom_control", "memory.kmem.tcp.usage_in_bytes", "memory.memsw.limit_in_bytes", memory},
	} {
		c := &cgroup{dir: filepath.Join(kind.root, fmt.Sprintf("oncegate-flood-%d", os.Getpid())), oom: kind.oom, sock: kind.sock}
		if err := c.make(kind.limit); err != nil {
			errs = append(errs, err)
			continue
		}
		t.Cleanup(func() { c.remove(t) })
		if kind.sock != "memory.stat" { // v1 accounts for sockets only if they have a limit
			if err := set(filepath.Join(c.dir, "memory.kmem.tcp.limit_in_bytes"), 1<<40); err != nil {
				t.Logf("sockets are not counted: %v", err)
			}
		}
		// Disable swap, which would hide excess memory use. Not all kernels support this.
		if err := set(filepath.Join(c.dir, kind.swap), kind.maximum); err != nil {
			t.Logf("swap is not bounded: %v", err)
		}
		return c
	}
	t.Logf("cannot create a control group, so memory is measured but not limited: %v", errors.Join(errs...))
	return &cgroup{}
}

func (c *cgroup) make(limit string) error {
	if err := os.Mkdir(c.dir, 0o755); err != nil {
		return err
	}
	if err := set(filepath.Join(c.dir, limit), memory); err != nil {
		return errors.Join(err, os.Remove(c.dir))
	}
	return nil
}

// set writes n to an existing cgroup file.
func set(file string, n int) (err error) {
	f, err := os.OpenFile(file, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	_, err = f.WriteString(strconv.Itoa(n))
	return err
}

// remove removes the group once its process has left it.
func (c *cgroup) remove(t testing.TB) {
	var err error
	for end := time.Now().Add(10 * time.Second); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		if err = os.Remove(c.dir); err == nil {
			return
		}
	}
	t.Error(err)
}

// command returns the command prefix and environment that run a program in the cgroup. The
// prefix also disables DNS, so that forged certificate URLs are not fetched from real
// servers. If there is no cgroup, command only sets GOMEMLIMIT.
func (c *cgroup) command(t testing.TB, dir string) (wrapper []string, env []string) {
	t.Helper()
	if c.dir == "" {
		return nil, []string{fmt.Sprintf("GOMEMLIMIT=%d", memory/3*2)}
	}
	resolv := filepath.Join(dir, "resolv.conf")
	if err := os.WriteFile(resolv, []byte("nameserver 127.0.0.1\noptions attempts:1 timeout:1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return []string{"sh", "-c", `echo $$ >"$0"/cgroup.procs && exec unshare --mount sh -c 'mount --bind "$0" /etc/resolv.conf && exec "$@"' "$@"`, c.dir, resolv}, nil
}

// killed returns the number of out-of-memory kills in the group.
func (c *cgroup) killed(t testing.TB) int {
	t.Helper()
	if c.dir == "" {
		return 0
	}
	text, err := os.ReadFile(filepath.Join(c.dir, c.oom))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, "oom_kill "); ok {
			n, err := strconv.Atoi(strings.TrimSpace(rest))
			if err != nil {
				t.Fatal(err)
			}
			return n
		}
	}
	t.Fatalf("%s does not count kills:\n%s", c.oom, text)
	return 0
}

// sockets returns how many bytes the kernel holds for the group's sockets.
func (c *cgroup) sockets(t testing.TB) (n int64) {
	if c.dir == "" {
		return 0
	}
	text, err := os.ReadFile(filepath.Join(c.dir, c.sock))
	if err != nil {
		t.Error(err)
		return 0
	}
	_, rest, found := strings.Cut("\n"+string(text), "\nsock ")
	if !found {
		rest = string(text)
	}
	if _, err := fmt.Sscan(rest, &n); err != nil {
		t.Errorf("%s: %v", c.sock, err)
	}
	return n
}

// highWater returns a process's peak resident memory in bytes, or 0 if it has exited. It
// excludes file-backed pages, which the kernel can reclaim.
func highWater(t testing.TB, pid int) int64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil || !strings.Contains(string(text), "\nVmHWM:") {
		return 0
	}
	kib := func(name string) (n int64) {
		_, rest, _ := strings.Cut(string(text), "\n"+name+":")
		if _, err := fmt.Sscan(rest, &n); err != nil {
			t.Errorf("no %s: %v", name, err)
		}
		return n
	}
	return (kib("VmHWM") - kib("RssFile")) << 10
}
