package faults

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

// appEnv is the environment variable that passes an appSpec, as JSON, to the app process.
const appEnv = "ONCEGATE_FAULTS_APP"

// An appSpec configures the app process.
type appSpec struct {
	Seed   int64
	Ledger string
	Policy Policy
	// Addrs has one listen address for each oncegate replica, so that the app can record
	// which replica sent a request.
	Addrs []string
}

// startApp starts the app by re-executing the test binary, whose TestMain calls [RunApp].
func startApp(t testing.TB, s appSpec) *testenv.Process {
	t.Helper()
	text, err := json.Marshal(s)
	if err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return testenv.Run(t, testenv.Command{
		Name: "app", Path: self, Env: append(os.Environ(), appEnv+"="+string(text)),
		Ready: func() error {
			c, err := net.Dial("tcp", s.Addrs[len(s.Addrs)-1])
			if err != nil {
				return err
			}
			return c.Close()
		},
	})
}

// RunApp runs the test app if startApp started this process, and then returns only on error.
// In any other process it returns false immediately.
func RunApp() (bool, error) {
	text := os.Getenv(appEnv)
	if text == "" {
		return false, nil
	}
	var s appSpec
	if err := json.Unmarshal([]byte(text), &s); err != nil {
		return true, err
	}
	runLog, err := openLedger(s.Ledger)
	if err != nil {
		return true, err
	}
	failed := make(chan error)
	for i, addr := range s.Addrs {
		l, err := net.Listen("tcp", addr)
		if err != nil {
			return true, err
		}
		go func() { failed <- (&app{s, runLog, i}).accept(l) }()
	}
	return true, <-failed
}

// An app is the test app's server for the requests of one oncegate replica.
type app struct {
	appSpec
	runLog *ledger
	gate   int
}

func (a *app) accept(l net.Listener) error {
	for {
		c, err := l.Accept()
		if err != nil {
			return err
		}
		go func() {
			defer c.Close()
			if err := a.serve(c.(*net.TCPConn)); err != nil {
				fmt.Fprintln(os.Stderr, "app:", err)
			}
		}()
	}
}

// serve handles a connection's requests. Like PHP, it keeps working if the client
// disconnects.
func (a *app) serve(c *net.TCPConn) error {
	in := bufio.NewReader(c)
	for {
		r, body, ok := readRequest(in)
		if !ok {
			return nil // the client closed the connection
		}
		run := &Run{ID: rand.Text()[:12], Gate: a.gate, Began: time.Now()}
		attempts, err := attemptsOf(r, body)
		if err != nil {
			return err
		}
		// The event with the highest number leads, so that a batch eventually succeeds.
		run.Event = slices.MaxFunc(slices.Sorted(maps.Keys(attempts)), func(x, y string) int { return attempts[x] - attempts[y] })
		run.Attempt = attempts[run.Event]
		run.name = r.Header.Get("Oncegate-Event")
		run.OutOfOrder = r.Header.Get("Oncegate-Out-Of-Order") != ""
		if err := a.runLog.recordBegin(run, attempts); err != nil {
			return err
		}
		if keepOpen, err := a.run(c, run); err != nil || !keepOpen {
			return err
		}
	}
}

// attemptsOf returns the attempt number of each of the request's events. In a whole batch, the events
// that are already done have the number 0. If a number is missing or no event is left to run, the
// first event gets -1, which the checker reports as a violation.
func attemptsOf(r *http.Request, body []byte) (map[string]int, error) {
	type event struct{ ID string }
	var content struct {
		event
		Events []event
	}
	if err := json.Unmarshal(body, &content); err != nil {
		return nil, err
	}
	events := content.Events
	if len(events) == 0 {
		events = []event{content.event}
	}
	numbers := strings.Fields(r.Header.Get("Oncegate-Attempt"))
	attempts := map[string]int{}
	highest := 0
	for i, number := range numbers[:min(len(numbers), len(events))] {
		if n, err := strconv.Atoi(number); err == nil {
			attempts[eventOf(events[i].ID)] = n
			highest = max(highest, n)
		}
	}
	if len(attempts) != len(events) || highest == 0 {
		attempts[eventOf(events[0].ID)] = -1
	}
	return attempts, nil
}

// readRequest reads a complete request and reports whether it succeeded.
func readRequest(in *bufio.Reader) (r *http.Request, body []byte, ok bool) {
	r, err := http.ReadRequest(in)
	if err == nil {
		body, err = io.ReadAll(r.Body)
	}
	return r, body, err == nil
}

// run performs the attempt's planned Behavior and reports whether the connection can be
// reused.
func (a *app) run(c *net.TCPConn, run *Run) (keepOpen bool, err error) {
	b := run.behavior(a.Seed)
	// Respond now and continue the work in the background.
	if b.Early {
		go func() {
			if _, err := a.work(b, run); err != nil {
				fmt.Fprintln(os.Stderr, "app:", err)
			}
		}()
		return respond(c, b, run), nil
	}
	finished, err := a.work(b, run)
	time.Sleep(b.Linger)
	return finished && err == nil && respond(c, b, run), err
}

// work simulates the handler and reports whether it finished within runLimit.
func (a *app) work(b Behavior, run *Run) (finished bool, err error) {
	time.Sleep(b.Work)
	if time.Since(run.Began) > runLimit {
		return false, a.runLog.recordEnd(run)
	}
	if b.Effect {
		if err := a.takeEffect(run); err != nil {
			return false, err
		}
	}
	return true, a.runLog.recordEnd(run)
}

func (a *app) takeEffect(run *Run) error {
	if a.Policy == Recorded {
		return a.runLog.recordEffectOnce(run)
	}
	return a.runLog.recordEffect(run)
}

// respond writes the planned response, or breaks the connection. It reports whether the
// connection can be reused.
func respond(c *net.TCPConn, behavior Behavior, run *Run) (keepOpen bool) {
	var b bytes.Buffer
	if behavior.Status != 0 {
		body := receipt(run.ID)
		fmt.Fprintf(&b, "HTTP/1.1 %d %s\r\n", behavior.Status, http.StatusText(behavior.Status))
		if behavior.Declined {
			b.WriteString("Retry-After: 0\r\n")
		}
		fmt.Fprintf(&b, "Content-Type: text/plain\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
	}
	switch behavior.Break {
	case "head":
		b.Truncate(20)
	case "body":
		b.Truncate(b.Len() - 9)
	}
	_, err := c.Write(b.Bytes())
	if behavior.Break == "reset" {
		_ = c.SetLinger(0) // so that Close sends a reset
	}
	if behavior.Break != "" {
		c.Close()
	}
	return err == nil && behavior.Break == ""
}

// receipt returns a run's unique response body.
func receipt(run string) string { return "receipt of run " + run + "\n" }
