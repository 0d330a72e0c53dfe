package verify

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestPrivateAddresses(t *testing.T) {
	for address, public := range map[string]bool{
		"93.184.216.34:443": true, "[2606:2800:220:1::1]:443": true,
		"127.0.0.1:443": false, "10.1.2.3:443": false, "192.168.1.1:443": false, "172.16.0.1:443": false, "169.254.169.254:443": false,
		"100.64.0.1:443": false, "0.0.0.0:443": false, "[::1]:443": false, "[::ffff:127.0.0.1]:443": false, "[fd00::1]:443": false, "[fe80::1]:443": false,
		"224.0.0.1:443": false, "255.255.255.255:443": false,
	} {
		if err := publicOnly("tcp", address, nil); (err == nil) != public {
			t.Errorf("publicOnly(%s) = %v, want allowed = %v", address, err, public)
		}
	}
	t.Run("a pinned host that resolves to this machine", func(t *testing.T) {
		f := newFetcher(nil)
		if _, err := f.get(context.Background(), fetchRequest{url: "https://localhost:1/"}, false, netip.Addr{}); !errors.Is(err, errPrivate) {
			t.Errorf("%v, want errPrivate", err)
		}
	})
}

func TestFetcherCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		req := fetchRequest{url: "https://keys.example/set"}
		w := &FakeWeb{Pages: map[string]string{req.url: "one"}}
		f := newFetcher(w)
		get := func(refresh bool, want string, requested int) {
			t.Helper()
			body, err := f.get(context.Background(), req, refresh, netip.Addr{})
			if string(body) != want {
				t.Errorf("body = %q, want %q", body, want)
			}
			if wantErr := want == ""; (err != nil) != wantErr {
				t.Errorf("error = %v, want an error = %v", err, wantErr)
			}
			if len(w.Requested) != requested {
				t.Errorf("made %d requests, want %d", len(w.Requested), requested)
			}
		}
		get(false, "one", 1)
		f.markVerified(req)
		get(true, "one", 1) // at most one refresh per minute
		time.Sleep(refreshAtLeast)
		w.Pages[req.url] = "two"
		get(false, "one", 1)
		get(true, "two", 2)
		w.Err = errors.New("down")
		time.Sleep(freshFor)
		get(false, "two", 3) // the stale key is used during an outage
		get(false, "two", 3)
		time.Sleep(failedFor)
		get(false, "two", 4)
		time.Sleep(staleFor)
		get(false, "", 5)
		get(false, "", 5) // the failure is cached briefly
		time.Sleep(failedFor)
		w.Err = nil
		get(false, "two", 6)
	})
}

func TestFetcherFetchesOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requested atomic.Int32
		f := newFetcher(RoundTrip(func(r *http.Request) (*http.Response, error) {
			requested.Add(1)
			time.Sleep(time.Second)
			return &http.Response{StatusCode: 200, Body: io.NopCloser(strings.NewReader("key")), Request: r}, nil
		}))
		done := make(chan error)
		for range 20 {
			go func() {
				_, err := f.get(context.Background(), fetchRequest{url: "https://keys.example/"}, false, netip.Addr{})
				done <- err
			}()
		}
		for range 20 {
			if err := <-done; err != nil {
				t.Error(err)
			}
		}
		if requested.Load() != 1 {
			t.Errorf("made %d requests, want 1", requested.Load())
		}
	})
}

// A slowWeb responds after three seconds.
type slowWeb struct{ FakeWeb }

func (w *slowWeb) RoundTrip(req *http.Request) (*http.Response, error) {
	select {
	case <-time.After(3 * time.Second):
		return w.FakeWeb.RoundTrip(req)
	case <-req.Context().Done():
		return nil, req.Context().Err()
	}
}

func TestFetcherWaitsNoLongerThanItsDelivery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		req := fetchRequest{url: "https://keys.example/set"}
		f := newFetcher(&slowWeb{FakeWeb{Pages: map[string]string{req.url: "one"}}})
		other := make(chan error, 1)
		dropped, drop := context.WithCancel(t.Context())
		go func() {
			_, err := f.get(dropped, req, false, netip.Addr{})
			other <- err
		}()
		synctest.Wait()
		time.AfterFunc(time.Second, drop)
		start := time.Now()
		body, err := f.get(t.Context(), req, false, netip.Addr{})
		if string(body) != "one" || err != nil {
			t.Errorf("the remaining caller got %q, %v; want the key", body, err)
		}
		if took := time.Since(start); took != 3*time.Second {
			t.Errorf("the fetch took %v, want 3s", took)
		}
		if err := <-other; !errors.Is(err, context.Canceled) {
			t.Errorf("the cancelled caller got %v, want context.Canceled", err)
		}
	})
}

func TestFetcherRateLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &FakeWeb{Pages: map[string]string{"https://keys.example/good": "key"}}
		f := newFetcher(w)
		good := fetchRequest{url: "https://keys.example/good"}
		if _, err := f.get(context.Background(), good, false, netip.Addr{}); err != nil {
			t.Fatal(err)
		}
		for i := range 1000 {
			if _, err := f.get(context.Background(), fetchRequest{url: fmt.Sprintf("https://keys.example/%d", i)}, false, netip.Addr{}); err == nil {
				t.Fatal("fetching a nonexistent key succeeded")
			}
		}
		if len(w.Requested) != 2+fetchBurst { // the valid key, the first miss, and the suspects' burst
			t.Errorf("made %d requests, want 2+fetchBurst", len(w.Requested))
		}
		if _, err := f.get(context.Background(), good, false, netip.Addr{}); err != nil {
			t.Errorf("a known key is lost: %v", err)
		}
		time.Sleep(fetchEvery)
		if _, err := f.get(context.Background(), fetchRequest{url: "https://keys.example/new"}, false, netip.Addr{}); errors.Is(err, errTooOften) {
			t.Error("the rate limit did not recover")
		}
	})
}

const keyHost = "https://keys.example/"

var providerAddr, attackerAddr = netip.MustParseAddr("192.0.2.7"), netip.MustParseAddr("203.0.113.9")

var goodKey = fetchRequest{url: keyHost + "good"}

// wantKey checks that a client at the given address gets the valid key.
func wantKey(t *testing.T, f *fetcher, from netip.Addr) {
	t.Helper()
	if body, err := f.get(context.Background(), goodKey, false, from); err != nil || string(body) != "key" {
		t.Errorf("got %q and error %v, want the key", body, err)
	}
}

func newWeb() (*FakeWeb, *fetcher) {
	w := &FakeWeb{Pages: map[string]string{goodKey.url: "key"}}
	return w, newFetcher(w)
}

// Requests for invented keys must not stop the provider's key from being fetched.
func TestKeyFloodDoesNotBlockProvider(t *testing.T) {
	n := 0
	flood := func(f *fetcher, requests int, every time.Duration) {
		for range requests {
			n++
			_, _ = f.get(context.Background(), fetchRequest{url: fmt.Sprintf("%smade-up-%d", keyHost, n)}, false, attackerAddr)
			time.Sleep(every)
		}
	}
	t.Run("a key that is known", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			w, f := newWeb()
			wantKey(t, f, providerAddr)
			for range 30 { // long enough for the cached key to expire and be fetched again
				flood(f, 200, 0)
				wantKey(t, f, attackerAddr)
				time.Sleep(time.Hour)
			}
			flood(f, 200, 0)
			w.Err = errors.New("down")
			time.Sleep(freshFor)
			flood(f, 200, 0)
			wantKey(t, f, providerAddr)
			time.Sleep(staleFor)
			w.Err = nil
			flood(f, 1000, 0)
			wantKey(t, f, providerAddr)
		})
	})
	t.Run("cold start during a flood", func(t *testing.T) { testColdStartBesideFlood(t, flood) })
	t.Run("cold start during a slow flood from the same address", func(t *testing.T) { testColdStart(t, flood) })
	t.Run("many existing keys", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			w, f := newWeb()
			wantKey(t, f, providerAddr)
			f.markVerified(goodKey)
			for i := range 3 * maxCached {
				req := fetchRequest{url: fmt.Sprintf("%sanother-region-%d", keyHost, i)}
				w.Pages[req.url] = "another"
				_, _ = f.get(context.Background(), req, false, attackerAddr)
				flood(f, 1, time.Second)
			}
			requested := len(w.Requested)
			wantKey(t, f, providerAddr)
			if len(w.Requested) != requested {
				t.Error("a key that had verified a signature was evicted")
			}
			if len(f.cache) > maxCached {
				t.Errorf("the cache has %d entries, want at most maxCached", len(f.cache))
			}
		})
	})
	t.Run("cache survives a reload", testOverReload)
}

func testColdStartBesideFlood(t *testing.T, flood func(f *fetcher, requests int, every time.Duration)) {
	synctest.Test(t, func(t *testing.T) {
		_, f := newWeb()
		flood(f, 2000, 0)
		wantKey(t, f, providerAddr)
	})
}

func testColdStart(t *testing.T, flood func(f *fetcher, requests int, every time.Duration)) {
	synctest.Test(t, func(t *testing.T) {
		_, f := newWeb()
		flood(f, 600, time.Second/2)
		wantKey(t, f, attackerAddr)
	})
}

func testOverReload(t *testing.T) {
	w, _ := newWeb()
	keys := NewKeyCache()
	wantKey(t, keys.forRoute("sns", w), providerAddr)
	w.Err = errors.New("down")
	wantKey(t, keys.forRoute("sns", w), providerAddr)
	if keys.forRoute("paypal", w) == keys.forRoute("sns", w) {
		t.Error("two routes share a budget")
	}
}

// Variants of a key URL must be normalized or rejected, so that they cannot fill the cache.
func TestKeyHasOneURL(t *testing.T) {
	a, err := compileAllowlist(&Keys{Hosts: []string{"api.example.com"}, Prefix: "/certs/"})
	if err != nil {
		t.Fatal(err)
	}
	const want = "https://api.example.com/certs/CERT-1"
	for _, path := range []string{"%43ERT-1", "CERT%2d1", "/CERT-1", "./CERT-1", "CERT-1;a", "CERT-1/"} {
		if got, err := a.allowUntrusted("https://api.example.com/certs/" + path); err == nil && got != want {
			t.Errorf("%s is fetched as %s", path, got)
		}
	}
	if got, err := a.allow(want + "/"); got != want+"/" {
		t.Errorf("a configured URL is fetched as %q (%v)", got, err)
	}
}
