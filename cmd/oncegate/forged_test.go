package main

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/cmd/oncegate/internal/sender"
	"oncegate/internal/testenv"
)

// overloads lists the values of on_overload.
var overloads = []string{"reject", "forward"}

// Only signed deliveries may reach the app, even while other clients tie up capacity and
// send malformed, truncated and forged requests.
func TestNothingUnverifiedPasses(t *testing.T) {
	for _, overload := range overloads {
		t.Run("on_overload: "+overload, func(t *testing.T) { testOnOverload(t, overload) })
	}
}

// deliverSigned repeats a signed delivery until it receives a 200.
func deliverSigned(t *testing.T, addr, body string) {
	t.Helper()
	testenv.Eventually(t, "a signed delivery gets 200", func() bool {
		req, err := http.NewRequest(http.MethodPost, "http://"+addr+"/stripe/webhook", strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("X-Probe", "good")
		now := time.Now().Unix()
		m := hmac.New(sha256.New, []byte("whsec_of_these_tests_only"))
		fmt.Fprintf(m, "%d.%s", now, body)
		req.Header.Set("Content-Type", "application/json")
		req.Header.Set("Stripe-Signature", fmt.Sprintf("t=%d,v1=%x", now, m.Sum(nil)))
		response, err := sender.NewClient(testenv.WaitLimit).Do(req)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		return response.StatusCode == http.StatusOK
	})
}

// forgedHeaders returns a random request line and some headers, without a valid signature.
func forgedHeaders(rnd *rand.Rand) string {
	method := []string{"POST", "POST", "POST", "PUT", "DELETE", "PATCH"}[rnd.IntN(6)]
	path := []string{"/stripe/webhook", "//stripe/webhook/", "/index.php/stripe/webhook", "/stripe%2Fwebhook"}[rnd.IntN(4)]
	line := []string{
		"X: y", "X: a\x01b", "Stripe-Signature: t=1,v1=00", fmt.Sprintf("Stripe-Signature: t=%d,v1=%064d", time.Now().Unix(), 1),
		"Expect: a miracle", "Expect: 100-continue", "Connection: Stripe-Signature", "X.HTTP.Method.Override: POST", "Upgrade: h2c\r\nConnection: upgrade",
	}[rnd.IntN(9)]
	return fmt.Sprintf("%s %s HTTP/1.1\r\nHost: h\r\nX-Probe: bad\r\n%s\r\n", method, path, line)
}

func testOnOverload(t *testing.T, overload string) {
	var good, bad atomic.Int64
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Probe") == "good" {
			good.Add(1)
		} else {
			bad.Add(1)
		}
		w.WriteHeader(http.StatusOK)
	}))
	defer app.Close()
	f := serveProcess(t, app.URL, "max_in_flight_bytes: 512KiB\nmax_body: 256KiB\nmax_stored_response: 1KiB\non_store_outage: forward\non_missing_key: forward\non_overload: "+overload)
	rnd := rand.New(rand.NewPCG(7, 7))
	var held []net.Conn
	for range 12 {
		conn, err := net.Dial("tcp", f.url)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		fmt.Fprintf(conn, "POST /stripe/webhook HTTP/1.1\r\nHost: h\r\nX-Probe: bad\r\nStripe-Signature: t=%d,v1=%064d\r\nContent-Length: 900\r\n\r\n{", time.Now().Unix(), 1)
		held = append(held, conn)
	}
	sendForged(t, f, rnd)
	for _, conn := range held {
		fmt.Fprint(conn, strings.Repeat("x", 899))
		conn.Close()
	}
	for i := range 20 {
		deliverSigned(t, f.url, fmt.Sprintf(`{"id":"evt_%d","type":"x"}`, i))
	}
	if n := bad.Load(); n > 0 {
		t.Errorf("%d unverified requests reached the app", n)
	}
	if n := good.Load(); n != 20 {
		t.Errorf("%d of 20 signed deliveries reached the app", n)
	}
}

// sendForged sends forged requests, twelve at a time. Some of them are truncated.
func sendForged(t *testing.T, f *fixture, rnd *rand.Rand) {
	var wg sync.WaitGroup
	for i := range 300 {
		head, body := forgedHeaders(rnd), strings.Repeat("x", rnd.IntN(1<<rnd.IntN(18)))
		disconnects, chunked := rnd.IntN(5) == 0, rnd.IntN(4) == 0
		wg.Go(func() {
			conn, err := net.Dial("tcp", f.url)
			if err != nil {
				t.Error(err)
				return
			}
			defer conn.Close()
			_ = conn.SetDeadline(time.Now().Add(20 * time.Second))
			switch {
			case disconnects:
				fmt.Fprintf(conn, "%sContent-Length: %d\r\n\r\n%s", head, len(body)+1, body)
				return
			case chunked:
				fmt.Fprintf(conn, "%sTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", head, max(len(body), 1), body+strings.Repeat("x", 1-min(len(body), 1)))
			default:
				fmt.Fprintf(conn, "%sContent-Length: %d\r\n\r\n%s", head, len(body), body)
			}
			readStatus(conn)
		})
		if i%12 == 11 {
			wg.Wait()
		}
	}
}

// readStatus reads an HTTP status code from v. It returns 0 if there is none.
func readStatus(v net.Conn) int {
	text := make([]byte, 12)
	if _, err := io.ReadFull(v, text); err != nil {
		return 0
	}
	var status int
	_, _ = fmt.Sscanf(string(text), "HTTP/1.1 %d", &status)
	return status
}
