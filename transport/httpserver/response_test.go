package httpserver

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

// responding returns a handler that sends a fixed response. header contains name-value
// pairs.
func responding(status int, body string, header ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header()["Date"], w.Header()["Content-Type"] = nil, nil
		for pair := range slices.Chunk(header, 2) {
			w.Header()[pair[0]] = append(w.Header()[pair[0]], pair[1])
		}
		w.WriteHeader(status)
		http.NewResponseController(w).Flush()
		io.WriteString(w, body)
	}
}

// transcript sends a request twice on one connection and describes the responses.
func transcript(t *testing.T, addr, method string) string {
	c := testenv.Dial(t, addr)
	fmt.Fprintf(c, "%s / HTTP/1.1\r\nHost: h\r\n\r\n%[1]s / HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n", method)
	var text strings.Builder
	for {
		r, err := http.ReadResponse(c.Reader, &http.Request{Method: method})
		if err != nil {
			return text.String() + err.Error()
		}
		body, err := io.ReadAll(r.Body)
		fmt.Fprintf(&text, "%s %q %v %v %x %v %v\n", r.Status, r.Header, r.TransferEncoding, r.Close, sha256.Sum256(body), r.Trailer, err)
	}
}

func TestResponsesMatchNetHTTP(t *testing.T) {
	for name, h := range map[string]http.HandlerFunc{
		"a length":          responding(200, "abc", "Content-Length", "3", "Set-Cookie", "b", "Set-Cookie", "a"),
		"no length":         responding(200, strings.Repeat("b", 100<<10)),
		"empty body":        responding(200, ""),
		"too short":         responding(200, "ab", "Content-Length", "3"),
		"too long":          responding(200, "abcd", "Content-Length", "3"),
		"204":               responding(204, "abc", "Content-Length", "3"),
		"304":               responding(304, "abc", "Content-Length", "3", "Content-Type", "a/b"),
		"an unknown status": responding(799, "abc"),
		"Connection: close": responding(200, "abc", "Connection", "close"),
		"header injection":  responding(200, "abc", "A", "b\r\nC: d", "E\r\nF", "g"),
		"large headers":     responding(200, "abc", "A", strings.Repeat("b", 60<<10)),
		"early hints": func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Link", "</a>")
			w.WriteHeader(http.StatusEarlyHints)
			responding(200, "abc")(w, r)
		},
		"trailers": func(w http.ResponseWriter, r *http.Request) {
			responding(200, "abc", "Trailer", "a")(w, r)
			w.Header().Set("A", "announced")
			w.Header().Set(http.TrailerPrefix+"B", "not announced")
		},
		"aborted": func(w http.ResponseWriter, r *http.Request) {
			responding(200, "")(w, r)
			panic(http.ErrAbortHandler)
		},
		"hijacked": func(w http.ResponseWriter, _ *http.Request) {
			c, _, _ := http.NewResponseController(w).Hijack()
			io.WriteString(c, "HTTP/1.1 200 Mine\r\n\r\nabc")
			c.Close()
		},
	} {
		t.Run(name, func(t *testing.T) {
			own, theirs := newFixture(t, h), httptest.NewServer(h)
			defer theirs.Close()
			for _, method := range []string{"GET", "HEAD"} {
				if got, want := transcript(t, own.addr, method), transcript(t, theirs.Listener.Addr().String(), method); got != want {
					t.Errorf("%s:\n%.900s\nand from net/http:\n%.900s", method, got, want)
				}
			}
		})
	}
}

func TestWriteDeadlineIsPerResponse(t *testing.T) {
	r := newFixture(t, func(w http.ResponseWriter, req *http.Request) {
		if in, err := time.ParseDuration(req.URL.RawQuery); err == nil {
			_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(in))
		}
		io.WriteString(w, "whole")
	})
	c := testenv.Dial(t, r.addr)
	for _, in := range []string{"1h", "1h", "never", "2h"} {
		fmt.Fprintf(c, "GET /?%s HTTP/1.1\r\nHost: h\r\n\r\n", in)
		wantResponses(t, c, "whole")
	}
	fmt.Fprint(c, "GET /?-1s HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n")
	if late, _ := io.ReadAll(c); len(late) > 0 {
		t.Errorf("received %q after the write deadline", late)
	}
}
