package vps

import (
	"os"
	"strings"
	"testing"
)

// The machine must run systemd and be isolated from the host.
func TestMachine(t *testing.T) {
	m := Boot(t)
	if got := strings.TrimSpace(m.Run(t, "cat /proc/1/comm; hostname; systemctl is-system-running --wait")); got != "systemd\nshop\nrunning" {
		t.Errorf("unexpected init process, host name or state: %q", got)
	}
	m.Run(t, "touch /etc/only-there && systemd-run --wait --pipe true")
	if _, err := os.Stat("/etc/only-there"); !os.IsNotExist(err) {
		t.Errorf("a file created on the machine is visible on the host: %v", err)
	}
	if out, err := m.Try(t, "echo before; false; echo after"); err == nil || out != "before\n" {
		t.Errorf("failing script returned %v and printed %q", err, out)
	}
}

func TestMachinesDoNotShareControlGroups(t *testing.T) {
	const group = "/sys/fs/cgroup/system.slice/sleeper.service"
	first, second := Boot(t), Boot(t)
	first.Run(t, "systemd-run --unit sleeper sleep infinity; test -d "+group)
	second.Run(t, "test ! -e "+group)
}

func TestWriteDoesNotFollowLinksToTheHost(t *testing.T) {
	m, dir := Boot(t), t.TempDir()
	m.Run(t, "mkdir -p "+dir+"; ln -s "+dir+"/target /etc/link")
	m.Write(t, "/etc/link", "text")
	if _, err := os.Stat(dir + "/target"); !os.IsNotExist(err) {
		t.Fatalf("Write created the link's target on the host: %v", err)
	}
	if got := m.Run(t, "cat "+dir+"/target"); got != "text" {
		t.Errorf("the link's target on the machine contains %q, want %q", got, "text")
	}
}
