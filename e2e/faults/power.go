package faults

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"oncegate/internal/testenv"
)

// A PowerDisk is an ext4 file system that can lose its power. It is an image file that is
// mounted in a private mount namespace. The image contains only what the kernel has sent to the
// device, so a copy of the mounted image lacks the data that nobody has synced.
type PowerDisk struct {
	// Dir is the mount point. It is empty for processes that do not use [PowerDisk.Wrapper].
	Dir string

	image  string
	holder *testenv.Process // keeps the namespace alive
}

// NewPowerDisk mounts an empty PowerDisk until the test ends. It needs root and loop devices.
func NewPowerDisk(t testing.TB) *PowerDisk {
	t.Helper()
	d := &PowerDisk{Dir: testenv.Dir(t), image: filepath.Join(testenv.DataDir(t), "ext4.img")}
	// Initialize everything now, so that the kernel does not write to the image in the background.
	mkfs := exec.Command("/usr/sbin/mkfs.ext4", "-q", "-b", "4096", "-E", "lazy_itable_init=0,lazy_journal_init=0", d.image, "64M")
	if out, err := mkfs.CombinedOutput(); err != nil {
		t.Fatalf("mkfs.ext4: %v: %s", err, out)
	}
	// A long commit interval keeps ext4 from hiding a missing sync.
	const script = `mount -o loop,commit=600 "$0" "$1" && exec sleep infinity`
	d.holder = testenv.NewProcess(testenv.Command{
		Name: "disk", Path: "unshare", Args: []string{"--mount", "sh", "-c", script, d.image, d.Dir},
		Ready: func() error {
			_, err := os.Stat(d.path("lost+found"))
			return err
		},
	})
	t.Cleanup(func() { d.holder.Kill(t) })
	d.holder.Start(t)
	return d
}

// Wrapper returns the prefix of a command that uses the disk. It is valid until the next Cut.
func (d *PowerDisk) Wrapper() []string {
	return []string{"nsenter", fmt.Sprintf("--mount=/proc/%d/ns/mnt", d.holder.Pid())}
}

// path returns the path at which the test can reach a file on the disk.
func (d *PowerDisk) path(name string) string {
	return fmt.Sprintf("/proc/%d/root%s/%s", d.holder.Pid(), d.Dir, name)
}

// Cut simulates a power failure, and mounts what is left. The caller must first kill the
// processes that use the disk.
//
// As a control, Cut writes a file without syncing it, and reports whether that file was lost. If
// it was not, something has flushed the disk, and the cut proves nothing.
func (d *PowerDisk) Cut(t testing.TB) (lostUnsynced bool) {
	t.Helper()
	const control = "unsynced"
	if err := os.WriteFile(d.path(control), []byte(control), 0o600); err != nil {
		t.Fatal(err)
	}
	snapshot, err := readStable(d.image)
	if err != nil {
		t.Fatal(err)
	}
	// Unmounting flushes the old image, so put the copy in a new file.
	d.holder.Kill(t)
	if err := errors.Join(os.Remove(d.image), os.WriteFile(d.image, snapshot, 0o600)); err != nil {
		t.Fatal(err)
	}
	d.holder.Start(t)

	left, err := os.ReadFile(d.path(control))
	if errors.Is(err, fs.ErrNotExist) {
		return true
	}
	if err := errors.Join(err, os.Remove(d.path(control))); err != nil {
		t.Fatal(err)
	}
	return string(left) != control
}

// readStable reads a file until two reads agree. A single read could mix blocks from before and
// after a write, which no power failure does.
func readStable(path string) ([]byte, error) {
	var previous []byte
	for {
		current, err := os.ReadFile(path)
		if err != nil || bytes.Equal(current, previous) {
			return current, err
		}
		previous = current
	}
}
