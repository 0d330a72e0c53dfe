package requestdump

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"

	"oncegate/delivery"
)

// A har is a whole HAR file (HTTP Archive 1.2), a single entry, or a single request.
type har struct {
	Log *struct {
		Entries []harEntry `json:"entries"`
	} `json:"log"`
	Request *harRequest `json:"request"`
	harRequest
}

type harEntry struct {
	Request harRequest `json:"request"`
}

type harRequest struct {
	Method   string      `json:"method"`
	URL      string      `json:"url"`
	Headers  []harHeader `json:"headers"`
	BodySize int64       `json:"bodySize"`
	PostData *struct {
		Text     string            `json:"text"`
		Encoding string            `json:"encoding"` // some tools set this to "base64"
		Params   []json.RawMessage `json:"params"`
	} `json:"postData"`
}

type harHeader struct{ Name, Value string }

// maxEntries is the maximum number of entries in a HAR file.
const maxEntries = 10_000

func readHAR(text []byte) ([]Request, error) {
	var h har
	if err := json.Unmarshal(text, &h); err != nil {
		return nil, formatError("the input looks like a HAR file but is not valid JSON: %v", err)
	}
	var found []harRequest
	switch {
	case h.Log != nil:
		if len(h.Log.Entries) > maxEntries {
			return nil, formatError("the HAR file has more than %d entries", maxEntries)
		}
		for _, e := range h.Log.Entries {
			found = append(found, e.Request)
		}
	case h.Request != nil:
		found = []harRequest{*h.Request}
	case h.Method != "":
		found = []harRequest{h.harRequest}
	}
	if len(found) == 0 {
		return nil, formatError("the JSON is not a HAR file or entry: it has neither log.entries nor request")
	}
	requests := make([]Request, 0, len(found))
	for i := range found {
		r, err := found[i].read()
		if err != nil {
			return nil, err
		}
		requests = append(requests, r)
	}
	return requests, nil
}

func (h *harRequest) read() (Request, error) {
	u, err := url.Parse(h.URL)
	if err != nil || u.Host == "" || h.Method == "" {
		return Request{}, formatError("a HAR entry lacks a method or an absolute URL")
	}
	r := Request{Delivery: &delivery.Delivery{Method: h.Method, Target: targetOf(h.URL), Host: u.Host, Header: http.Header{}}}
	for _, line := range h.Headers {
		if strings.HasPrefix(line.Name, ":") { // an HTTP/2 pseudo-header
			continue
		}
		r.Delivery.Header.Add(line.Name, line.Value)
	}
	if host := r.Delivery.Header.Get("Host"); host != "" {
		r.Delivery.Host = host
		r.Delivery.Header.Del("Host")
	}
	if h.PostData == nil {
		return r, nil
	}
	r.Delivery.Body = []byte(h.PostData.Text)
	switch {
	case h.PostData.Encoding == "base64":
		if r.Delivery.Body, err = base64.StdEncoding.DecodeString(h.PostData.Text); err != nil {
			return Request{}, formatError("the body of a HAR entry is not valid base64")
		}
	case h.PostData.Text == "" && len(h.PostData.Params) > 0:
		return Request{}, formatError("the HAR entry has only parsed form fields, but checking the signature requires the raw body")
	}
	if size := int64(len(r.Delivery.Body)); h.BodySize > 0 && h.BodySize != size {
		r.Warnings = append(r.Warnings, "the HAR entry's bodySize does not match the length of its body")
	}
	return r, nil
}

// targetOf returns the path and query of an absolute URL without normalizing them, because
// some providers sign the exact URL.
func targetOf(whole string) string {
	_, rest, _ := strings.Cut(whole, "://")
	i := strings.IndexAny(rest, "/?#")
	if i < 0 {
		return "/"
	}
	target, _, _ := strings.Cut(rest[i:], "#")
	if !strings.HasPrefix(target, "/") {
		target = "/" + target
	}
	return target
}
