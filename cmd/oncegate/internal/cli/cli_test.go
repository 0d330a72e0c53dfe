package cli

import (
	"os"
	"strings"
	"testing"
)

// runInProcess runs a command in the test's own process.
func runInProcess(t *testing.T, env []string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errOut strings.Builder
	p := &program{env: env, stdin: strings.NewReader(""), stdout: &plainWriter{w: &out}, stderr: &plainWriter{w: &errOut}, systemDir: t.TempDir()}
	code = p.run(t.Context(), args)
	return code, out.String(), errOut.String()
}

func writeFile(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}
