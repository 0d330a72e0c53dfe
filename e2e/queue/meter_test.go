package queue

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

// A meter is an app that spends 1 ms on each message and measures throughput. The first
// quarter of the messages is a warm-up.
type meter struct {
	*httptest.Server
	total    int64
	handled  atomic.Int64
	from, to atomic.Pointer[reading]
}

func newMeter(t *testing.T, workers, total int) *meter {
	m, pool := &meter{total: int64(total)}, make(chan struct{}, workers)
	m.Server = httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		pool <- struct{}{}
		time.Sleep(time.Millisecond)
		<-pool
		switch m.handled.Add(1) {
		case m.total / 4:
			m.from.Store(readClocks(t))
		case m.total:
			m.to.Store(readClocks(t))
		}
	}))
	t.Cleanup(m.Close)
	return m
}

// A reading samples the whole machine's CPU use, so it includes the app and the broker.
type reading struct {
	at    time.Time
	cores int
	idle  time.Duration // of all cores, since boot
}

func readClocks(t *testing.T) *reading {
	var busy, idle, iowait int64 // in hundredths of a second
	stat, err := os.ReadFile("/proc/stat")
	if err == nil {
		_, err = fmt.Sscanf(string(stat), "cpu %d %d %d %d %d", &busy, &busy, &busy, &idle, &iowait)
	}
	if err != nil {
		t.Error(err)
	}
	return &reading{time.Now(), strings.Count(string(stat), "\ncpu"), time.Duration(idle+iowait) * 10 * time.Millisecond}
}

// A measurement is the result of one run.
type measurement struct {
	rate  float64 // messages a second
	cores float64 // average number of busy cores
}

func (m measurement) String() string {
	return fmt.Sprintf("%.0f | %.0f (%.1f)", m.rate, 1e6*m.cores/m.rate, m.cores)
}

func (m *meter) measure(t *testing.T) measurement {
	testenv.EventuallyWithin(t, limit, "all are handled", func() bool { return m.from.Load() != nil && m.to.Load() != nil })
	return between(m.from.Load(), m.to.Load(), m.total-m.total/4)
}

func between(from, to *reading, messages int64) measurement {
	seconds := to.at.Sub(from.at).Seconds()
	return measurement{float64(messages) / seconds, float64(to.cores) - (to.idle-from.idle).Seconds()/seconds}
}
