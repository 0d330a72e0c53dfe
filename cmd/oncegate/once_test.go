package main

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"oncegate/cmd/oncegate/internal/sender"
	"oncegate/internal/testenv"
)

// A chargingApp charges for every request. It never responds to the event evt_interrupted.
type chargingApp struct {
	mu      sync.Mutex
	charges map[string]int // by event ID
}

func (a *chargingApp) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var event struct{ ID string }
	body, _ := io.ReadAll(r.Body) // a partial body is not valid JSON
	if err := json.Unmarshal(body, &event); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	a.mu.Lock()
	a.charges[event.ID]++
	receipt := fmt.Sprintf("charge %d for %s", a.charges[event.ID], event.ID)
	a.mu.Unlock()
	if event.ID == "evt_interrupted" {
		<-r.Context().Done()
		return
	}
	fmt.Fprint(w, receipt)
}

func (a *chargingApp) charged() map[string]int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return maps.Clone(a.charges)
}

// deliverAtOnce sends ten copies of an event at the same time. All must get the same 2xx
// response, which it returns.
func (f *fixture) deliverAtOnce(t *testing.T, event string) sender.Response {
	t.Helper()
	var copies []<-chan sender.Response
	for range 10 {
		copies = append(copies, f.deliverAsync(t, event))
	}
	first := <-copies[0]
	if !first.OK() {
		t.Errorf("%s: got %d %s, want a 2xx", event, first.Status, first.Result)
	}
	for _, c := range copies[1:] {
		if got := <-c; got.Status != first.Status || got.Body != first.Body {
			t.Errorf("%s: one copy got %d %s, which differs from another copy's response", event, got.Status, got.Result)
		}
	}
	return first
}

// This is the main guarantee, without any server but oncegate. TestPromise in e2e/k8s checks it
// with Laravel.
func TestEventsTakeEffectOnceDespiteDuplicatesAndAKill(t *testing.T) {
	t.Parallel()
	app := &chargingApp{charges: map[string]int{}}
	server := httptest.NewServer(app)
	t.Cleanup(server.Close)
	f := newFixture(t)
	f.program = filepath.Join(t.TempDir(), "oncegate")
	if err := build(f.program); err != nil {
		t.Fatal(err)
	}
	writeFile(t, f.file, f.configText(server.URL, "on_unknown: hold\nwait: 30s\nlease: 15s\nstore_timeout: 10s"))
	f.start(t)

	want := map[string]int{"evt_interrupted": 1, "evt_later": 1}
	responses := map[string]sender.Response{}
	for i := range 20 {
		event := fmt.Sprint("evt_", i)
		responses[event] = f.deliverAtOnce(t, event)
		want[event] = 1
	}

	interrupted := f.deliverAsync(t, "evt_interrupted")
	testenv.Eventually(t, "the app has charged for the last event", func() bool { return app.charged()["evt_interrupted"] > 0 })
	f.signal(t, syscall.SIGKILL)
	<-f.ended
	if got := <-interrupted; got.OK() {
		t.Errorf("the interrupted delivery got %d, want no response", got.Status)
	}
	f.start(t)

	for event, before := range responses {
		if after := f.deliverAtOnce(t, event); after.Body != before.Body {
			t.Errorf("%s: the response changed after the restart", event)
		}
	}
	f.deliverAtOnce(t, "evt_later")
	testenv.Eventually(t, "the interrupted event is held", func() bool {
		if got := <-f.deliverAsync(t, "evt_interrupted"); got.OK() {
			t.Fatalf("the interrupted event got %d, although its outcome is unknown", got.Status)
		}
		_, held, _ := runInProcess(t, nil, "events", "list", "--status", "held", "--config", f.file)
		return strings.Contains(held, "evt_interrupted")
	})
	if got := app.charged(); !maps.Equal(got, want) {
		t.Errorf("charges = %v, want one for each of %d events", got, len(want))
	}
}
