package verify

import (
	"errors"
	"io"
	"net/http"
	"strings"

	"oncegate/delivery"
)

// Nobody answers no request.
type Nobody = offlineTransport

// A Web answers for hosts that don't exist here.
type Web struct {
	Pages     map[string]string // by URL; a missing one is 404
	Err       error
	Requested []string
	Posts     []string
}

func (w *Web) RoundTrip(r *http.Request) (*http.Response, error) {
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

// A RoundTrip answers requests with a function.
type RoundTrip func(*http.Request) (*http.Response, error)

func (f RoundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// SignedText is the text that fields of a delivery's form make.
func SignedText(f *Fields, d *delivery.Delivery) (string, error) {
	var b strings.Builder
	err := f.write(&b, &request{Delivery: d})
	return b.String(), err
}

// TextAt is what a pointer finds in a delivery's body, and whether it finds any.
// An error is the body's.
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

// URLsOf are the URLs that a sender may have signed for a request target.
func URLsOf(public, port, decode, target string) ([]string, error) {
	u, err := compileURL(public, port, decode)
	if err != nil {
		return nil, err
	}
	return u.candidates(target)
}
