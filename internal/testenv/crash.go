package testenv

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"
)

// crashMarkers are the texts with which a Go program reports a bug.
var crashMarkers = []string{
	"WARNING: DATA RACE", "panic: ", "fatal error: ",
	// oncegate and net/http recover from some panics, and only log them.
	"panic while ", "panic during ", "panic of type ", "panic serving ",
}

// These limits are in bytes.
const (
	markerLimit = 32      // no marker is longer
	crashLimit  = 8 << 10 // how much of a report a failing test prints
)

// findCrash returns a report of a data race or a panic from output, or nil if there is none.
func findCrash(output []byte) []byte {
	for _, marker := range crashMarkers {
		if i := bytes.Index(output, []byte(marker)); i >= 0 {
			return output[i:min(i+crashLimit, len(output))]
		}
	}
	return nil
}

// WantNoCrash fails the test if output, from a Go program, reports a data race or a panic.
func WantNoCrash(t testing.TB, output []byte) {
	t.Helper()
	if report := findCrash(output); report != nil {
		t.Errorf("the program reported a data race or a panic:\n%s", report)
	}
}

// WatchLogs fails the test at its end if a log file that matches the glob pattern reports a data race
// or a panic, or if no file has matched. It looks for new files five times a second, and keeps
// them open, because a container's log is deleted with the container.
func WatchLogs(t testing.TB, pattern string) {
	logs := map[string]*os.File{} // by path
	openNewLogs := func() {
		paths, _ := filepath.Glob(pattern) // a malformed pattern matches nothing
		for _, path := range paths {
			if logs[path] == nil {
				if f, err := os.Open(path); err == nil {
					logs[path] = f
				}
			}
		}
	}
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for {
			select {
			case <-time.After(200 * time.Millisecond):
				openNewLogs()
			case <-t.Context().Done():
				return
			}
		}
	})
	t.Cleanup(func() {
		watcher.Wait()
		openNewLogs()
		if len(logs) == 0 {
			t.Errorf("no log file matches %s", pattern)
		}
		for _, f := range logs {
			output, err := io.ReadAll(f)
			if err := errors.Join(err, f.Close()); err != nil {
				t.Errorf("testenv: %v", err)
			}
			WantNoCrash(t, output)
		}
	})
}
