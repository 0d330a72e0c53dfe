package cli

import (
	"io"
	"path/filepath"
	"strings"
	"testing"
)

// checkInstalled runs `oncegate check` with system in place of /etc/oncegate, and checks the
// exit code.
func checkInstalled(t *testing.T, system string, want int, env []string, args ...string) (stdout, stderr string) {
	t.Helper()
	var out, errOut strings.Builder
	p := &program{env: env, stdin: strings.NewReader(""), stdout: io.Writer(&out), stderr: &errOut, systemDir: system}
	if code := p.run(t.Context(), append([]string{"check"}, args...)); code != want {
		t.Fatalf("exit code %d, want %d:\n%s%s", code, want, out.String(), errOut.String())
	}
	return out.String(), errOut.String()
}

// Each subtest adds a configuration file that must take precedence over the previous ones.
// Each file has a different upstream port, so the output shows which was loaded.
func TestConfigSearchOrder(t *testing.T) {
	system, here, named := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "named.yaml")
	t.Chdir(here)
	const text = "upstream: http://127.0.0.1:%\nstate_dir: state\nroutes:\n  stripe: {path: /stripe/webhook, provider: stripe, secrets: \"${SECRET}\"}\n"
	writeConfig := func(name, port string) {
		t.Helper()
		writeFile(t, name, strings.ReplaceAll(text, "%", port))
	}
	const secret = "SECRET=whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"
	wantLoaded := func(port, reported string, env []string, args ...string) {
		t.Helper()
		out, errOut := checkInstalled(t, system, 0, env, args...)
		if !strings.Contains(out, "127.0.0.1:"+port) {
			t.Errorf("did not load the configuration with port %s:\n%s", port, out)
		}
		if announced := strings.Contains(errOut, "oncegate: reading "); announced != (reported != "") || !strings.Contains(errOut, reported) {
			t.Errorf("stderr = %q, want %q", errOut, reported)
		}
	}

	t.Run("error lists the searched locations", func(t *testing.T) {
		_, errOut := checkInstalled(t, system, 3, nil)
		for _, want := range []string{"oncegate.yaml: cannot be read", "/etc/oncegate/oncegate.yaml", "--config", "ONCEGATE_CONFIG"} {
			if !strings.Contains(errOut, want) {
				t.Errorf("%q is not in %q", want, errOut)
			}
		}
	})
	installed, variables := filepath.Join(system, "oncegate.yaml"), filepath.Join(system, "env")
	writeConfig(installed, "4")
	writeFile(t, variables, secret+"\n")
	t.Run("system configuration and its env file", func(t *testing.T) {
		wantLoaded("4", "reading "+installed+", "+variables+"\n", nil)
		wantLoaded("4", "", nil, "--config", installed) // naming the file also loads its env file
	})
	writeConfig("oncegate.yaml", "3")
	t.Run("working directory ignores the system env file", func(t *testing.T) {
		wantLoaded("3", "", []string{secret})
		if _, errOut := checkInstalled(t, system, 3, nil); !strings.Contains(errOut, "SECRET is not set") {
			t.Errorf("stderr = %q, want an error about SECRET", errOut)
		}
	})
	writeConfig(named, "2")
	t.Run("ONCEGATE_CONFIG overrides the working directory", func(t *testing.T) {
		env := []string{secret, "ONCEGATE_CONFIG=" + named}
		wantLoaded("2", "reading "+named+"\n", env)
		if _, errOut := checkInstalled(t, system, 0, env); strings.Contains(errOut, "ONCEGATE_CONFIG") {
			t.Errorf("unexpected warning about ONCEGATE_CONFIG: %q", errOut)
		}
		wantLoaded("3", "", env, "--config", "oncegate.yaml") // the flag overrides the variable
	})
	t.Run("named file must exist", func(t *testing.T) {
		if _, errOut := checkInstalled(t, system, 3, []string{secret, "ONCEGATE_CONFIG=gone.yaml"}); !strings.Contains(errOut, "gone.yaml: cannot be read") {
			t.Errorf("stderr = %q, want an error about gone.yaml", errOut)
		}
	})
}
