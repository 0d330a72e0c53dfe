package statetest

import (
	"fmt"
	"slices"
	"strings"

	"oncegate/lock"
)

// A table contains what the page allows for each state.
type table map[lock.State]row

type row struct {
	causes []lock.Cause
	flags  lock.Flags
}

// states and flags contain the names that the table uses.
var (
	states = map[string]lock.State{
		"StateRunning":   lock.StateRunning,
		"StateDone":      lock.StateDone,
		"StateReleased":  lock.StateReleased,
		"StateUnknown":   lock.StateUnknown,
		"StateAccepted":  lock.StateAccepted,
		"StateDead":      lock.StateDead,
		"StateTombstone": lock.StateTombstone,
	}
	flags = map[string]lock.Flags{
		"Late":           lock.FlagLate,
		"MayHaveRun":     lock.FlagMayHaveRun,
		"Acknowledged":   lock.FlagAcknowledged,
		"Deferred":       lock.FlagDeferred,
		"Agent":          lock.FlagAgent,
		"EarlierInDoubt": lock.FlagEarlierInDoubt,
		"NoAgent":        lock.FlagNoAgent,
		"Hold":           lock.FlagHold,
		"Partial":        lock.FlagPartial,
		"MustWork":       lock.FlagMustWork,
		"ShortWait":      lock.FlagShortWait,
		"Crashed":        lock.FlagCrashed,
	}
)

// noCause is the table's name for the empty cause.
const noCause = "none"

// check returns an error unless the table allows r.
func (t table) check(r *lock.Record) error {
	if r.Role != lock.RoleEvent {
		if r.State != lock.StateNone || r.Cause != "" || r.Flags != 0 {
			return fmt.Errorf("an alias or a document with the state %s, the cause %q and the flags %#x", r.State, r.Cause, r.Flags)
		}
		return nil
	}
	allowed, ok := t[r.State]
	if !ok {
		return fmt.Errorf("a claim with the state %s", r.State)
	}
	if !slices.Contains(allowed.causes, r.Cause) {
		return fmt.Errorf("a claim that is %s with the cause %q", r.State, r.Cause)
	}
	if extra := r.Flags &^ allowed.flags; extra != 0 {
		return fmt.Errorf("a claim that is %s with the flags %s", r.State, flagNames(extra))
	}
	return nil
}

// flagNames lists the flags in f. Flags that have no name are shown as a number.
func flagNames(f lock.Flags) string {
	var names []string
	for name, flag := range flags {
		if f.Has(flag) {
			names = append(names, name)
			f &^= flag
		}
	}
	if f != 0 {
		names = append(names, fmt.Sprintf("%#x", f))
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

// parseTable reads the rows of a Markdown page that start with the name of a state's constant.
func parseTable(markdown string) (table, error) {
	t := table{}
	for line := range strings.Lines(markdown) {
		if !strings.HasPrefix(line, "| `State") {
			continue
		}
		line = strings.TrimSpace(line)
		state, allowed, err := parseRow(line)
		if err != nil {
			return nil, fmt.Errorf("%w in the row %s", err, line)
		}
		t[state] = allowed
	}
	return t, nil
}

func parseRow(line string) (state lock.State, allowed row, err error) {
	cells := strings.Split(strings.Trim(line, "|"), "|")
	if len(cells) != 5 {
		return 0, row{}, fmt.Errorf("got %d cells, want 5", len(cells))
	}
	constant := entries(cells[0])[0]
	state, ok := states[constant]
	if !ok {
		return 0, row{}, fmt.Errorf("unknown state %q", constant)
	}
	if word := entries(cells[1])[0]; word != state.String() {
		return 0, row{}, fmt.Errorf("got the word %q, want %q", word, state)
	}
	for _, name := range entries(cells[3]) {
		cause := lock.Cause(name)
		if name == noCause {
			cause = ""
		} else if !slices.Contains(lock.Causes(), cause) {
			return 0, row{}, fmt.Errorf("unknown cause %q", name)
		}
		allowed.causes = append(allowed.causes, cause)
	}
	for _, name := range entries(cells[4]) {
		flag, ok := flags[name]
		if !ok {
			return 0, row{}, fmt.Errorf("unknown flag %q", name)
		}
		allowed.flags |= flag
	}
	return state, allowed, nil
}

// entries splits a cell at its commas, and removes the formatting.
func entries(cell string) []string {
	list := strings.Split(cell, ",")
	for i := range list {
		list[i] = strings.Trim(list[i], " `*")
	}
	return list
}
