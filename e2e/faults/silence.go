package faults

import (
	"bytes"
	"maps"
	"net"
)

// A Silence is a fault in which a Wire's open connections stop carrying data in both directions, and
// are never closed. New connections work. This happens when an address moves to another host, or a
// firewall forgets its connections.
type Silence struct {
	// At selects the request at which the silence begins. One connection must send these texts in this
	// order, and the request is the one that contains the last of them.
	At []string
	// Delivered is true if that request still reaches the server, so that only its reply is lost.
	Delivered bool
}

// A trap is a Silence that has not begun.
type trap struct {
	Silence
	found map[net.Conn]int // how many texts of At each connection has sent
	begun chan struct{}
}

// Silence makes the Wire wait for the request that s selects. It returns a channel that is closed
// when the silence begins.
func (w *Wire) Silence(s Silence) (begun <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.trap = &trap{Silence: s, found: map[net.Conn]int{}, begun: make(chan struct{})}
	return w.trap.begun
}

// swallows reports whether data that arrived on from must be discarded. It begins the silence if
// data is the request that the Wire waits for.
func (w *Wire) swallows(from net.Conn, data []byte) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.silent[from] {
		return true
	}
	t := w.trap
	if t == nil || !t.springs(from, data) {
		return false
	}
	w.trap = nil
	maps.Copy(w.silent, w.conns)
	close(t.begun)
	return !t.Delivered
}

// springs reports whether data completes the texts that the trap waits for.
func (t *trap) springs(from net.Conn, data []byte) bool {
	for _, text := range t.At[t.found[from]:] {
		var found bool
		if _, data, found = bytes.Cut(data, []byte(text)); !found {
			return false
		}
		t.found[from]++
	}
	return true
}
