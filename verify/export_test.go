package verify

import (
	"errors"
	"io"
	"net/http"
	"strings"

	"oncegate/delivery"
)

// OfflineTransport fails every request.
type OfflineTransport = offlineTransport

// A FakeWeb is an http.RoundTripper that serves fixed pages and records the requests.
type FakeWeb struct {
	Pages     map[string]string // by URL; a missing one is 404
	Err       error
	Requested []string
	Posts     []string
}

func (w *FakeWeb) RoundTrip(r *http.Request) (*http.Response, error) {
	w.Requested = append(w.Requested, r.URL.String())
	if r.Method == http.MethodPost {
		b, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, err
		}
		w.Posts = append(w.Posts, string(b))
	}
	if w.Err != nil {
		return nil, w.Err
	}
	status, body := 200, w.Pages[r.URL.String()]
	header := http.Header{}
	if body == "" {
		status = 404
	}
	if to, ok := strings.CutPrefix(body, "redirect:"); ok {
		status = 302
		header.Set("Location", to)
	}
	return &http.Response{StatusCode: status, Header: header, Body: io.NopCloser(strings.NewReader(body)), Request: r}, nil
}

// RoundTrip adapts a function to http.RoundTripper.
type RoundTrip func(*http.Request) (*http.Response, error)

func (rt RoundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return rt(r) }

// SignedText returns the text of the {fields} placeholder for d.
func SignedText(f *Fields, d *delivery.Delivery) (string, error) {
	var b strings.Builder
	err := f.write(&b, &request{Delivery: d})
	return b.String(), err
}

// TextAt returns the value at pointer in d's JSON body and reports whether it exists.
func TextAt(d *delivery.Delivery, pointer string) (text string, found bool, err error) {
	r := &request{Delivery: d}
	doc, err := r.json("")
	if err != nil {
		return "", false, err
	}
	text, err = doc.text(pointer)
	if errors.Is(err, errAbsent) {
		return "", false, nil
	}
	return text, err == nil, err
}

const (
	MaxItems    = maxItems
	MaxKeyBytes = maxKeyBytes
)

// URLsOf returns the URLs that a sender may have signed for a request target.
func URLsOf(public, port, decode, target string) ([]string, error) {
	u, err := compileURL(public, port, decode)
	if err != nil {
		return nil, err
	}
	return u.candidates(target)
}
