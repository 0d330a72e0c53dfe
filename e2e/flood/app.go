package flood

import (
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"
)

// The formats of legitimate and forged event IDs.
var (
	legitID  = regexp.MustCompile(`90[0-9]{10}09`)
	forgedID = regexp.MustCompile(`66[0-9]{10}66`)
)

// An app records webhooks, and also serves pages, a large download and uploads.
type app struct {
	*httptest.Server

	mu     sync.Mutex // guards the fields below
	runs   map[string]int
	forged map[string]int // number of forged requests by path
}

const (
	appWork   = 2 * time.Millisecond // processing time per event
	largeFile = 16 << 20
)

func newApp(t testing.TB) *app {
	a := &app{runs: map[string]int{}, forged: map[string]int{}}
	a.Server = httptest.NewServer(a)
	t.Cleanup(a.CloseClientConnections)
	return a
}

func (a *app) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case strings.HasPrefix(r.URL.Path, "/hooks/"):
		a.event(w, r)
	case r.URL.Path == "/large":
		piece := make([]byte, 64<<10)
		for n := 0; n < largeFile; n += len(piece) {
			if _, err := w.Write(piece); err != nil {
				return // the client disconnected
			}
		}
	default:
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			return // the upload was interrupted
		}
		_, _ = io.WriteString(w, "done")
	}
}

// event records a webhook under the event ID found in its body or headers.
func (a *app) event(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	time.Sleep(appWork)
	text := string(body[:min(len(body), 16<<10)])
	for name, values := range r.Header {
		if !isSignature(name) { // a signature could match an ID by chance
			text += "\n" + strings.Join(values, "\n")
		}
	}
	a.mu.Lock()
	if id := legitID.FindString(text); id != "" && !forgedID.MatchString(text) {
		a.runs[id]++
	} else {
		a.forged[r.URL.Path]++
	}
	a.mu.Unlock()
	_, _ = io.WriteString(w, "taken")
}

func isSignature(header string) bool {
	return strings.Contains(strings.ToLower(header), "signature")
}

// results returns the number of runs per event, and of forged requests per path.
func (a *app) results() (runs, forged map[string]int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.runs, a.forged
}
