package testenv

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// An errorRecorder collects a test's errors instead of failing it.
type errorRecorder struct {
	testing.TB
	errors strings.Builder
}

func (r *errorRecorder) Errorf(format string, args ...any) { fmt.Fprintf(&r.errors, format, args...) }

func TestCrashFailsTheTestThatStartedTheProgram(t *testing.T) {
	for name, c := range map[string]struct{ script, want string }{
		"no crash":        {"echo stopping", ""},
		"race":            {"echo 'WARNING: DATA RACE' >&2", "DATA RACE"},
		"panic":           {"echo 'panic: nil map' >&2", "nil map"},
		"recovered panic": {`echo '{"msg":"panic while serving a request"}'`, "serving a request"},
		"long log":        {fmt.Sprintf("echo 'WARNING: DATA RACE'; head -c %d /dev/zero", outputLimit+1), "DATA RACE"},
	} {
		var r errorRecorder
		t.Run(name, func(t *testing.T) {
			r.TB = t
			Run(&r, Command{Name: "sh", Path: "/bin/sh", Args: []string{"-c", c.script}, FailOnCrash: true}).Wait(t, WaitLimit)
		})
		got := r.errors.String()
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: the test's errors are %.200q, want %q", name, got, c.want)
		}
	}
}

func TestCrashInADeletedLogFailsTheTest(t *testing.T) {
	for name, c := range map[string]struct{ file, text, want string }{
		"no crash": {"0.log", "stopping", ""},
		"panic":    {"0.log", "panic: nil map", "nil map"},
		"no log":   {"0.txt", "stopping", "no log file matches"},
	} {
		var r errorRecorder
		synctest.Test(t, func(t *testing.T) {
			r.TB = t
			dir := t.TempDir()
			WatchLogs(&r, filepath.Join(dir, "*.log"))
			path := filepath.Join(dir, c.file)
			if err := os.WriteFile(path, []byte(c.text), 0o600); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			if err := os.Remove(path); err != nil {
				t.Fatal(err)
			}
		})
		got := r.errors.String()
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: the test's errors are %q, want %q", name, got, c.want)
		}
	}
}
