//go:build integration

package server

import (
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"syscall"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){"memorylimit": printMemoryLimit})
}

// Lines of /proc/self/mountinfo.
const (
	cgroupV2 = "30 22 0:27 / /sys/fs/cgroup rw,nosuid - cgroup2 cgroup2 rw\n"
	cgroupV1 = "34 30 0:31 / /sys/fs/cgroup/memory rw,nosuid - cgroup cgroup rw,memory\n"
)

// memoryLimits lists cgroup layouts and the memory limit that each one implies.
var memoryLimits = []struct {
	name, mounts, groups string
	files                map[string]string
	env                  string
	want                 int64 // 0 means no limit
}{
	{name: "none", want: 0},
	{
		name: "container", mounts: cgroupV2, groups: "0::/\n",
		files: map[string]string{"memory.max": "268435460\n"}, want: 268435460,
	},
	{
		name: "GOMEMLIMIT takes precedence", mounts: cgroupV2, groups: "0::/\n", env: "GOMEMLIMIT=500MiB",
		files: map[string]string{"memory.max": "268435460\n"}, want: 0,
	},
	{
		name: "systemd unit", mounts: cgroupV2, groups: "0::/system.slice/oncegate.service\n",
		files: map[string]string{"system.slice/oncegate.service/memory.max": "100\n"}, want: 100,
	},
	{
		name: "lowest ancestor limit", mounts: cgroupV2, groups: "0::/a/b\n",
		files: map[string]string{"a/b/memory.max": "max\n", "a/memory.max": "50\n", "memory.max": "70\n"}, want: 50,
	},
	{name: "no limit", mounts: cgroupV2, groups: "0::/\n", files: map[string]string{"memory.max": "max\n"}, want: 0},
	{
		name: "a part of the hierarchy is mounted", groups: "0::/kubepods/pod1/f00\n",
		mounts: "30 22 0:27 /kubepods/pod1/f00 /sys/fs/cgroup ro - cgroup2 cgroup2 rw\n",
		files:  map[string]string{"memory.max": "268435460\n"}, want: 268435460,
	},
	{
		name: "version 1", mounts: cgroupV1, groups: "12:cpu,cpuacct:/x\n4:memory:/docker/f00\n0::/\n",
		files: map[string]string{"memory/docker/f00/memory.limit_in_bytes": "268435460\n", "memory/memory.limit_in_bytes": "9223372036854771712\n"}, want: 268435460,
	},
	{
		name: "version 1, lowest ancestor limit", mounts: cgroupV1, groups: "4:memory:/a/b\n",
		files: map[string]string{
			"memory/a/b/memory.limit_in_bytes": "9223372036854771712\n",
			"memory/a/b/memory.stat":           "cache 0\nhierarchical_memory_limit 50\n",
			"memory/a/memory.limit_in_bytes":   "50\n",
		}, want: 50,
	},
	{
		name: "version 1, in a container", groups: "4:hugetlb,memory:/kubepods/pod1/f00\n",
		mounts: "34 30 0:31 /kubepods/pod1/f00 /sys/fs/cgroup/memory ro - cgroup cgroup rw,hugetlb,memory\n",
		files:  map[string]string{"memory/memory.limit_in_bytes": "268435460\n"}, want: 268435460,
	},
	{
		name: "version 1, no limit", mounts: cgroupV1, groups: "4:memory:/\n",
		files: map[string]string{"memory/memory.limit_in_bytes": "9223372036854771712\n"}, want: 0,
	},
	{name: "malformed files", mounts: cgroupV2, groups: "\n0\n::\n0::/\n", files: map[string]string{"memory.max": "-5\n"}, want: 0},
}

// Each case runs in a child process that is chrooted into a fake /proc and /sys. This
// requires root.
func TestLimitMemory(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range memoryLimits {
		t.Run(c.name, func(t *testing.T) {
			root := t.TempDir()
			writeUnder(t, root, "proc/self/mountinfo", c.mounts)
			writeUnder(t, root, "proc/self/cgroup", c.groups)
			for name, text := range c.files {
				writeUnder(t, root, filepath.Join("sys/fs/cgroup", name), text)
			}
			cmd := exec.CommandContext(t.Context(), self)
			cmd.Args = []string{"memorylimit", root}
			cmd.Env = []string{c.env, "GORACE=atexit_sleep_ms=0"}
			out, err := cmd.CombinedOutput()
			want := "none"
			if c.want > 0 {
				want = fmt.Sprint(c.want/3*2 + int64(len(ballast)))
			}
			if got := strings.TrimSpace(string(out)); err != nil || got != want {
				t.Errorf("limit = %s, want %s (error: %v)", got, want, err)
			}
		})
	}
}

func TestBallastTakesNoPartOfGOMEMLIMIT(t *testing.T) {
	defer func(kept []byte) { ballast = kept }(ballast)
	limitMemory([]string{"GOMEMLIMIT=24MiB"}, slog.New(slog.DiscardHandler))
	if len(ballast) > 0 {
		t.Errorf("ballast = %d bytes, want none", len(ballast))
	}
}

// printMemoryLimit is the child process of TestLimitMemory.
func printMemoryLimit() {
	if err := syscall.Chroot(os.Args[1]); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	before := debug.SetMemoryLimit(-1)
	limitMemory(os.Environ(), slog.New(slog.DiscardHandler))
	if debug.SetMemoryLimit(-1) == before {
		fmt.Println("none")
		return
	}
	fmt.Println(debug.SetMemoryLimit(-1))
}

func writeUnder(t *testing.T, root, name, text string) {
	t.Helper()
	file := filepath.Join(root, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	writeFile(t, file, text)
}
