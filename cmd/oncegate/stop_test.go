package main

import (
	"database/sql"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	_ "modernc.org/sqlite"

	"oncegate/cmd/oncegate/internal/sender"
	"oncegate/internal/testenv"
	"oncegate/lock"
)

// lockStore locks the SQLite database until unlock is called. In between, the test must not
// read the database or its -shm file, because closing a file releases the process's POSIX
// locks on it.
func (f *fixture) lockStore(t *testing.T) (unlock func()) {
	t.Helper()
	db, err := sql.Open("sqlite", filepath.Join(filepath.Dir(f.file), "oncegate.db"))
	if err == nil {
		db.SetMaxOpenConns(1)
		_, err = db.Exec("PRAGMA busy_timeout = 20000; BEGIN EXCLUSIVE")
	}
	if err != nil {
		t.Fatal(err)
	}
	return func() {
		if _, err := db.Exec("ROLLBACK"); err != nil {
			t.Error(err)
		}
		if err := db.Close(); err != nil {
			t.Error(err)
		}
	}
}

// sendUntilArrived retries a delivery after each 503 until it reaches the app. The channel
// receives the final status, or 0 if there is no response.
func sendUntilArrived[T any](t *testing.T, arrived <-chan T, delivery func() *http.Request) <-chan int {
	t.Helper()
	status := make(chan int, 1)
	testenv.Eventually(t, "the delivery to reach the app", func() bool {
		go func() {
			response, err := sender.NewClient(testenv.WaitLimit).Do(delivery())
			if err != nil {
				status <- 0
				return
			}
			response.Body.Close()
			status <- response.StatusCode
		}()
		select {
		case <-arrived:
			return true
		case got := <-status:
			if got != http.StatusServiceUnavailable {
				t.Fatalf("got status %d before the delivery reached the app", got)
			}
			return false
		}
	})
	return status
}

// In each subtest, the store is unavailable when the app responds and when shutdown begins.
func TestShutdownDuringStoreOutage(t *testing.T) {
	t.Parallel()
	pending := func(t *testing.T, more string) (f *fixture, unlock func()) {
		app := newSlowApp(t)
		f = serveProcess(t, app.URL, "store_timeout: 1s\n"+more)
		status := sendUntilArrived(t, app.arrived, func() *http.Request { return signedEvent("evt_1", "1", "whsec_of_these_tests_only")(f.url) })
		unlock = f.lockStore(t)
		close(app.release)
		if got := <-status; got != 200 {
			t.Fatalf("status = %d, want 200", got)
		}
		return f, unlock
	}
	t.Run("retries the write until drain_timeout", func(t *testing.T) {
		t.Parallel()
		f, unlock := pending(t, "drain_timeout: 1m")
		f.signal(t, syscall.SIGTERM)
		f.waitForLog(t, "write is pending at start of shutdown")
		time.Sleep(3 * time.Second) // three times store_timeout
		unlock()
		if code := f.waitExit(t); code != 0 {
			t.Errorf("exit code %d", code)
		}
		if r := f.readClaim(t, "evt_1"); r.State != lock.StateDone {
			t.Errorf("the claim is %s", r.State)
		}
		if strings.Contains(f.stdout.String(), "was not saved") {
			t.Error("the log reports an unsaved write")
		}
	})
	t.Run("logs pending writes immediately", func(t *testing.T) {
		t.Parallel()
		f, unlock := pending(t, "drain_timeout: 10m")
		f.signal(t, syscall.SIGTERM)
		named := regexp.MustCompile(`"write is pending at start of shutdown","scope":"stripe","key":"evt_1",.*"would_be":"done"`)
		testenv.Eventually(t, "the pending write to be logged", func() bool { return named.MatchString(f.stdout.String()) })
		unlock()
		f.waitExit(t)
	})
	t.Run("logs unsaved writes and recovers them after a restart", func(t *testing.T) {
		t.Parallel()
		f, unlock := pending(t, "drain_timeout: 1s")
		f.signal(t, syscall.SIGTERM)
		f.waitExit(t)
		unlock()
		r := f.readClaim(t, "evt_1")
		for _, want := range []string{
			fmt.Sprintf(`"msg":"write was not saved before shutdown","scope":"stripe","key":"evt_1","digest":"%s","would_be":"done","in_journal":true`, r.Digest),
			`"unsaved":1,"would_be_done":1,"in_journal":1,"not_listed":0`,
		} {
			if !strings.Contains(f.stdout.String(), want) {
				t.Errorf("not logged: %s", want)
			}
		}
		f.start(t)
		testenv.Eventually(t, "the recovered write to reach the store", func() bool { return f.readClaim(t, "evt_1").State == lock.StateDone })
	})
}

// These requests have a lock but no claim, so the Gate waits for them but cannot cancel them.
func TestDrainDeadlineEndsLockedRequests(t *testing.T) {
	t.Parallel()
	for _, run := range []string{"latest", "turns"} {
		t.Run(run, func(t *testing.T) {
			t.Parallel()
			app, f := newSlowApp(t), newFixture(t)
			route := "  locked: {path: /locked, verify: none, run: " + run + ", app_limit: 1h, lock: {object: order, key: {json: /id}}}\n"
			writeFile(t, f.file, f.configText(app.URL, "drain_timeout: 300ms\nobjects: {order: {wait: 1m}}")+route)
			request := func() *http.Request {
				req, _ := http.NewRequest(http.MethodPost, "http://"+f.url+"/locked", strings.NewReader(`{"id":"1"}`))
				req.Header.Set("Content-Type", "application/json")
				return req
			}
			f.start(t)
			sendUntilArrived(t, app.arrived, request)
			f.signal(t, syscall.SIGTERM)
			f.waitExit(t)

			f.start(t) // PHP may still be running the request, so its lock must remain
			if response, err := sender.NewClient(2 * time.Second).Do(request()); err == nil {
				response.Body.Close()
			}
			if len(app.arrived) > 0 {
				t.Error("another request for the object reached the app")
			}
		})
	}
}
