package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"oncegate/cmd/oncegate/internal/stores"
	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/document"
)

// stop shuts the server down so that it can be started again.
func (f *fixture) stop(t *testing.T) {
	t.Helper()
	f.signal(t, syscall.SIGTERM)
	f.waitExit(t)
	<-f.ended
}

// acceptKey runs the command that an error about a changed key rule suggests.
func (f *fixture) acceptKey(t *testing.T, message string) {
	t.Helper()
	command := regexp.MustCompile(`store accept-key \w+ \w+`).FindString(strings.ReplaceAll(message, "'", ""))
	if command == "" {
		t.Fatalf("the changed key rule was not reported: %s", message)
	}
	if code, _, stderr := runInProcess(t, nil, append(strings.Fields(command), "--config", f.file)...); code != exitOK {
		t.Fatal(stderr)
	}
}

func TestRestartWithChangedKeyRuleStopsOnlyItsRoute(t *testing.T) {
	t.Parallel()
	for mode, want := range map[string]string{"enforce": "unavailable", "observe": "observed"} {
		t.Run(mode, func(t *testing.T) {
			app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
			defer app.Close()
			f := serveProcess(t, app.URL, "mode: observe")
			<-f.deliverAsync(t, "evt_1")
			f.stop(t)

			edited := strings.Replace(f.configText(app.URL, "store_timeout: 2s"), "{path:", "{mode: "+mode+", key: [{json: /type}, {json: /id}], path:", 1)
			writeFile(t, f.file, edited+"  other: {path: /other, methods: GET, verify: none, key: {query: id}}\n")
			_, report, _ := runInProcess(t, nil, "doctor", "--json", "--config", f.file)
			if !strings.Contains(report, "key rule has changed") {
				t.Error("doctor did not report the changed key rule")
			}
			if code, _, stderr := runInProcess(t, nil, "check", "--keys", "--config", f.file); (code == exitOK) != (mode == "observe") {
				t.Errorf("check --keys exited with %d, want a failure only in enforce mode: %s", code, stderr)
			}
			f.start(t)
			if got := <-f.deliverAsync(t, "evt_2"); got.Result != want {
				t.Errorf("delivery before the confirmation = %+v, want %s", got, want)
			}
			alone := &fixture{url: app.Listener.Addr().String()}
			for _, path := range []string{"/page", "/other?id=1"} {
				testenv.Eventually(t, path+" works as without oncegate", func() bool { return <-f.getAsync(t, path) == <-alone.getAsync(t, path) })
			}
			var code int
			testenv.Eventually(t, "status has the command that confirms the key", func() bool {
				code, report, _ = runInProcess(t, nil, "status", "--config", f.file)
				return strings.Contains(report, "store accept-key")
			})
			if got, want := code == exitFailed, mode == "enforce"; got != want {
				t.Errorf("status fails = %v, want %v:\n%s", got, want, report)
			}
			f.acceptKey(t, report)
			testenv.Eventually(t, "the route works without another restart", func() bool {
				return (<-f.deliverAsync(t, "evt_2")).Status == http.StatusOK
			})
			testenv.Eventually(t, "status passes", func() bool {
				code, _, _ = runInProcess(t, nil, "status", "--config", f.file)
				return code == exitOK
			})
		})
	}
}

func TestStatusSaysThatDuplicatesPassAnUnconfirmedKeyRule(t *testing.T) {
	t.Parallel()
	app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer app.Close()
	f := serveProcess(t, app.URL, "")
	<-f.deliverAsync(t, "evt_1")
	f.stop(t)

	config := f.configText(app.URL, "on_store_outage: forward")
	writeFile(t, f.file, strings.Replace(config, "{path:", "{key: [{json: /type}, {json: /id}], path:", 1))
	f.start(t)
	for range 2 {
		if got := <-f.deliverAsync(t, "evt_2"); got.Result != "unclaimed" {
			t.Errorf("delivery before the confirmation = %+v, want unclaimed", got)
		}
	}
	var report string
	testenv.Eventually(t, "status says that duplicates pass", func() bool {
		_, report, _ = runInProcess(t, nil, "status", "--config", f.file)
		return strings.Contains(strings.Join(strings.Fields(report), " "), "duplicates reach the app too")
	})

	// A key from the unconfirmed rule could be another event's key under the previous rule.
	// Such an event therefore gets no claim, and only the delivery log knows its runs.
	var list string
	testenv.Eventually(t, "the delivery log has the event", func() bool {
		_, list, _ = runInProcess(t, nil, "events", "list", "--config", f.file)
		return strings.Contains(list, "evt_2")
	})
	if !strings.Contains(strings.Join(strings.Fields(list), " "), "evt_2 absent") {
		t.Errorf("an event was claimed under the unconfirmed rule:\n%s", list)
	}
}

func TestReloadWithChangedKeyRuleNeedsConfirmation(t *testing.T) {
	t.Parallel()
	app := newSlowApp(t)
	close(app.release)
	f := serveProcess(t, app.URL, "")
	// deliverAsync builds its request from the fixture's configuration file. Give it a copy
	// of the original file, so that it sends the same event after the server's key rule
	// changes.
	sender := &fixture{file: f.file + ".original", url: f.url}
	writeFile(t, sender.file, f.configText(app.URL, ""))
	<-sender.deliverAsync(t, "evt_1")
	writeFile(t, f.file, f.configText(app.URL, "on_mismatch: run"))
	f.waitForLog(t, "key rule has changed")
	if got := <-sender.deliverAsync(t, "evt_1"); got.Result != "replay" {
		t.Errorf("duplicate before the confirmation = %+v, want replay", got)
	}
	f.acceptKey(t, f.stdout.String())
	f.signal(t, syscall.SIGHUP)
	f.waitForLog(t, "configuration reloaded")
	if got := <-sender.deliverAsync(t, "evt_1"); got.Result != "fresh" {
		t.Errorf("duplicate under the new rule = %+v, want fresh", got)
	}
}

func TestHeldEventIsListedAndResolvedInObserveMode(t *testing.T) {
	t.Parallel()
	var requests atomic.Int64
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) == 1 {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	defer app.Close()
	f := serveProcess(t, app.URL, "on_unknown: hold")
	<-f.deliverAsync(t, "evt_1")
	writeFile(t, f.file, f.configText(app.URL, "on_unknown: hold\nmode: observe"))
	f.waitForLog(t, "configuration reloaded")
	f.waitForLog(t, `will run again if it is redelivered","scope":"stripe","key":"evt_1"`)
	<-f.deliverAsync(t, "evt_1")
	testenv.Eventually(t, "the event is done", func() bool { return f.readClaim(t, "evt_1").State == lock.StateDone })
}

// withStore calls use with a client of the server's store.
func (f *fixture) withStore(t *testing.T, use func(context.Context, stores.Backend) error) {
	t.Helper()
	if err := stores.WithExisting(t.Context(), f.config(t), use); err != nil {
		t.Fatal(err)
	}
}

// backUp reads an event's claim and the store's checkpoint, and returns a function that restores
// both in one write.
func (f *fixture) backUp(t *testing.T, event string) (restore func()) {
	t.Helper()
	namespace := f.config(t).Namespace
	keys := []lock.Key{lock.KeyOf(namespace, "stripe", event), lock.KeyOf(namespace, document.Shared, "checkpoint")}
	var backup []lock.Record
	f.withStore(t, func(ctx context.Context, store stores.Backend) (err error) {
		backup, err = store.Read(ctx, keys)
		return err
	})
	// End any attempt, so that the restored event is due at once.
	backup[0].Lease = 0
	backup[0].MayRunFor = 0
	backup[0].Transition(lock.StateAccepted, lock.CauseStored)
	backup[0].Reschedule()
	return func() {
		f.withStore(t, func(ctx context.Context, store stores.Backend) error {
			current, err := store.Read(ctx, keys)
			if err != nil {
				return err
			}
			_, err = store.Apply(ctx, []lock.Change{
				{Expect: current[0].Version, Next: backup[0]},
				{Expect: current[1].Version, Next: backup[1]},
			})
			return err
		})
	}
}

func TestRestoreUnderARunningServerHoldsTheInbox(t *testing.T) {
	t.Parallel()
	app := newSlowApp(t)
	f := serveProcess(t, app.URL, "mode: inbox")
	<-f.deliverAsync(t, "evt_1")
	<-app.arrived
	restore := f.backUp(t, "evt_1")
	close(app.release)
	testenv.Eventually(t, "the event is done", func() bool { return f.readClaim(t, "evt_1").State == lock.StateDone })

	// A server that has written nothing does not check the store in the background. Only the
	// inbox's search for due events can then notice the restore.
	f.stop(t)
	f.start(t)
	restore()
	testenv.Eventually(t, "the event is held or has run", func() bool {
		return f.readClaim(t, "evt_1").Cause == lock.CauseRestored || len(app.arrived) > 0
	})
	if len(app.arrived) > 0 {
		t.Error("the restored event ran again")
	}
}
