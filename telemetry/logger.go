package telemetry

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"sync/atomic"
	"time"
)

// ParseLevel returns the named level. An empty name means info.
func ParseLevel(name string) (slog.Level, error) {
	var level slog.Level
	if name != "" && level.UnmarshalText([]byte(name)) != nil {
		return 0, fmt.Errorf("invalid log level: %q; use debug, info, warn or error", name)
	}
	return level, nil
}

// NewTextLogger returns a logger that writes human-readable lines to w, one per Write call.
// It omits the details of a delivery that only a log search needs. Unprintable characters are
// escaped.
//
//	14:02:31 INFO delivery route=stripe result=fresh status=200 key=evt_1 took=35ms
func NewTextLogger(w io.Writer, level slog.Leveler) *slog.Logger {
	return slog.New(slog.NewTextHandler(unlabelled{w}, &slog.HandlerOptions{Level: level, ReplaceAttr: forPeople}))
}

func forPeople(_ []string, a slog.Attr) slog.Attr {
	switch a.Key {
	case slog.TimeKey:
		return slog.String(a.Key, a.Value.Time().Format(time.TimeOnly))
	case "total_us":
		return slog.Duration("took", (time.Duration(a.Value.Int64()) * time.Microsecond).Round(time.Millisecond))
	case "waited_us", "claim_us", "upstream_us", "settle_us", "age_s", "provider", "state", "trace_id":
		return slog.Attr{}
	}
	return a
}

// unlabelled removes the labels of the three values with which a slog.TextHandler starts a line.
type unlabelled struct{ to io.Writer }

func (u unlabelled) Write(line []byte) (int, error) {
	short := line
	for _, label := range []string{"time=", "level=", "msg="} {
		short = bytes.Replace(short, []byte(label), nil, 1)
	}
	_, err := u.to.Write(short)
	return len(line), err
}

// NewLogger returns a logger that writes JSON lines to w, one per Write call.
func NewLogger(w io.Writer, level slog.Leveler) *slog.Logger {
	return slog.New(slog.NewJSONHandler(w, &slog.HandlerOptions{Level: level}))
}

// A LogWriter writes log lines in the background, so that a blocked terminal, pipe or disk
// cannot block requests. If its buffer is full, it drops lines and later logs how many. It
// is safe for concurrent use.
type LogWriter struct {
	to     io.Writer
	lines  chan []byte
	size   atomic.Int64 // buffered bytes
	lost   atomic.Int64
	end    chan struct{}
	ended  chan struct{}
	closed atomic.Bool
}

// Limits of the buffer.
const (
	maxLines    = 8192
	maxLogBytes = 4 << 20
)

// NewLogWriter returns a LogWriter for the given destination. The caller must close it.
func NewLogWriter(to io.Writer) *LogWriter {
	w := &LogWriter{to: to, lines: make(chan []byte, maxLines), end: make(chan struct{}), ended: make(chan struct{})}
	go w.run()
	return w
}

// Write buffers one line, or drops it if the buffer is full. It never blocks or fails.
func (w *LogWriter) Write(line []byte) (int, error) {
	n := int64(len(line))
	if w.size.Add(n) <= maxLogBytes {
		select {
		case w.lines <- bytes.Clone(line):
			return len(line), nil
		default:
		}
	}
	w.size.Add(-n)
	w.lost.Add(1)
	return len(line), nil
}

// Close waits up to limit for the buffered lines to be written. If the output is still
// blocked then, Close returns and leaves the background goroutine running.
func (w *LogWriter) Close(limit time.Duration) {
	if w.closed.CompareAndSwap(false, true) {
		close(w.end)
	}
	select {
	case <-w.ended:
	case <-time.After(limit):
	}
}

func (w *LogWriter) run() {
	defer close(w.ended)
	reported := int64(0)
	for {
		select {
		case line := <-w.lines:
			w.write(line, &reported)
		case <-w.end:
			if len(w.lines) == 0 {
				return
			}
		}
	}
}

// write writes a line, followed by a warning if lines were dropped. A write error cannot be
// logged, so it only counts as a dropped line.
func (w *LogWriter) write(line []byte, reported *int64) {
	_, err := w.to.Write(line)
	w.size.Add(-int64(len(line)))
	if err != nil {
		w.lost.Add(1)
		return
	}
	if lost := w.lost.Load(); lost > *reported && w.size.Load() < maxLogBytes/2 {
		notice, err := json.Marshal(map[string]any{
			"time": time.Now().Format(time.RFC3339Nano), "level": "WARN",
			"msg": "dropped log lines because the output was blocked", "lines": lost - *reported,
		})
		if err == nil {
			_, _ = w.to.Write(append(notice, '\n'))
		}
		*reported = lost
	}
}
