package faults

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A ledger is the file in which the app records its runs. Each line is a single unbuffered
// append, so it survives if the process is killed.
type ledger struct{ file *os.File }

func openLedger(path string) (*ledger, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	return &ledger{f}, err
}

// Kinds of ledger line.
const (
	began  = "began"
	effect = "effect"
	ended  = "ended"
)

func (l *ledger) write(kind string, r *Run) error {
	_, err := fmt.Fprintf(l.file, "%s\t%d\t%s\t%s\t%d\t%d\t%t\n", kind, time.Now().UnixNano(), r.ID, r.Event, r.Attempt, r.Gate, r.OutOfOrder)
	return err
}

// A Run is one run of the app on an event.
type Run struct {
	ID      string
	Event   string
	Attempt int
	Gate    int // the gate that forwarded the request
	Began   time.Time
	Effect  time.Time // zero if the run had no effect
	Ended   time.Time // zero if the app was killed
	// OutOfOrder reports whether the request had the Oncegate-Out-Of-Order header.
	OutOfOrder bool
}

// readLedger returns the runs in the order in which they began.
func readLedger(path string) ([]*Run, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return parseLedger(string(text))
}

func parseLedger(text string) ([]*Run, error) {
	var runs []*Run
	known := map[string]*Run{}
	for line := range strings.Lines(text) {
		if !strings.HasSuffix(line, "\n") {
			break // the last line is still being written
		}
		f := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		if len(f) != 7 {
			return nil, fmt.Errorf("invalid ledger line %q", line)
		}
		at, err := strconv.ParseInt(f[1], 10, 64)
		if err != nil {
			return nil, fmt.Errorf("invalid ledger line %q: %w", line, err)
		}
		r := known[f[2]]
		if r == nil {
			r = &Run{ID: f[2], Event: f[3], OutOfOrder: f[6] == "true"}
			if r.Attempt, err = strconv.Atoi(f[4]); err != nil {
				return nil, fmt.Errorf("invalid ledger line %q: %w", line, err)
			}
			if r.Gate, err = strconv.Atoi(f[5]); err != nil {
				return nil, fmt.Errorf("invalid ledger line %q: %w", line, err)
			}
			known[r.ID] = r
			runs = append(runs, r)
		}
		switch when := time.Unix(0, at); f[0] {
		case began:
			r.Began = when
		case effect:
			r.Effect = when
		case ended:
			r.Ended = when
		}
	}
	slices.SortStableFunc(runs, func(a, b *Run) int { return a.Began.Compare(b.Began) })
	return runs, nil
}

// effects reads the app's record of its runs from path, and returns the set of events that
// have taken effect.
func effects(path string) (map[string]bool, error) {
	runs, err := readLedger(path)
	happened := map[string]bool{}
	for _, r := range runs {
		if !r.Effect.IsZero() {
			happened[r.Event] = true
		}
	}
	return happened, err
}
