package faults

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// A witnessServer is an HTTP witness that looks events up in the app's record of its runs.
// It never gives a wrong result, but may fail or respond slowly.
type witnessServer struct {
	*httptest.Server
	ledger   string
	yes, no  atomic.Int64
	failures atomic.Int64
	mu       sync.Mutex // guards rng
	rng      *rand.Rand
	flaky    bool
}

func newWitnessServer(t testing.TB, host, ledger string, rng *rand.Rand, flaky bool) *witnessServer {
	w := &witnessServer{ledger: ledger, rng: rng, flaky: flaky}
	l, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		t.Fatal(err)
	}
	w.Server = &httptest.Server{Listener: l, Config: &http.Server{Handler: http.HandlerFunc(w.serve)}}
	w.Start()
	t.Cleanup(w.Close)
	return w
}

func (w *witnessServer) serve(out http.ResponseWriter, r *http.Request) {
	w.mu.Lock()
	fails := w.flaky && w.rng.IntN(10) == 0
	slow := w.flaky && w.rng.IntN(10) == 0
	w.mu.Unlock()
	if fails {
		w.failures.Add(1)
		http.Error(out, "injected failure", http.StatusInternalServerError)
		return
	}
	happened, err := effects(w.ledger)
	if slow {
		time.Sleep(300 * ms) // the result may be stale when it arrives
	}
	switch {
	case err != nil:
		http.Error(out, err.Error(), http.StatusInternalServerError)
	case happened[strings.TrimPrefix(r.URL.Path, "/effects/")]:
		w.yes.Add(1)
		fmt.Fprint(out, "yes")
	default:
		w.no.Add(1)
		fmt.Fprint(out, "no")
	}
}
