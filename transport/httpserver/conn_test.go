package httpserver

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

func posting(target, body string) string {
	return fmt.Sprintf("POST %s HTTP/1.1\r\nHost: h\r\nContent-Length: %d\r\n\r\n%s", target, len(body), body)
}

func TestPipelining(t *testing.T) {
	r := newFixture(t, echo)
	large := strings.Repeat("b", 100<<10)
	const folded = "GET /odd HTTP/1.1\r\nHost: h\r\nA: b\r\n c\r\n\r\n"
	for name, c := range map[string]struct {
		sent string
		want []string
	}{
		"pipelined":                        {posting("/1", "a") + posting("/2", "b"), []string{"builtin /1 a", "builtin /2 b"}},
		"extra CRLF after a POST":          {posting("/1", "a") + "\r\n" + posting("/2", "b"), []string{"builtin /1 a", "builtin /2 b"}},
		"body larger than the buffer":      {posting("/1", large) + posting("/2", "b"), []string{"builtin /1 " + large, "builtin /2 b"}},
		"headers larger than the buffer":   {posting("/"+large[:9000], "a"), []string{"net/http /" + large[:9000] + " a"}},
		"handover keeps buffered requests": {posting("/1", "a") + folded + posting("/3", "c"), []string{"builtin /1 a", "net/http /odd ", "net/http /3 c"}},
	} {
		t.Run(name, func(t *testing.T) {
			client := testenv.Dial(t, r.addr)
			io.WriteString(client, c.sent)
			wantResponses(t, client, c.want...)
		})
	}
}

func TestUnreadBody(t *testing.T) {
	bodies := make(chan io.Reader, 4)
	r := newFixture(t, func(w http.ResponseWriter, r *http.Request) {
		bodies <- r.Body
		io.WriteString(w, r.RequestURI)
	})
	whole := posting("/1", posting("/smuggled", ""))
	t.Run("a buffered body is discarded", func(t *testing.T) {
		c := testenv.Dial(t, r.addr)
		io.WriteString(c, whole+posting("/2", ""))
		wantResponses(t, c, "/1", "/2")
		if late, err := io.ReadAll(<-bodies); len(late) > 0 || err == nil {
			t.Errorf("read after the handler had returned: %q, %v", late, err)
		}
	})
	t.Run("an incomplete body closes the connection", func(t *testing.T) {
		c := testenv.Dial(t, r.addr)
		head, body, _ := strings.Cut(whole, "\r\n\r\n")
		io.WriteString(c, head+"\r\n\r\n")
		if reply, _ := c.ReadResponse(t); !reply.Close {
			t.Error("the response lacks Connection: close")
		}
		io.WriteString(c, body)
		c.WantClosed(t)
	})
}

func TestLastByteOfABody(t *testing.T) {
	r := newFixture(t, echo)
	io.WriteString(testenv.Dial(t, r.addr), strings.TrimSuffix(posting("/", "ab"), "b"))
	for end := time.Now().Add(20 * time.Second); !r.EvictStalled(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("a client that withheld the last byte was not evicted")
		}
	}
}

func TestWatch(t *testing.T) {
	t.Run("a disconnect cancels the context", func(t *testing.T) {
		left := make(chan struct{})
		r := newFixture(t, func(_ http.ResponseWriter, r *http.Request) {
			<-r.Context().Done()
			close(left)
		})
		c := testenv.Dial(t, r.addr)
		c.Get("/")
		c.Close()
		select {
		case <-left:
		case <-time.After(time.Minute):
			t.Error("the context was not canceled")
		}
	})
	t.Run("watching loses no data from the next request", func(t *testing.T) {
		reply := make(chan struct{})
		r := newFixture(t, func(w http.ResponseWriter, r *http.Request) {
			<-reply
			fmt.Fprint(w, r.Method, r.RequestURI, r.Context().Err())
		})
		c := testenv.Dial(t, r.addr)
		c.Get("/1")
		r.awaitPhase(t, watched)
		reply <- struct{}{}
		wantResponses(t, c, "GET/1<nil>")
		c.Get("/2")
		r.awaitPhase(t, watched)
		c.Get("/3")
		r.awaitWatchedByte()
		close(reply)
		wantResponses(t, c, "GET/2<nil>", "GET/3<nil>")
	})
}

// Some clients send an extra CRLF after a POST. During a slow request, the one-byte read
// that detects disconnects may consume the CR. The next request must still be parsed
// correctly.
func TestLineEndAfterASlowPost(t *testing.T) {
	reply := make(chan struct{})
	r := newFixture(t, func(w http.ResponseWriter, r *http.Request) {
		<-reply
		echo(w, r)
	})
	c := testenv.Dial(t, r.addr)
	io.WriteString(c, posting("/1", "a"))
	r.awaitPhase(t, watched)
	io.WriteString(c, "\r\n")
	r.awaitWatchedByte()
	close(reply)
	io.WriteString(c, posting("/2", "b"))
	wantResponses(t, c, "builtin /1 a", "builtin /2 b")
}

func TestShutdown(t *testing.T) {
	reply := make(chan struct{})
	r := newFixture(t, func(_ http.ResponseWriter, r *http.Request) {
		if r.RequestURI == "/slow" {
			<-reply
		}
	})
	kept, busy := testenv.Dial(t, r.addr), testenv.Dial(t, r.addr)
	kept.Get("/")
	kept.ReadResponse(t)
	r.awaitPhase(t, idle)
	busy.Get("/slow")
	r.awaitPhase(t, watched)
	down := make(chan error, 1)
	go func() { down <- r.Shutdown(t.Context()) }()
	kept.WantClosed(t)
	if len(down) > 0 {
		t.Error("Shutdown returned while a request was in flight")
	}
	close(reply)
	if last, _ := busy.ReadResponse(t); !last.Close {
		t.Error("the response lacks Connection: close")
	}
	busy.Close()
	if err := <-down; err != nil {
		t.Error(err)
	}
}
