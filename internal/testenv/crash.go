package testenv

import (
	"bytes"
	"testing"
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
