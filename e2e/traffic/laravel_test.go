package traffic

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net/http"
	"net/url"
	"reflect"
	"regexp"
	"testing"
	"time"

	"oncegate/e2e/harness"
)

// publicHeaders are typical headers of a request that came through a load balancer.
var publicHeaders = []string{
	"Host: Pub.Example:8443",
	"X-Forwarded-For: 1.2.3.4",
	"X-Forwarded-Proto: https",
	"X-Forwarded-Host: pub.example",
	"X-Forwarded-Port: 8443",
	`Forwarded: for=1.2.3.4;proto=https`,
	"X-Real-IP: 1.2.3.4",
	"Accept: application/json",
	"Cookie: theme=dark; laravel_session=nonsense",
	"X_Underscored: dropped by nginx",
}

// Laravel must see the same request with and without oncegate.
func TestLaravelSeesUnchangedRequests(t *testing.T) {
	shop := harness.NewShop(t, harness.ShopOptions{})
	gate := binary.Serve(t, harness.Config{Upstream: shop.URL, Top: "trusted_proxies: 127.0.0.1", Routes: harness.StripeRoute})

	for _, request := range []string{
		"GET /echo?b=2&a=1&a=%20+x HTTP/1.1",
		"GET /echo/?q HTTP/1.1",
		"POST /echo HTTP/1.1\r\nContent-Length: 0",
		"DELETE /index.php/echo HTTP/1.1",
	} {
		t.Run(request, func(t *testing.T) {
			lines := append([]string{request}, publicHeaders...)
			direct := harness.SendRaw(shop.Addr, lines, nil)
			through := harness.SendRaw(gate.Addr(), lines, nil)
			if want, got := decodeEcho(t, direct), decodeEcho(t, through); !reflect.DeepEqual(got, want) {
				t.Errorf("through oncegate the app sees\n%v\nand without it\n%v", got, want)
			}
		})
	}

	t.Run("signed URLs are valid with and without oncegate", func(t *testing.T) {
		for _, way := range [][2]string{{shop.Addr, gate.Addr()}, {gate.Addr(), shop.Addr}, {gate.Addr(), gate.Addr()}} {
			var link struct{ URL string }
			made := harness.SendRaw(way[0], append([]string{"GET /link HTTP/1.1"}, publicHeaders...), nil)
			if err := json.Unmarshal(made.Body, &link); err != nil {
				t.Fatalf("%v: %v", made, err)
			}
			u, err := url.Parse(link.URL)
			if err != nil {
				t.Fatal(err)
			}
			if u.Scheme != "https" || u.Host != "pub.example:8443" {
				t.Errorf("the app made the link %s", link.URL)
			}
			used := harness.SendRaw(way[1], append([]string{"GET " + u.RequestURI() + " HTTP/1.1"}, publicHeaders...), nil)
			if !used.OK() {
				t.Errorf("a link created through %s was rejected through %s: %v", way[0], way[1], used)
			}
		}
	})

	t.Run("cookies are set as without oncegate", func(t *testing.T) { testCookiesAreTheSame(t, shop, gate) })
}

// varyingInCookie matches a cookie's value, which is random, and its lifetime, which depends on
// the clock.
var varyingInCookie = regexp.MustCompile(`(^[^=]+|; expires|; Max-Age)=[^;]*`)

func testCookiesAreTheSame(t *testing.T, shop *harness.Shop, gate *harness.Gate) {
	lines := append([]string{"GET / HTTP/1.1"}, publicHeaders...)
	direct, through := harness.SendRaw(shop.Addr, lines, nil), harness.SendRaw(gate.Addr(), lines, nil)
	for _, resp := range []harness.Response{direct, through} {
		for _, volatile := range []string{"Date", "Connection"} {
			resp.Header.Del(volatile)
		}
		for i, cookie := range resp.Header["Set-Cookie"] {
			wantSessionLifetime(t, cookie, resp.Took)
			resp.Header["Set-Cookie"][i] = varyingInCookie.ReplaceAllString(cookie, "$1=*")
		}
	}
	if len(direct.Header["Set-Cookie"]) < 2 {
		t.Fatalf("the app sets no cookies: %v", direct.Header)
	}
	if !maps.EqualFunc(direct.Header, through.Header, func(a, b []string) bool { return reflect.DeepEqual(a, b) }) {
		t.Errorf("response headers through oncegate:\n%v\nwithout oncegate:\n%v", through.Header, direct.Header)
	}
}

// wantSessionLifetime checks a Set-Cookie header's Max-Age. Laravel reads the clock once to set the
// expiry and again to compute Max-Age, so each second that starts during the request can lower it.
func wantSessionLifetime(t *testing.T, header string, took time.Duration) {
	t.Helper()
	const lifetime = 120 * 60 // seconds, from the app's config/session.php
	cookie, err := http.ParseSetCookie(header)
	if err != nil {
		t.Fatalf("Set-Cookie: %s: %v", header, err)
	}
	shortest := lifetime - int(math.Ceil(took.Seconds()))
	if cookie.MaxAge < shortest || cookie.MaxAge > lifetime {
		t.Errorf("Set-Cookie: %s, want a Max-Age from %d to %d", header, shortest, lifetime)
	}
}

// decodeEcho parses a response from /echo and removes the hop-by-hop Connection header.
func decodeEcho(t *testing.T, resp harness.Response) map[string]any {
	t.Helper()
	var all map[string]any
	if err := json.Unmarshal(resp.Body, &all); err != nil || !resp.OK() {
		t.Fatalf("/echo: %v: %v", resp, err)
	}
	headers, ok := all["headers"].(map[string]any)
	if !ok {
		t.Fatalf("/echo: %v", resp)
	}
	delete(headers, "HTTP_CONNECTION")
	return all
}

// PHP-FPM needs a Content-Length, so oncegate must add one to a chunked delivery.
func TestChunkedToPHP(t *testing.T) {
	shop := harness.NewShop(t, harness.ShopOptions{Work: time.Millisecond})
	for name, upstream := range map[string]string{
		"nginx":   shop.URL,
		"php-fpm": shop.FastCGI(),
	} {
		gate := binary.Serve(t, harness.Config{Upstream: upstream, Routes: harness.StripeRoute + `
  echo:
    path: /echo/delivery
    provider: stripe
    secrets: ` + harness.Secret + "\n"})

		for i, chunk := range []int{1, 100, 1 << 20} {
			t.Run(fmt.Sprintf("%s gets the length of a delivery in chunks of %d", name, chunk), func(t *testing.T) {
				event := harness.NewEvent(i)
				lines := func(path string) []string {
					return []string{"POST " + path + " HTTP/1.1", "Host: shop.example", "Content-Type: application/json",
						"Stripe-Signature: " + event.Delivery().Header.Get("Stripe-Signature")}
				}
				seen := decodeEcho(t, harness.SendChunked(gate.Addr(), lines("/echo/delivery"), event.Body, chunk))
				if got, want := seen["content_length"], fmt.Sprint(len(event.Body)); got != want {
					t.Errorf("PHP saw Content-Length %v, want %v", got, want)
				}
				if got, want := seen["body_sha256"], fmt.Sprintf("%x", sha256.Sum256(event.Body)); got != want {
					t.Errorf("PHP received a different body of %v bytes", seen["body_length"])
				}
				if headers, ok := seen["headers"].(map[string]any); !ok || headers["HTTP_TRANSFER_ENCODING"] != nil {
					t.Errorf("PHP saw Transfer-Encoding: %v", seen["headers"])
				}
				// The handler checks the signature over the bytes that it gets.
				if resp := harness.SendChunked(gate.Addr(), lines(harness.WebhookPath), event.Body, chunk); !resp.OK() {
					t.Errorf("the webhook's handler: %v", resp)
				}
			})
		}
		t.Run(name+" receives pass-through bodies unchanged", func(t *testing.T) {
			for _, body := range [][]byte{[]byte("a=b"), bytes.Repeat([]byte("0123456789"), 50_000)} {
				lines := []string{"PUT /index.php/echo HTTP/1.1", "Host: shop.example", "Content-Type: text/plain"}
				direct := decodeEcho(t, harness.SendRaw(shop.Addr, lines, body))
				through := decodeEcho(t, harness.SendRaw(gate.Addr(), lines, body))
				if direct["body_sha256"] != through["body_sha256"] || direct["content_length"] != through["content_length"] {
					t.Errorf("PHP saw %v through oncegate, and %v without it", through, direct)
				}
			}
		})
	}
}
