package proxy_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/memstore"
)

func TestReplayedHeaders(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		t.Run("headers specific to one exchange are not replayed", func(t *testing.T) {
			const canary = "CANARY"
			once := []string{
				"Set-Cookie: laravel_session=" + canary, "Set-Cookie: XSRF-TOKEN=" + canary, "WWW-Authenticate: Basic " + canary,
				"Authorization: Bearer " + canary, "Age: 7", "X-Request-Id: " + canary,
				"X-RateLimit-Remaining: " + canary, "Traceparent: " + canary, "Server: " + canary, "X-Powered-By: " + canary,
				"Date: Thu, 01 Jan 1970 00:00:00 GMT", "Idempotent-Replayed: " + canary, "Retry-After: 7",
			}
			stored := []string{"Location: /orders/1", "Etag: \"v1\"", "Content-Type: text/x-odd; charset=latin1", "Content-Language: de", "Vary: Accept", "Cache-Control: private"}
			response := "HTTP/1.1 201 Created\r\n" + strings.Join(append(slices.Clone(once), stored...), "\r\n") +
				"\r\nConnection: X-A\r\nX-A: " + canary + "\r\nContent-Length: 2\r\n\r\nok"
			raw := newRawApp(t, always(response))
			f := startFixture(t, raw.url, open(t), "namespace: shop\n"+acmeRoute(jsonID))
			first := f.expect(f.acme(`{"id":"evt_1"}`), 201, "fresh")
			second := f.expect(f.acme(`{"id":"evt_1"}`), 201, "replay")
			for _, line := range append(slices.Clone(once), stored...) {
				name, value, _ := strings.Cut(line, ": ")
				name = http.CanonicalHeaderKey(name)
				if !slices.Contains(first.header[name], value) {
					t.Errorf("the first response lacks %s: %q", line, first.header[name])
				}
				if got := slices.Contains(second.header[name], value); got != slices.Contains(stored, line) {
					t.Errorf("replayed header %s = %q", name, second.header[name])
				}
			}
			if first.header["X-A"] != nil || first.header["Connection"] != nil {
				t.Errorf("hop-by-hop headers got through: %v", first.header)
			}
			if d := second.header["Date"]; len(d) != 1 || strings.Contains(d[0], "1970") {
				t.Errorf("the replay's Date is %q", d)
			}
			claim := f.claim("acme")
			whole, err := f.store.Read(context.Background(), []lock.Key{claim.Key})
			if err != nil || bytes.Contains(slices.Concat(whole[0].Response.Header, whole[0].Response.Body, whole[0].Request), []byte(canary)) {
				t.Errorf("the store contains a private header (%v)", err)
			}
			names := map[string]bool{}
			for name := range second.header {
				names[name] = true
			}
			for _, line := range stored {
				name, _, _ := strings.Cut(line, ": ")
				delete(names, name)
			}
			for _, name := range []string{"Date", "Content-Length", "Idempotent-Replayed", "Oncegate-Result"} {
				delete(names, name)
			}
			if len(names) > 0 {
				t.Errorf("unexpected replayed headers: %v", names)
			}
		})
	})
}

type rawResponse struct {
	name   string
	status int
	header []string
	body   string
}

func TestReplayedBodies(t *testing.T) {
	t.Parallel()
	random := make([]byte, 1<<20)
	rand.Read(random)
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	io.WriteString(z, "hello")
	z.Close()
	responses := []rawResponse{
		{"nothing", 200, nil, ""},
		{"a random mebibyte", 200, []string{"Content-Type", "application/octet-stream"}, string(random)},
		{"odd JSON", 200, []string{"Content-Type", "application/json"}, `{"b":1, "a":1.0,  "a":2}` + "\n"},
		{"gzip", 200, []string{"Content-Encoding", "gzip"}, packed.String()},
		{"no content type", 200, nil, "<html>"},
		{"201", 201, []string{"Location", "/x"}, "made"},
		{"202", 202, nil, "later"},
		{"204", 204, nil, ""},
		{"206", 206, []string{"Content-Range", "bytes 0-3/10"}, "part"},
		{"299", 299, nil, "odd"},
	}
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		for _, response := range responses {
			for _, chunked := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s, chunked %v", response.name, chunked), func(t *testing.T) {
					app := newRawApp(t, always(response.text(chunked)))
					f := startFixture(t, app.url, open(t), "namespace: shop\n"+acmeRoute(jsonID+"\nmax_stored_response: 2MiB"))
					for _, result := range []string{"fresh", "replay", "replay"} {
						resp := f.expect(f.acme(`{"id":"evt_1"}`), response.status, result)
						if resp.body != response.body {
							t.Errorf("%s: %d bytes, want %d", result, len(resp.body), len(response.body))
						}
						if ct := resp.header["Content-Type"]; response.header == nil && ct != nil {
							t.Errorf("%s: a Content-Type was invented: %q", result, ct)
						}
						for i := 0; i < len(response.header); i += 2 {
							if got := resp.header[response.header[i]]; len(got) != 1 || got[0] != response.header[i+1] {
								t.Errorf("%s: %s is %q", result, response.header[i], got)
							}
						}
					}
					if app.count() != 1 {
						t.Errorf("%d requests reached the app", app.count())
					}
				})
			}
		}
	})
}

// text returns the response in wire format.
func (resp rawResponse) text(chunked bool) string {
	var raw strings.Builder
	fmt.Fprintf(&raw, "HTTP/1.1 %d Custom Reason\r\n", resp.status)
	for i := 0; i < len(resp.header); i += 2 {
		fmt.Fprintf(&raw, "%s: %s\r\n", resp.header[i], resp.header[i+1])
	}
	switch {
	case resp.status == 204:
		raw.WriteString("\r\n")
	case chunked:
		raw.WriteString("Transfer-Encoding: chunked\r\n\r\n")
		for part := range slices.Chunk([]byte(resp.body), 1000) {
			fmt.Fprintf(&raw, "%x\r\n%s\r\n", len(part), part)
		}
		raw.WriteString("0\r\n\r\n")
	default:
		fmt.Fprintf(&raw, "Content-Length: %d\r\n\r\n%s", len(resp.body), resp.body)
	}
	return raw.String()
}

func TestLargeResponses(t *testing.T) {
	const limit = 64 << 10
	serve := func(size int64, broken bool) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/x")
			w.Header().Set("Content-Encoding", "x-odd")
			w.Header().Set("Content-Digest", "sha-256=:odd:")
			w.Header().Set("Content-MD5", "odd")
			w.WriteHeader(201)
			io.CopyN(w, zeros{}, size)
			if broken {
				w.(http.Flusher).Flush()
				panic(http.ErrAbortHandler)
			}
		}
	}
	route := acmeRoute(jsonID + "\nmax_stored_response: 64KiB")
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		for _, size := range []int64{limit, limit + 1, 16 << 20} {
			t.Run(fmt.Sprintf("%d bytes", size), func(t *testing.T) {
				f := newFixture(t, newApp(t), open(t), route)
				f.app.handle(serve(size, false))
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				resp, err := sender.RoundTrip(f.acme(`{"id":"evt_1"}`))
				if err != nil {
					t.Fatal(err)
				}
				defer resp.Body.Close()
				if n, err := io.Copy(io.Discard, resp.Body); err != nil || n != size {
					t.Errorf("read %d bytes (%v), want %d", n, err, size)
				}
				if resp.StatusCode != 201 {
					t.Errorf("status = %v, want 201", resp.StatusCode)
				}
				wantHeader(t, resp.Header, "Oncegate-Result", "fresh")
				runtime.ReadMemStats(&after)
				if grown := int64(after.TotalAlloc) - int64(before.TotalAlloc); grown > 8<<20 {
					t.Errorf("%d MiB were allocated", grown>>20)
				}
				response := f.expect(f.acme(`{"id":"evt_1"}`), 201, "replay")
				stub := size > limit
				if got := response.header.Get("Oncegate-Answer"); (got == "stub") != stub {
					t.Errorf("Oncegate-Answer is %q", got)
				}
				if want := map[bool]int{false: int(size), true: 0}[stub]; len(response.body) != want {
					t.Errorf("replayed %d bytes, want %d", len(response.body), want)
				}
				for _, name := range []string{"Content-Encoding", "Content-Digest", "Content-Md5"} {
					if response.header.Get("Content-Type") != "text/x" || stub == (response.header.Get(name) != "") {
						t.Errorf("replayed %v", response.header)
					}
				}
				f.wantHits(1)
			})
		}
		t.Run("only the first event of a batch stores a large response", func(t *testing.T) { testOnlyFirstEventStoresLargeResponse(t, open, serve, limit) })
		t.Run("the response is read to the end after the sender disconnects", func(t *testing.T) { testSenderLeavesInMiddle(t, open, route, limit) })
		t.Run("a large truncated response makes the outcome unknown", func(t *testing.T) { testLargeTruncatedResponse(t, open, route, serve) })
		t.Run("a large error response is streamed but not stored", func(t *testing.T) { testLargeFailureStreamsToo(t, open, route) })
	})
}

func testOnlyFirstEventStoresLargeResponse(t *testing.T, open func(*testing.T) store, serve func(size int64, broken bool) http.HandlerFunc, limit int) {
	ids := make([]string, 17<<20/limit)
	for i := range ids {
		ids[i] = fmt.Sprintf(`{"id":"evt_%d"}`, i)
	}
	f := newFixture(t, newApp(t), open(t), acmeRoute("each: /items\nkey: {json: /id}\nmax_stored_response: 64KiB"))
	f.app.handle(serve(int64(limit), false))
	batch := func(ids ...string) *http.Request { return f.acme(`{"items":[` + strings.Join(ids, ",") + `]}`) }
	f.expect(batch(ids...), 201, "fresh")
	if resp := f.expect(batch(ids...), 201, "replay"); len(resp.body) != limit || resp.header.Get("Content-Encoding") != "x-odd" {
		t.Errorf("replayed %d bytes, %v", len(resp.body), resp.header)
	}
	resp := f.expect(batch(ids[1:]...), 201, "replay")
	resp.wantBody(t, "")
	wantHeader(t, resp.header, "Oncegate-Answer", "stub")
	wantHeader(t, resp.header, "Content-Encoding", "")
	f.wantHits(1)
}

func testSenderLeavesInMiddle(t *testing.T, open func(*testing.T) store, route string, limit int) {
	f := newFixture(t, newApp(t), open(t), route)
	ended := make(chan error, 1)
	f.app.handle(func(w http.ResponseWriter, _ *http.Request) {
		_, err := io.CopyN(w, zeros{}, 50<<20)
		ended <- err
	})
	req := f.acme(`{"id":"evt_1"}`)
	ctx, cancel := context.WithCancel(req.Context())
	resp, err := sender.RoundTrip(req.WithContext(ctx))
	if err != nil {
		t.Fatal(err)
	}
	io.CopyN(io.Discard, resp.Body, int64(limit))
	cancel()
	resp.Body.Close()
	if err := <-ended; err != nil {
		t.Errorf("the app: %v", err)
	}
	f.inFlight(0)
	f.expect(f.acme(`{"id":"evt_1"}`), 200, "replay")
	f.wantHits(1)
}

func testLargeTruncatedResponse(t *testing.T, open func(*testing.T) store, route string, serve func(size int64, broken bool) http.HandlerFunc) {
	f := newFixture(t, newApp(t), open(t), route)
	f.app.handle(serve(10<<20, true))
	f.expect(f.acme(`{"id":"evt_1"}`), 502, "unknown")
	if c := f.claim("acme"); c.State != lock.StateUnknown {
		t.Errorf("the claim is %s, want unknown", c.State)
	}
	f.wantHits(1)
	testenv.Eventually(t, "the broken response is logged", func() bool { return strings.Contains(f.log.String(), `"error":"broken"`) })
}

func testLargeFailureStreamsToo(t *testing.T, open func(*testing.T) store, route string) {
	f := newFixture(t, newApp(t), open(t), route)
	f.app.handle(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(429)
		io.CopyN(w, zeros{}, 1<<20)
	})
	if resp := f.expect(f.acme(`{"id":"evt_1"}`), 429, "failed"); len(resp.body) != 1<<20 {
		t.Errorf("got %d bytes", len(resp.body))
	}
	if c := f.claim("acme"); c.State != lock.StateReleased {
		t.Errorf("the claim is %s", c.State)
	}
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) { clear(p); return len(p), nil }

// Headers listed in replay_headers are replayed, but cookies are not.
func TestReplayHeaders(t *testing.T) {
	t.Parallel()
	t.Run("headers that an API's client needs", func(t *testing.T) {
		a := newApp(t)
		a.handle(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-Order-Id", "4471")
			w.Header().Add("X-Warning", "one")
			w.Header().Add("X-Warning", "two")
			w.Header().Set("X-Other", "no")
			w.Header().Set("Set-Cookie", "session=secret")
		})
		f := newFixture(t, a, memstore.New(), acmeRoute(jsonID+"\nreplay_headers: [x-order-id, X-Warning]"))
		for _, result := range []string{"fresh", "replay"} {
			got := f.expect(f.acme(`{"id":"e1"}`), 200, result)
			if got.header.Get("X-Order-Id") != "4471" || !slices.Equal(got.header["X-Warning"], []string{"one", "two"}) {
				t.Errorf("%s: headers = %v, want the app's X-Order-Id and both X-Warning lines", result, got.header)
			}
			if replayed := result == "replay"; replayed && (got.header.Get("X-Other") != "" || got.header.Get("Set-Cookie") != "") {
				t.Errorf("%s: headers = %v, want neither X-Other nor Set-Cookie", result, got.header)
			}
		}
	})
}
