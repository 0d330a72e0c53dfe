package setup

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
)

// newMove returns a site on SQLite, and the plan that moves it. systemctl appends each start and
// stop to DIR/calls, with the number of store settings at that time, and then runs a script.
func newMove(t *testing.T, script string) (fixture, *Plan) {
	f := newFixture(t, mainSite+"}")
	f.apply(t, "current", Options{})
	f.fakeCommands(t, `case $1 in stop|start|restart) echo "$* $(grep -c '^store:' DIR/etc/oncegate.yaml)" >> DIR/calls; esac
`+script)
	ready := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(ready.Close)
	p, _ := f.plan(t, "current", Options{Store: otherStore})
	p.Config.Health = ready.Listener.Addr().String()
	return f, p
}

const withoutSocket = `[ "$1" != is-active ]`

func (f fixture) wantCalls(t *testing.T, want ...string) {
	t.Helper()
	calls, err := os.ReadFile(f.dir + "/calls")
	must(t, err)
	if string(calls) != strings.Join(want, "\n")+"\n" {
		t.Errorf("systemctl's calls are %q, want %q", calls, want)
	}
}

func commitAtOnce(commit func() error) error { return commit() }

func TestFailedMoveChangesNoFile(t *testing.T) {
	f, p := newMove(t, withoutSocket)
	down := errors.New("the store is down")
	committed, err := p.MoveStore(t.Context(), func(func() error) error {
		if again, _ := f.plan(t, "current", Options{}); again.Diff() != "" { // a kill would leave these files
			t.Errorf("files have changed before the commit:\n%s", again.Diff())
		}
		return down
	})
	if committed || !errors.Is(err, down) {
		t.Errorf("MoveStore = %v, %v; want false and the copy's error", committed, err)
	}
	f.wantCalls(t, "stop oncegate.service 0", "start oncegate.service 0")
}

func TestMoveKeepsWorkersFromStartingOncegate(t *testing.T) {
	f, p := newMove(t, "")
	_, err := p.MoveStore(t.Context(), commitAtOnce)
	must(t, err)
	f.wantCalls(t, "stop oncegate.service oncegate.socket 0", "start oncegate.service oncegate.socket 1")
}

func TestMoveLeavesTheConfigurationUnedited(t *testing.T) {
	f, p := newMove(t, withoutSocket)
	_, err := p.MoveStore(t.Context(), commitAtOnce)
	must(t, errors.Join(err, p.Apply(t.Context())))
	if again, output := f.plan(t, "current", Options{}); again.configIsEdited() || again.Diff() != "" {
		t.Errorf("the configuration counts as edited, or has changes:\n%s", output)
	}
}

func TestRollbackAfterAMoveKeepsTheNewStore(t *testing.T) {
	f, p := newMove(t, `[ "$1" != is-active ] && { [ "$*" != "reload nginx" ] || ! mkdir DIR/failed; }`)
	_, err := p.MoveStore(t.Context(), commitAtOnce)
	must(t, err)
	wantTexts(t, fmt.Sprint(p.Apply(t.Context())), "all changes were rolled back")
	f.wantCalls(t, "stop oncegate.service 0", "start oncegate.service 1", "restart oncegate.service 1", "restart oncegate.service 1")
	dropIn, err := os.ReadFile(f.dropIn())
	must(t, err)
	wantTexts(t, string(dropIn), "LoadCredential=store.secret")
	again := f.apply(t, "current", Options{})
	if wantStore(t, again, otherStore); again.configIsEdited() {
		t.Error("the configuration counts as edited")
	}
}
