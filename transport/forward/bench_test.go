package forward_test

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"oncegate/transport/forward"
)

// BenchmarkForward compares this package with http.Transport, which reuses its connections.
func BenchmarkForward(b *testing.B) {
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		io.WriteString(w, `{"received":true}`)
	}))
	defer srv.Close()
	body := bytes.Repeat([]byte("x"), 2<<10)
	header := http.Header{"Content-Type": {"application/json"}, "Stripe-Signature": {"t=1,v1=0123456789abcdef"}, "User-Agent": {"Stripe/1.0"}}

	cl, err := forward.New(forward.Upstream{Scheme: "http", Address: srv.Listener.Addr().String(), IdleTimeout: 4 * time.Second}, forward.Options{})
	if err != nil {
		b.Fatal(err)
	}
	defer cl.Close()
	ours := func() error {
		resp, err := cl.Forward(b.Context(), &forward.Request{Method: "POST", Target: "/hook", Host: "shop", Header: header, Body: body})
		if err != nil {
			return err
		}
		_, err = io.Copy(io.Discard, resp.Body)
		return err
	}
	tr := &http.Transport{MaxIdleConnsPerHost: 256, DialContext: (&net.Dialer{}).DialContext, DisableCompression: true, IdleConnTimeout: 4 * time.Second}
	defer tr.CloseIdleConnections()
	theirs := func() error {
		req, err := http.NewRequest("POST", srv.URL+"/hook", bytes.NewReader(body))
		if err != nil {
			return err
		}
		req.Header = header
		resp, err := tr.RoundTrip(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		_, err = io.Copy(io.Discard, resp.Body)
		return err
	}
	benchmarkSend(b, "forward", ours)
	benchmarkSend(b, "transport", theirs)
}

// BenchmarkConnectionReuse measures the cost of opening a connection for each request.
func BenchmarkConnectionReuse(b *testing.B) {
	srv := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer srv.Close()
	for name, idle := range map[string]time.Duration{"new": 0, "reused": time.Minute} {
		cl, err := forward.New(forward.Upstream{Scheme: "http", Address: srv.Listener.Addr().String(), IdleTimeout: idle}, forward.Options{})
		if err != nil {
			b.Fatal(err)
		}
		defer cl.Close()
		benchmarkSend(b, name, func() error {
			resp, err := pages{cl}.Forward(b.Context(), getPage())
			if err != nil {
				return err
			}
			return resp.Body.Close()
		})
	}
}

// benchmarkSend runs send sequentially and in parallel.
func benchmarkSend(b *testing.B, name string, send func() error) {
	b.Run(name+"/1", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			if err := send(); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run(name+"/32", func(b *testing.B) {
		b.ReportAllocs()
		b.SetParallelism(16)
		b.RunParallel(func(pb *testing.PB) {
			for pb.Next() {
				if err := send(); err != nil {
					b.Error(err)
					return
				}
			}
		})
	})
}
