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

func TestOneAfterTheOther(t *testing.T) {
	r := newRig(t, echo)
	large := strings.Repeat("b", 100<<10)
	const folded = "GET /odd HTTP/1.1\r\nHost: h\r\nA: b\r\n c\r\n\r\n"
	for name, c := range map[string]struct {
		sent string
		want []string
	}{
		"pipelined":                  {posting("/1", "a") + posting("/2", "b"), []string{"front /1 a", "front /2 b"}},
		"a line's end after a POST":  {posting("/1", "a") + "\r\n" + posting("/2", "b"), []string{"front /1 a", "front /2 b"}},
		"a body beyond the buffer":   {posting("/1", large) + posting("/2", "b"), []string{"front /1 " + large, "front /2 b"}},
		"a head beyond the buffer":   {posting("/"+large[:9000], "a"), []string{"net/http /" + large[:9000] + " a"}},
		"handed over, bytes and all": {posting("/1", "a") + folded + posting("/3", "c"), []string{"front /1 a", "net/http /odd ", "net/http /3 c"}},
	} {
		t.Run(name, func(t *testing.T) {
			client := testenv.Dial(t, r.addr)
			io.WriteString(client, c.sent)
			wantAnswers(t, client, c.want...)
		})
	}
}

func TestUnreadBody(t *testing.T) {
	bodies := make(chan io.Reader, 4)
	r := newRig(t, func(w http.ResponseWriter, r *http.Request) {
		bodies <- r.Body
		io.WriteString(w, r.RequestURI)
	})
	whole := posting("/1", posting("/smuggled", ""))
	t.Run("S17 one that has come is no request, nor anybody's to read later", func(t *testing.T) {
		c := testenv.Dial(t, r.addr)
		io.WriteString(c, whole+posting("/2", ""))
		wantAnswers(t, c, "/1", "/2")
		if late, err := io.ReadAll(<-bodies); len(late) > 0 || err == nil {
			t.Errorf("read after the handler had returned: %q, %v", late, err)
		}
	})
	t.Run("S17 one that is still to come ends the connection", func(t *testing.T) {
		c := testenv.Dial(t, r.addr)
		head, body, _ := strings.Cut(whole, "\r\n\r\n")
		io.WriteString(c, head+"\r\n\r\n")
		if answer, _ := c.ReadResponse(t); !answer.Close {
			t.Error("the answer does not say that it is the last")
		}
		io.WriteString(c, body)
		c.WantClosed(t)
	})
}

func TestLastByteOfABody(t *testing.T) {
	r := newRig(t, echo)
	io.WriteString(testenv.Dial(t, r.addr), strings.TrimSuffix(posting("/", "ab"), "b"))
	for end := time.Now().Add(20 * time.Second); !r.EvictStalled(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("S09 who keeps back one byte is not seen to stall")
		}
	}
}

func TestWatch(t *testing.T) {
	t.Run("a client that leaves ends the context", func(t *testing.T) {
		left := make(chan struct{})
		r := newRig(t, func(_ http.ResponseWriter, r *http.Request) {
			<-r.Context().Done()
			close(left)
		})
		c := testenv.Dial(t, r.addr)
		c.Get("/")
		c.Close()
		select {
		case <-left:
		case <-time.After(time.Minute):
			t.Error("nobody has noticed")
		}
	})
	t.Run("a client that stays is served on, and loses no byte", func(t *testing.T) {
		answer := make(chan struct{})
		r := newRig(t, func(w http.ResponseWriter, r *http.Request) {
			<-answer
			fmt.Fprint(w, r.Method, r.RequestURI, r.Context().Err())
		})
		c := testenv.Dial(t, r.addr)
		c.Get("/1")
		r.awaitPhase(t, watched)
		answer <- struct{}{}
		wantAnswers(t, c, "GET/1<nil>")
		c.Get("/2")
		r.awaitPhase(t, watched)
		c.Get("/3")
		r.awaitWatchedByte()
		close(answer)
		wantAnswers(t, c, "GET/2<nil>", "GET/3<nil>")
	})
}

// The watch reads one byte, which may be half of the line's end that follows a POST.
func TestLineEndAfterASlowPost(t *testing.T) {
	answer := make(chan struct{})
	r := newRig(t, func(w http.ResponseWriter, r *http.Request) {
		<-answer
		echo(w, r)
	})
	c := testenv.Dial(t, r.addr)
	io.WriteString(c, posting("/1", "a"))
	r.awaitPhase(t, watched)
	io.WriteString(c, "\r\n")
	r.awaitWatchedByte()
	close(answer)
	io.WriteString(c, posting("/2", "b"))
	wantAnswers(t, c, "front /1 a", "front /2 b")
}

func TestShutdown(t *testing.T) {
	answer := make(chan struct{})
	r := newRig(t, func(_ http.ResponseWriter, r *http.Request) {
		if r.RequestURI == "/slow" {
			<-answer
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
		t.Error("B67 it has not waited for the request in flight")
	}
	close(answer)
	if last, _ := busy.ReadResponse(t); !last.Close {
		t.Error("the answer does not say that it is the last")
	}
	busy.Close()
	if err := <-down; err != nil {
		t.Error(err)
	}
}
