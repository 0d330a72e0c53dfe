package httpserver

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/transport/inflight"
)

// A pipeListener accepts in-memory connections, which work with a fake clock.
type pipeListener chan net.Conn

func (l pipeListener) Accept() (net.Conn, error) {
	if c, ok := <-l; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (l pipeListener) Close() error   { close(l); return nil }
func (l pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

// dial connects and sends text in the background.
func (l pipeListener) dial(t *testing.T, text string) net.Conn {
	client, server := net.Pipe()
	t.Cleanup(func() { client.Close() })
	l <- server
	if text != "" {
		go io.WriteString(client, text)
	}
	return client
}

// bubble runs a test with a fake clock, and a server that ignores request bodies.
func bubble(t *testing.T, test func(*testing.T, pipeListener, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		l := make(pipeListener, 1)
		test(t, l, newFixtureOn(t, l, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) }))
	})
}

func readResponse(t *testing.T, c net.Conn) *http.Response {
	t.Helper()
	response, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatal(err)
	}
	return response
}

const get = "GET / HTTP/1.1\r\nHost: h\r\n\r\n"

// Browsers and load balancers open connections before they need them.
func TestFirstRequestMayArriveLate(t *testing.T) {
	bubble(t, func(t *testing.T, l pipeListener, _ *fixture) {
		c := l.dial(t, "")
		time.Sleep(59 * time.Second)
		go io.WriteString(c, get)
		if response := readResponse(t, c); response.StatusCode != http.StatusNoContent {
			t.Errorf("got %s", response.Status)
		}
	})
}

func TestSlowClientsAreCutOff(t *testing.T) {
	for name, c := range map[string]struct {
		sent   string
		reads  bool
		within time.Duration
	}{
		"no data":                         {"", true, headerTimeout},
		"incomplete headers":              {"GET / HTTP/1.1\r\nHo", true, headerTimeout},
		"an incomplete second request":    {get + "GET / HTTP/1.1\r\nHo", true, headerTimeout},
		"a body that the handler ignores": {strings.TrimSuffix(posting("/", "ab"), "b"), true, bodyTimeout},
		"idle after a request":            {get, true, idleTimeout},
		"a response that is never read":   {get, false, flushTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, l pipeListener, _ *fixture) {
				client := l.dial(t, c.sent)
				if c.reads {
					go io.Copy(io.Discard, client)
				}
				time.Sleep(c.within + time.Second)
				if client.SetDeadline(time.Time{}) == nil { // fails on a closed pipe
					t.Error("the connection is still open")
				}
			})
		})
	}
}

func TestConnectionsBeyondTheLimitWait(t *testing.T) {
	bubble(t, func(t *testing.T, l pipeListener, f *fixture) {
		var last net.Conn
		for range inflight.MaxConnections {
			last = l.dial(t, "")
		}
		waiting := l.dial(t, get)
		synctest.Wait()
		if len(l) == 0 {
			t.Error("a connection beyond the limit was accepted")
		}
		if !strings.Contains(f.log.String(), "too many open connections") {
			t.Errorf("the log lacks a warning: %q", f.log)
		}
		last.Close()
		synctest.Wait()
		if len(l) > 0 {
			t.Error("the closed connection still counts against the limit")
		}
		readResponse(t, waiting)
	})
}

func TestIdleConnectionsAreLimited(t *testing.T) {
	bubble(t, func(t *testing.T, l pipeListener, _ *fixture) {
		var last net.Conn
		for i := range inflight.MaxKeepAlive {
			last = l.dial(t, get)
			if readResponse(t, last).Close {
				t.Fatalf("connection %d was closed", i)
			}
		}
		if !readResponse(t, l.dial(t, get)).Close {
			t.Error("a connection beyond the limit was kept open")
		}
		last.Close()
		synctest.Wait()
		if readResponse(t, l.dial(t, get)).Close {
			t.Error("the closed connection still counts against the limit")
		}
	})
}

func TestLargeHeadersShareLimitedMemory(t *testing.T) {
	const begin = "GET / HTTP/1.1\r\nHost: h\r\n"
	cookie := func(size int) string { return begin + "Cookie: " + strings.Repeat("c", size) }
	for name, stalled := range map[string]string{
		"a long line":          cookie(60_000),
		"many lines":           begin + strings.Repeat("A:\r\n", 500),
		"after faulty framing": begin + "Content-Length:\r\n 1\r\nCookie: " + strings.Repeat("c", 60_000),
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, l pipeListener, _ *fixture) {
				wantStatus := func(cookieSize, want int) {
					t.Helper()
					if got := readResponse(t, l.dial(t, cookie(cookieSize)+"\r\n\r\n")).StatusCode; got != want {
						t.Errorf("a cookie of %d bytes: got status %d, want %d", cookieSize, got, want)
					}
				}
				for range sharedHeaderMemory / 50_000 {
					go io.Copy(io.Discard, l.dial(t, stalled))
					synctest.Wait()
				}
				wantStatus(7_000, http.StatusNoContent)
				wantStatus(65_000, http.StatusBadRequest)
				time.Sleep(headerTimeout + time.Second)
				wantStatus(65_000, http.StatusNoContent)
			})
		})
	}
}

// If the server read on after dropping part of the headers, it could take the body for another
// request.
func TestRefusedHeadersEndTheConnection(t *testing.T) {
	bubble(t, func(t *testing.T, l pipeListener, f *fixture) {
		if !f.headerMemory.TryAcquire(sharedHeaderMemory) {
			t.Fatal("header memory is in use")
		}
		const body = "\r\n" + get
		c := l.dial(t, "")
		go func() {
			io.WriteString(c, "POST / HTTP/1.1\r\nHost: h\r\nCookie: "+strings.Repeat("c", freeHeaderMemory-1000))
			io.WriteString(c, fmt.Sprintf("%s\r\nContent-Length: %d\r\n\r\n", strings.Repeat("c", 2000), len(body)))
			io.WriteString(c, body)
		}()
		responses, _ := io.ReadAll(c)
		if !bytes.HasPrefix(responses, []byte("HTTP/1.1 400 ")) || bytes.Count(responses, []byte("HTTP/1.1 ")) != 1 {
			t.Errorf("got %q, want one response with status 400", responses)
		}
	})
}

// Short lines need much more memory than their length suggests, so a few requests could
// otherwise take all of it.
func TestHeaderLinesAreLimited(t *testing.T) {
	bubble(t, func(t *testing.T, l pipeListener, _ *fixture) {
		// net/http itself rejects more than 500 lines, with status 431.
		for _, c := range []struct{ lines, length, want int }{
			{490, 0, http.StatusNoContent},
			{1500, 0, http.StatusBadRequest},
			{49, 1000, http.StatusNoContent},
			{490, 100, http.StatusBadRequest}, // the same text in more lines
		} {
			line := "A:" + strings.Repeat("a", c.length) + "\r\n"
			request := "GET / HTTP/1.1\r\nHost: h\r\n" + strings.Repeat(line, c.lines) + "\r\n"
			if got := readResponse(t, l.dial(t, request)).StatusCode; got != c.want {
				t.Errorf("%d lines of %d bytes: got status %d, want %d", c.lines, c.length, got, c.want)
			}
		}
	})
}
