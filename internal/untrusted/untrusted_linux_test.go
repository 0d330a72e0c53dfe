//go:build integration

package untrusted

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"

	"oncegate/internal/testenv"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func TestReadFile(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, syscall.Mkfifo("pipe", 0o600), os.Symlink("/dev/zero", "endless"), os.WriteFile("large", []byte("12345"), 0o600))
	for name, want := range map[string]string{"pipe": "not a regular file", "endless": "not a regular file", "large": "larger than 4"} {
		if _, err := ReadFile(name, 4); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", name, err, want)
		}
	}
	if text, err := ReadFile("large", 5); string(text) != "12345" || err != nil {
		t.Errorf("ReadFile at the limit = %q, %v; want the whole file", text, err)
	}
}

func TestCommandGetsOnlyTheRightsOfItsUser(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can become another user")
	}
	inherited, err := syscall.Open("/etc/shadow", syscall.O_RDONLY, 0) // without O_CLOEXEC, as from a shell
	must(t, err)
	defer syscall.Close(inherited)

	t.Setenv("SECRET", "root's")

	const who = `echo $(id -un) $(id -Gn)`
	for name, c := range map[string]struct{ user, group, script, want string }{
		"the user's group":     {"daemon", "", who, "daemon daemon"},
		"another group":        {"daemon", "bin", who, "daemon bin"},
		"IDs":                  {"1", "2", who, "daemon bin"},
		"a session of its own": {"daemon", "", `echo $(($(cut -d' ' -f6 /proc/$$/stat) == $$))`, "1"},
		"no variables":         {"daemon", "", "echo ${SECRET-unset}", "unset"},
		"no working directory": {"daemon", "", "readlink /proc/$$/cwd", "/"},
		"no open files":        {"daemon", "", fmt.Sprintf("test -L /proc/$$/fd/%d || echo closed", inherited), "closed"},
	} {
		u, err := LookupUser(c.user, c.group)
		must(t, err)
		out, _, err := Output(exec.Command("sh", "-c", c.script), u)
		if got := strings.TrimSpace(string(out)); got != c.want {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, c.want)
		}
	}
	if _, _, err := Output(exec.Command("true"), nil); !errors.Is(err, ErrNoUser) {
		t.Errorf("without a user: got %v, want ErrNoUser", err)
	}
}

func TestUserCannotReadThroughRootsWorkingDirectory(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can become another user")
	}
	// Only the mode of home protects the file.
	home := t.TempDir()
	must(t, os.Chmod(home, 0o700), os.Mkdir(home+"/shop", 0o755))
	t.Chdir(home + "/shop")
	must(t, os.WriteFile(".env", []byte("secret"), 0o644), os.Chmod(".env", 0o644), os.Chmod(".", 0o755))
	u, err := LookupUser("daemon", "")
	must(t, err)

	for _, name := range []string{"/proc/self/cwd/.env", ".env"} {
		if text, err := ReadFileAs(t.Context(), name, u); !errors.Is(err, os.ErrPermission) {
			t.Errorf("ReadFileAs(%q) = %q, %v; want ErrPermission", name, text, err)
		}
	}
	for _, dir := range []string{"", "."} {
		cmd := exec.Command("cat", ".env")
		cmd.Dir = dir
		if text, _, err := Output(cmd, u); err == nil {
			t.Errorf("with the folder %q, the command read %q; want an error", dir, text)
		}
	}
}

func TestRelativeNamesStartAtTheCallersWorkingDirectory(t *testing.T) {
	t.Chdir("/etc")
	u, _ := LookupUser("nobody", "") // only root needs a user
	_, err := ReadFileAs(t.Context(), "passwd", u)
	must(t, err)

	cmd := exec.Command("cat", "passwd")
	cmd.Dir = "."
	_, _, err = Output(cmd, u)
	must(t, err)
}

func TestParentOfALinkIsTheParentOfItsTarget(t *testing.T) {
	dir := testenv.Dir(t)
	must(t, os.Symlink("/etc/default", dir+"/link"), os.Chmod(dir, 0o755))
	t.Chdir(dir)
	u, _ := LookupUser("nobody", "") // only root needs a user
	for _, parent := range []string{"link/..", dir + "/link/.."} {
		if _, err := ReadFileAs(t.Context(), parent+"/passwd", u); err != nil {
			t.Errorf("reading a file in %s: %v", parent, err)
		}
		cmd := exec.Command("cat", "passwd")
		cmd.Dir = parent
		if _, _, err := Output(cmd, u); err != nil {
			t.Errorf("running a command in %s: %v", parent, err)
		}
	}
}

func TestRootAndStrangersAreNotUsers(t *testing.T) {
	for _, name := range []string{"root", "0", "00", "", "no-such-user"} {
		if u, err := LookupUser(name, ""); err == nil {
			t.Errorf("LookupUser(%q) = %v, want an error", name, u)
		}
	}
}

func TestOutputIsBounded(t *testing.T) {
	u, _ := LookupUser("nobody", "") // only root needs a user
	out, _, err := Output(exec.Command("head", "/dev/zero", "-c", fmt.Sprint(maxOutput+1)), u)
	if err == nil || len(out) == 0 || len(out) > maxOutput {
		t.Errorf("%d bytes were kept: %v", len(out), err)
	}
}

func TestResolveFollowsOnlyLinksThatStayInTheirFolder(t *testing.T) {
	dir := t.TempDir()
	must(t, os.Chmod(dir, 0o777), os.MkdirAll(dir+"/shop/releases/1", 0o755), os.Mkdir(dir+"/shop2", 0o755))
	for link, c := range map[string]struct{ target, want string }{
		"relative": {"releases/1", dir + "/shop/releases/1"},
		"absolute": {dir + "/shop/releases/1", dir + "/shop/releases/1"},
		"outside":  {"../shop2", ""},
		"parent":   {"..", ""},
		"loop":     {"loop", ""},
	} {
		must(t, os.Symlink(c.target, dir+"/shop/"+link))
		if got, err := Resolve(dir + "/shop/" + link); got != c.want {
			t.Errorf("%s: got %q, %v; want %q", link, got, err, c.want)
		}
	}
	if got, err := Resolve("/var/run"); got != "/run" {
		t.Errorf("a link that only root can change: got %q, %v; want /run", got, err)
	}
}

func TestOwnFileCannotBeSwappedAfterItsCheck(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a file to another user")
	}
	t.Chdir(t.TempDir())
	must(t, os.WriteFile("a", []byte("ours"), 0o600), os.WriteFile("b", []byte("theirs"), 0o600), os.Chown("b", 65534, 65534))
	var swapper sync.WaitGroup
	t.Cleanup(swapper.Wait)
	swapper.Go(func() {
		for t.Context().Err() == nil {
			if err := errors.Join(os.Rename("a", "c"), os.Rename("b", "a"), os.Rename("c", "b")); err != nil {
				t.Error(err)
				return
			}
		}
	})
	for range 20_000 {
		if text, _ := ReadOwnFile("a", 10); string(text) == "theirs" {
			t.Fatal("read another user's file")
		}
	}
}
