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

// lockAway locks the claims' file until it is told to let go. Meanwhile the test must not read
// that file or its -shm: a process that closes a file loses all its POSIX locks on it.
func (s *rig) lockAway(t *testing.T) (letGo func()) {
	t.Helper()
	db, err := sql.Open("sqlite", filepath.Join(filepath.Dir(s.file), "oncegate.db"))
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

// sendUntilArrived sends a delivery until it is at the app, as a provider does where a short
// store_timeout has refused it. The status of that one comes over the channel; 0 is none.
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
				t.Fatalf("status %d before the app had it", got)
			}
			return false
		}
	})
	return status
}

// TestStoppedInAnOutage: the store is away when the app answers, and when the process
// is told to stop.
func TestStoppedInAnOutage(t *testing.T) {
	t.Parallel()
	pending := func(t *testing.T, more string) (s *rig, letGo func()) {
		app := newSlowApp(t)
		s = serveProcess(t, app.URL, "store_timeout: 1s\n"+more)
		status := sendUntilArrived(t, app.arrived, func() *http.Request { return signedEvent("evt_1", "1", "whsec_of_these_tests_only")(s.url) })
		letGo = s.lockAway(t)
		close(app.answer)
		if got := <-status; got != 200 {
			t.Fatalf("the sender has %d", got)
		}
		return s, letGo
	}
	t.Run("C15 it goes on trying to the end of its time", func(t *testing.T) {
		t.Parallel()
		s, letGo := pending(t, "drain_timeout: 1m")
		s.signal(t, syscall.SIGTERM)
		time.Sleep(3 * time.Second) // three of its store timeouts
		letGo()
		if code := s.code(t); code != 0 {
			t.Errorf("exit code %d", code)
		}
		if r := s.standing(t, "evt_1"); r.State != lock.StateDone {
			t.Errorf("the claim is %s", r.State)
		}
		if strings.Contains(s.stdout.String(), "is left") {
			t.Error("something is called left")
		}
	})
	t.Run("C15 what is pending is named at once, for it may be killed before that end", func(t *testing.T) {
		t.Parallel()
		s, letGo := pending(t, "drain_timeout: 10m")
		s.signal(t, syscall.SIGTERM)
		named := regexp.MustCompile(`"a write to the store is pending as the stop begins","scope":"stripe","key":"evt_1",.*"would_be":"done"`)
		testenv.Eventually(t, "its name", func() bool { return named.MatchString(s.stdout.String()) })
		letGo()
		s.code(t)
	})
	t.Run("C15 what is left then is named and counted, and is written by the next", func(t *testing.T) {
		t.Parallel()
		s, letGo := pending(t, "drain_timeout: 1s")
		s.signal(t, syscall.SIGTERM)
		s.code(t)
		letGo()
		r := s.standing(t, "evt_1")
		for _, want := range []string{
			fmt.Sprintf(`"msg":"a write to the store is left","scope":"stripe","key":"evt_1","digest":"%s","would_be":"done","in_journal":true`, r.Digest),
			`"left":1,"would_be_done":1,"in_journal":1,"not_named":0`,
		} {
			if !strings.Contains(s.stdout.String(), want) {
				t.Errorf("not logged: %s", want)
			}
		}
		s.start(t)
		testenv.Eventually(t, "the write", func() bool { return s.standing(t, "evt_1").State == lock.StateDone })
	})
}
