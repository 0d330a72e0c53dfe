package telemetry

import (
	"bytes"
	"log/slog"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// A blockedWriter blocks all writes until held is closed.
type blockedWriter struct {
	held chan struct{}
	mu   sync.Mutex // guards b
	b    bytes.Buffer
}

func (w *blockedWriter) Write(p []byte) (int, error) {
	<-w.held
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.b.Write(p)
}

// Logging does not block when the output does. Dropped lines are counted and reported, and
// the others stay in order.
func TestLogReaderStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reader := &blockedWriter{held: make(chan struct{})}
		w := NewLogWriter(reader)
		log := NewLogger(w, slog.LevelInfo)
		began := time.Now()
		for i := range maxLines + 1000 {
			log.Info("delivery", "n", i)
		}
		if took := time.Since(began); took != 0 {
			t.Errorf("logging took %s", took)
		}
		if lost := w.lost.Load(); lost < 900 || lost > 1000 {
			t.Errorf("Lost() = %d, want 900 to 1000", lost)
		}
		close(reader.held)
		synctest.Wait()
		log.Info("after")
		w.Close(time.Second)
		lines := strings.Split(strings.TrimSpace(reader.b.String()), "\n")
		if !strings.Contains(lines[0], `"n":0}`) || !strings.Contains(lines[len(lines)-1], "after") {
			t.Errorf("first line %s, last line %s", lines[0], lines[len(lines)-1])
		}
		if got := strings.Count(reader.b.String(), "dropped log lines"); got != 1 {
			t.Errorf("got %d warnings about dropped lines, want 1", got)
		}
		if want := maxLines + 1000 - int(w.lost.Load()) + 2; len(lines) != want {
			t.Errorf("got %d lines, want %d", len(lines), want)
		}
	})
}

// A LogWriter limits the bytes that it buffers as well as the number of lines, so a few very
// large lines fill its buffer.
func TestLogOfLargeLines(t *testing.T) {
	reader := &blockedWriter{held: make(chan struct{})}
	w := NewLogWriter(reader)
	line := bytes.Repeat([]byte("x"), 1<<20)
	for range 10 {
		if n, err := w.Write(line); n != len(line) || err != nil {
			t.Errorf("Write = %d, %v; want %d, nil", n, err, len(line))
		}
	}
	if lost := w.lost.Load(); lost != 6 {
		t.Errorf("Lost() = %d, want 6", lost)
	}
	close(reader.held)
	w.Close(time.Minute)
	if reader.b.Len() < 4<<20 {
		t.Errorf("wrote %d bytes, want at least 4 MiB", reader.b.Len())
	}
}

// A fullDisk fails all writes until hasSpace is set.
type fullDisk struct {
	hasSpace bool
	b        bytes.Buffer
}

func (d *fullDisk) Write(p []byte) (int, error) {
	if !d.hasSpace {
		return 0, syscall.ENOSPC
	}
	return d.b.Write(p)
}

// Lines that fail to be written are counted and reported as dropped.
func TestLogOnFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &fullDisk{}
		w := NewLogWriter(disk)
		for range 3 {
			_, _ = w.Write([]byte("lost\n"))
		}
		synctest.Wait()
		disk.hasSpace = true
		_, _ = w.Write([]byte("kept\n"))
		w.Close(time.Second)
		if got := w.lost.Load(); got != 3 {
			t.Errorf("lost %d lines, want 3", got)
		}
		text := disk.b.String()
		if want := "kept\n{"; !strings.HasPrefix(text, want) {
			t.Errorf("log = %q, want the prefix %q", text, want)
		}
		if want := `"lines":3`; !strings.Contains(text, want) {
			t.Errorf("log = %q, want it to contain %q", text, want)
		}
	})
}

// Close returns even if the output is blocked.
func TestLogClosesWithoutReader(t *testing.T) {
	reader := &blockedWriter{held: make(chan struct{})}
	w := NewLogWriter(reader)
	_, _ = w.Write([]byte("line\n"))
	w.Close(time.Millisecond)
	close(reader.held)
	w.Close(time.Minute)
	if reader.b.String() != "line\n" {
		t.Errorf("log = %q, want the buffered line", reader.b.String())
	}
}
