package statetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"oncegate/lock"
)

// A recorder is a test whose errors do not fail the real test.
type recorder struct {
	testing.TB
	errors []string
}

func (r *recorder) Errorf(format string, args ...any) {
	r.errors = append(r.errors, fmt.Sprintf(format, args...))
}

func TestStoreReportsRecordsThatTheTableDoesNotAllow(t *testing.T) {
	for name, c := range map[string]struct {
		record lock.Record
		want   string // empty if the record is allowed
	}{
		"allowed claim":    {lock.Record{State: lock.StateDone, Cause: lock.CauseResponded, Flags: lock.FlagLate}, ""},
		"allowed document": {lock.Record{Role: lock.RoleDocument}, ""},
		"wrong cause":      {lock.Record{State: lock.StateDone, Cause: lock.CauseTimeout}, `done with the cause "timeout"`},
		"missing cause":    {lock.Record{State: lock.StateDone}, `done with the cause ""`},
		"wrong flag":       {lock.Record{State: lock.StateRunning, Flags: lock.FlagLate}, "running with the flags Late"},
		"new flag":         {lock.Record{State: lock.StateRunning, Flags: 1 << 31}, "running with the flags 0x80000000"},
		"missing state":    {lock.Record{}, "the state none"},
		"running document": {lock.Record{Role: lock.RoleDocument, State: lock.StateRunning}, "a document with the state running"},
	} {
		var test recorder
		t.Run(name, func(t *testing.T) {
			test.TB = t
			c.record.Version = lock.NewVersion()
			if _, err := NewStore(&test).Sibling().Apply(t.Context(), []lock.Change{{Next: c.record}}); err != nil {
				t.Fatal(err)
			}
		})
		got := strings.Join(test.errors, "\n")
		if c.want == "" && got != "" {
			t.Errorf("%s: got the error %q, want none", name, got)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got the error %q, want one that contains %q", name, got, c.want)
		}
	}
}

func TestTableListsEveryCause(t *testing.T) {
	allowed, err := readTable()
	if err != nil {
		t.Fatal(err)
	}
	var listed []lock.Cause
	for _, r := range allowed {
		listed = append(listed, r.causes...)
	}
	for _, cause := range lock.Causes() {
		if !slices.Contains(listed, cause) {
			t.Errorf("no state in %s has the cause %q", page, cause)
		}
	}
}

func TestRowWithAWrongNameIsRejected(t *testing.T) {
	for name, line := range map[string]string{
		"state": "| `StateFinished` | *done* | Meaning. | `responded` | `Late` |",
		"word":  "| `StateDone` | *finished* | Meaning. | `responded` | `Late` |",
		"cause": "| `StateDone` | *done* | Meaning. | `replied` | `Late` |",
		"flag":  "| `StateDone` | *done* | Meaning. | `responded` | `Early` |",
	} {
		if _, err := parseTable(line); err == nil {
			t.Errorf("got no error for a wrong %s, want one", name)
		}
	}
}
