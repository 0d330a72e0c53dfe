//go:build integration

package main

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// budgetRoutes are routes that parse bodies from unauthenticated clients. They cover each
// body format and kind of signature, as well as unsigned and observed routes.
const budgetRoutes = `
public_url: https://shop.example
max_in_flight_bytes: 64MiB
routes:
  stripe: {path: /stripe, provider: stripe, secrets: whsec_of_these_tests_only}
  sns: {path: /sns, provider: amazon-sns, params: {topic_arn: "arn:aws:sns:us-west-2:123456789012:MyTopic"}}
  adyen: {path: /adyen, provider: adyen, secrets: 44782DEF547AAA06C910C43932B1EB0C71FC68D9D0C057550C48EC2ACF6BA056}
  midtrans: {path: /midtrans, provider: midtrans, secrets: SB-Mid-server-0123456789}
  mailgun: {path: /mailgun, provider: mailgun, secrets: key-0123456789abcdef0123456789abcdef}
  sign: {path: /sign, provider: dropbox-sign, secrets: 0123456789abcdef0123456789abcdef}
  payfast: {path: /payfast, provider: payfast, secrets: jt7NOE43FZPn-a}
  ozow: {path: /ozow, provider: ozow, mode: enforce, secrets: 0123456789abcdef0123456789abcdef}
  discord: {path: /discord, provider: discord-events, secrets: d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a}
  asana: {path: /asana, provider: asana, secrets: b537207f20cbfa02357cf448134da559e8bd39d61597dcd5631b8012eae53e81}
  woo: {path: /woo, provider: woocommerce, mode: observe, secrets: 0123456789abcdef0123456789abcdef}
  sales: {path: /sales, provider: salesforce, mode: observe}
  seen: {path: /seen, provider: amazon-sns, mode: observe, params: {topic_arn: "arn:aws:sns:us-west-2:123456789012:MyTopic"}}
  open: {path: /open, verify: none, key: [{json: /id}]}
  xml: {path: /xml, verify: none, key: [{xml: /a/id}]}
  form: {path: /form, verify: none, key: [{form: id}]}
`

// A hostileRequest is a forged request for one route.
type hostileRequest struct {
	route, kind string
	header      []string
	body        []byte
}

// hostileRequests returns bodies that are as expensive as possible to parse for their size.
func hostileRequests() []hostileRequest {
	const size = 4_800_000
	fill := func(begin, end string, item func(i int) string) []byte {
		b := append(make([]byte, 0, size+100), begin...)
		for i := 0; len(b) < size; i++ {
			b = append(b, item(i)...)
		}
		return append(b, end...)
	}
	repeat := func(begin, text, end string) []byte {
		return fill(begin, end, func(int) string { return text })
	}
	names := fill(`{"x":0`, "}", func(i int) string { return fmt.Sprintf(`,"%06d":1`, i) })
	objects := fill(`{"x":[0`, "]}", func(i int) string { return fmt.Sprintf(`,{"%d":{"a":{}}}`, i) })
	tokens := repeat("[1", ",1", "]")
	empty := repeat(`[[]`, ",[]", "]")
	items := repeat(`{"notificationItems":[0`, ",0", "]}")
	deep := append(bytes.Repeat([]byte(`{"a":`), size/5), '1')
	value := []byte(`{"Signature":"AAAA","SignatureVersion":"2","TopicArn":"arn:aws:sns:us-west-2:123456789012:MyTopic","Type":"\n` + strings.Repeat("x", size) + `"}`)
	nested := append([]byte("id=1&a"), bytes.Repeat([]byte("[]"), size/2)...)
	manyNested := fill("id=1", "", func(i int) string { return "&a" + strconv.Itoa(i) + strings.Repeat("[]", 2400) })
	escaped := []byte("id=1&x=" + strings.Repeat("%21", size/3))
	marks := []byte("id=1&x=" + strings.Repeat("!", size))
	const boundary = "multipart/form-data; boundary=b"
	parts := repeat("", "--b\r\nContent-Disposition: form-data; name=\"a\"; filename=\"f\"\r\n\r\n\r\n", "--b--\r\n")
	part := []byte("--b\r\nContent-Disposition: form-data; name=\"a\"\r\n\r\n" + strings.Repeat("x", size) + "\r\n--b--\r\n")
	partHeaders := fill("--b\r\n", "\r\n\r\n--b--\r\n", func(i int) string { return "a" + strconv.Itoa(i%9000) + ":\r\n" })
	elements := repeat("<a>", "<b/>", "</a>")
	attributes := fill("<a", "/>", func(i int) string { return " a" + strconv.Itoa(i) + `=""` })
	spaces := fill("<a", "/>", func(i int) string { return " xmlns:a" + strconv.Itoa(i) + `="b"` })
	const form = "application/x-www-form-urlencoded"
	signed := []string{"X-Signature-Timestamp", "1", "X-Signature-Ed25519", strings.Repeat("00", 64)}
	return []hostileRequest{
		{"sns", "names", nil, names}, {"sns", "objects", nil, objects}, {"sns", "nesting", nil, deep}, {"sns", "a value", nil, value},
		{"adyen", "names", nil, names}, {"adyen", "items", nil, items}, {"adyen", "tokens", nil, tokens},
		{"midtrans", "names", nil, names}, {"mailgun", "names", nil, names},
		{"mailgun", "nested names", []string{"Content-Type", form}, nested}, {"mailgun", "parts", []string{"Content-Type", boundary}, parts},
		{"mailgun", "a part", []string{"Content-Type", boundary}, part}, {"mailgun", "part headers", []string{"Content-Type", boundary}, partHeaders},
		{"sign", "names in a field", []string{"Content-Type", form}, append([]byte("json="), names...)},
		{"payfast", "marks", []string{"Content-Type", form}, append(slices.Clip(marks), "&signature=00000000000000000000000000000000"...)},
		{"payfast", "nested names", []string{"Content-Type", form}, manyNested}, {"ozow", "escapes", []string{"Content-Type", form}, escaped},
		{"discord", "a text", signed, tokens},
		{"asana", "tokens in a handshake", []string{"X-Hook-Secret", "x"}, tokens}, {"asana", "names in a handshake", []string{"X-Hook-Secret", "x"}, names},
		{"woo", "nested names in a handshake", []string{"Content-Type", form}, nested},
		{"sales", "elements", []string{"Content-Type", "text/xml"}, elements}, {"sales", "attributes", []string{"Content-Type", "text/xml"}, attributes},
		{"seen", "names", nil, names},
		{"open", "tokens", nil, tokens}, {"open", "empty arrays", nil, empty}, {"xml", "elements", nil, elements}, {"xml", "attributes", nil, attributes},
		{"xml", "name spaces", nil, spaces}, {"form", "nested names", []string{"Content-Type", form}, manyNested}, {"form", "parts", []string{"Content-Type", boundary}, parts},
	}
}

// Hostile bodies must not push the process over its memory budget, or prevent signed
// deliveries from succeeding.
func TestHostileBodiesStayWithinMemoryBudget(t *testing.T) {
	const limit = 256 << 20
	app := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }))
	defer app.Close()
	f := newFixture(t)
	f.env = slices.DeleteFunc(os.Environ(), func(line string) bool {
		return strings.HasPrefix(line, "GOMEMLIMIT=") || strings.HasPrefix(line, "GOGC=")
	})
	text, _, _ := strings.Cut(f.configText(app.URL, ""), "\nroutes:")
	writeFile(t, f.file, "log_level: error\n"+text+budgetRoutes)
	// Build without the race detector, which multiplies memory use.
	f.program = filepath.Join(t.TempDir(), "oncegate")
	if err := build(f.program); err != nil {
		t.Fatal(err)
	}
	f.start(t)

	stop, finished := make(chan struct{}), make(chan struct{})
	signed := 0
	go func() {
		defer close(finished)
		for ; ; signed++ {
			select {
			case <-stop:
				return
			case <-time.After(20 * time.Millisecond):
			}
			if status := f.sendSigned(t, signed); status != http.StatusOK {
				t.Errorf("signed delivery: status = %d, want 200", status)
			}
		}
	}()
	for _, req := range hostileRequests() {
		before := f.peakMemory(t)
		var all sync.WaitGroup
		responses := make(chan string, 8)
		for range cap(responses) {
			all.Go(func() { responses <- f.sendHostile(t, req) })
		}
		all.Wait()
		close(responses)
		counts := map[string]int{}
		for response := range responses {
			counts[response]++
		}
		after := f.peakMemory(t)
		t.Logf("%s %s: %v, %d MiB", req.route, req.kind, counts, after>>20)
		if after > limit && after > before {
			t.Errorf("%s, %s: peak memory of %d MiB exceeds the budget", req.route, req.kind, after>>20)
		}
	}
	close(stop)
	<-finished
	if signed == 0 {
		t.Error("no signed delivery completed")
	}
}

// sendSigned sends a signed delivery and returns the response status.
func (f *fixture) sendSigned(t *testing.T, i int) int {
	body := fmt.Sprintf(`{"id":"evt_%d","type":"x"}`, i)
	now := time.Now().Unix()
	m := hmac.New(sha256.New, []byte("whsec_of_these_tests_only"))
	fmt.Fprintf(m, "%d.%s", now, body)
	req, err := http.NewRequest(http.MethodPost, "http://"+f.url+"/stripe", strings.NewReader(body))
	if err != nil {
		t.Error(err)
		return 0
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Stripe-Signature", fmt.Sprintf("t=%d,v1=%x", now, m.Sum(nil)))
	response, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Error(err)
		return 0
	}
	defer response.Body.Close()
	_, _ = io.Copy(io.Discard, response.Body)
	if response.StatusCode != http.StatusOK {
		t.Logf("signed delivery: result = %s", response.Header.Get("Oncegate-Result"))
	}
	return response.StatusCode
}

// sendHostile sends a forged request, and returns the response's status and
// Oncegate-Result. The test does not fail if oncegate closes the connection instead of
// responding.
func (f *fixture) sendHostile(t *testing.T, request hostileRequest) string {
	req, err := http.NewRequest(http.MethodPost, (&url.URL{Scheme: "http", Host: f.url, Path: "/" + request.route}).String(), bytes.NewReader(request.body))
	if err != nil {
		t.Error(err)
		return ""
	}
	for i := 0; i < len(request.header); i += 2 {
		req.Header.Set(request.header[i], request.header[i+1])
	}
	response, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		return "connection closed"
	}
	defer response.Body.Close()
	_, _ = io.Copy(io.Discard, response.Body)
	return strconv.Itoa(response.StatusCode) + " " + response.Header.Get("Oncegate-Result")
}

// peakMemory returns the process's peak resident memory, in bytes.
func (f *fixture) peakMemory(t *testing.T) int64 {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", f.cmd.Process.Pid))
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	line, _, _ := strings.Cut(rest, " kB")
	n, err := strconv.ParseInt(strings.TrimSpace(line), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return n << 10
}
