package cli

import (
	"io"
	"path/filepath"
	"strings"
	"testing"
)

// checkInstalled runs `oncegate check` with a folder in place of /etc/oncegate, and wants an exit code.
func checkInstalled(t *testing.T, system string, want int, env []string, args ...string) (stdout, stderr string) {
	t.Helper()
	var out, errOut strings.Builder
	p := &program{env: env, stdin: strings.NewReader(""), stdout: io.Writer(&out), stderr: &errOut, systemDir: system}
	if code := p.run(t.Context(), append([]string{"check"}, args...)); code != want {
		t.Fatalf("exit code %d, want %d:\n%s%s", code, want, out.String(), errOut.String())
	}
	return out.String(), errOut.String()
}

// TestFind shows where commands look for the configuration, in which order, and
// that they say which one they took.
func TestFind(t *testing.T) {
	system, here, named := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "named.yaml")
	t.Chdir(here)
	const text = "upstream: http://127.0.0.1:%\nstate_dir: state\nroutes:\n  stripe: {path: /stripe/webhook, provider: stripe, secrets: \"${SECRET}\"}\n"
	place := func(name, port string) {
		t.Helper()
		writeFile(t, name, strings.ReplaceAll(text, "%", port))
	}
	const secret = "SECRET=whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"
	took := func(port, reported string, env []string, args ...string) {
		t.Helper()
		out, errOut := checkInstalled(t, system, 0, env, args...)
		if !strings.Contains(out, "127.0.0.1:"+port) {
			t.Errorf("took another file than that of port %s:\n%s", port, out)
		}
		if stated := strings.Contains(errOut, "oncegate: reading "); stated != (reported != "") || !strings.Contains(errOut, reported) {
			t.Errorf("said %q, want %q", errOut, reported)
		}
	}

	t.Run("U12 nowhere: the fault names where it was looked for", func(t *testing.T) {
		_, errOut := checkInstalled(t, system, 3, nil)
		for _, want := range []string{"oncegate.yaml: can't be read", "/etc/oncegate/oncegate.yaml", "--config", "ONCEGATE_CONFIG"} {
			if !strings.Contains(errOut, want) {
				t.Errorf("%q is not in %q", want, errOut)
			}
		}
	})
	installed, variables := filepath.Join(system, "oncegate.yaml"), filepath.Join(system, "env")
	place(installed, "4")
	writeFile(t, variables, secret+"\n")
	t.Run("U12 installed, with the variables beside it", func(t *testing.T) {
		took("4", "reading "+installed+", "+variables+"\n", nil)
		took("4", "", nil, "--config", installed) // as named, and the same variables
	})
	place("oncegate.yaml", "3")
	t.Run("U12 the working folder's, without the installed one's variables", func(t *testing.T) {
		took("3", "", []string{secret})
		if _, errOut := checkInstalled(t, system, 3, nil); !strings.Contains(errOut, "SECRET is not set") {
			t.Errorf("said %q", errOut)
		}
	})
	place(named, "2")
	t.Run("U12 the environment's before the working folder's", func(t *testing.T) {
		env := []string{secret, "ONCEGATE_CONFIG=" + named}
		took("2", "reading "+named+"\n", env)
		if _, errOut := checkInstalled(t, system, 0, env); strings.Contains(errOut, "names no field") {
			t.Errorf("warned of its own variable: %q", errOut)
		}
		took("3", "", env, "--config", "oncegate.yaml") // and the flag's before that
	})
	t.Run("U12 one that is named and not there is a fault", func(t *testing.T) {
		if _, errOut := checkInstalled(t, system, 3, []string{secret, "ONCEGATE_CONFIG=gone.yaml"}); !strings.Contains(errOut, "gone.yaml: can't be read") {
			t.Errorf("said %q", errOut)
		}
	})
}
