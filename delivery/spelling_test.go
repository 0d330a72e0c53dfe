package delivery_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"strings"
	"testing"

	"oncegate/delivery"
)

func TestFirstSpellingOfANameApplies(t *testing.T) {
	for names, want := range map[string]delivery.Spelling{
		"Host Accept":               "",
		"Host X-GitHub-Event x_sig": "X-GitHub-Event x_sig",
		"x-a X-A X-a":               "x-a",
		"X-A x-a":                   "",
	} {
		if got := delivery.SpellingOf(names); got != want {
			t.Errorf("SpellingOf(%q) = %q, want %q", names, got, want)
		}
	}
}

func TestSpellingWithoutAHeader(t *testing.T) {
	const s = delivery.Spelling("x-a x-ab x-b")
	for header, want := range map[string]delivery.Spelling{"X-A": "x-ab x-b", "X-C": s} {
		if got := s.Without(header); got != want {
			t.Errorf("Without(%q) = %q, want %q", header, got, want)
		}
	}
}

func TestSpellingDoesNotMakeAClientRepeatHeaders(t *testing.T) {
	req, err := http.NewRequest(http.MethodPost, "http://user:password@shop.example/", strings.NewReader("body"))
	if err != nil {
		t.Fatal(err)
	}
	req.Header = http.Header{"Host": {"a"}, "Content-Length": {"4"}, "Accept-Encoding": {"br"}, "User-Agent": {"b"}, "Authorization": {"c"}, "X-Sig": {"d"}}
	delivery.Spelling("host content-length accept-encoding user-agent authorization x-sig x-absent").Apply(req)

	var sent []byte
	client := http.Client{Transport: roundTripper(func(req *http.Request) (*http.Response, error) {
		sent, err = httputil.DumpRequestOut(req, false)
		return httptest.NewRecorder().Result(), err
	})}
	resp, err := client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	const want = "POST / HTTP/1.1\r\nHost: shop.example\r\nContent-Length: 4\r\nAccept-Encoding: br\r\nauthorization: c\r\nuser-agent: b\r\nx-sig: d\r\n\r\n"
	if string(sent) != want {
		t.Errorf("the client sent %q, want %q", sent, want)
	}
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(req *http.Request) (*http.Response, error) { return f(req) }
