//go:build linux

package cli

import (
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"oncegate/internal/testenv"
)

func TestUnreadableConfigurationIsNotCalledInvalid(t *testing.T) {
	for _, c := range []struct{ command, file string }{
		{"status", "oncegate.yaml"},
		{"status", "env"},
		{"doctor", "env"},
		{"send", "secret"},
	} {
		t.Run(c.command+" without "+c.file, func(t *testing.T) {
			dir := testenv.CallersDir(t)
			writeFile(t, dir+"/oncegate.yaml", "upstream: http://127.0.0.1:1\nroutes: {a: {path: /a, provider: stripe, secrets: 'file:"+dir+"/secret'}}")
			writeFile(t, dir+"/env", "")
			writeFile(t, dir+"/secret", "whsec_of_these_tests_only")
			modes := map[string]os.FileMode{".": 0o755, "oncegate.yaml": 0o644, "env": 0o644, "secret": 0o644}
			modes[c.file] = 0
			for name, mode := range modes {
				if err := os.Chmod(dir+"/"+name, mode); err != nil {
					t.Fatal(err)
				}
			}
			var out strings.Builder
			p := &program{env: []string{"HOME=" + dir}, stdout: &out, stderr: &out, systemDir: dir}

			// Root can read any file, so this thread reads as nobody. Other users are not affected.
			runtime.LockOSThread()
			syscall.Setfsuid(65534)
			p.run(t.Context(), []string{c.command})
			syscall.Setfsuid(os.Geteuid())
			runtime.UnlockOSThread()

			if got := out.String(); !strings.Contains(got, "sudo") || strings.Contains(got, "invalid") {
				t.Errorf("want the advice to use sudo, and nothing called invalid; got:\n%s", got)
			}
		})
	}
}
