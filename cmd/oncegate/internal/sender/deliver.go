package sender

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
	"syscall"
	"time"

	"oncegate/delivery"
)

// A Response describes the outcome of sending one delivery.
type Response struct {
	Status int               // the HTTP status; 0 if there was no response
	Result string            // the Oncegate-Result header, or a description of the failure
	Body   [sha256.Size]byte // the SHA-256 hash of the body
	Took   time.Duration
	// Replayed is true if oncegate has marked the response as one to a duplicate.
	Replayed bool
}

// Refused is the Result of a delivery to an address on which no server listens.
const Refused = "connection refused"

// OK reports whether the status is 2xx.
func (resp Response) OK() bool { return resp.Status >= 200 && resp.Status <= 299 }

// maxResponseSize limits how many bytes of a response are read.
const maxResponseSize = 16 << 20

// Deliver sends d to target without retrying. Failures are reported in the Response.
func Deliver(ctx context.Context, client *http.Client, target *url.URL, d *delivery.Delivery) (resp Response) {
	began := time.Now()
	defer func() { resp.Took = time.Since(began) }()
	to := *target
	to.RawQuery = d.RawQuery() // the query string may contain the signature
	request, err := http.NewRequestWithContext(ctx, d.Method, to.String(), bytes.NewReader(d.Body))
	if err != nil {
		return Response{Result: "not sent"}
	}
	request.Host = d.Host
	request.Header = d.Header.Clone()
	d.Spelling.Apply(request)
	response, err := client.Do(request)
	if err != nil {
		return Response{Result: describeError(err)}
	}
	defer response.Body.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, io.LimitReader(response.Body, maxResponseSize)); err != nil {
		return Response{Result: "incomplete response"}
	}
	resp = Response{Status: response.StatusCode, Result: sanitizeResult(response.Header.Get("Oncegate-Result"))}
	resp.Replayed = response.Header.Get("Idempotent-Replayed") == "true"
	sum.Sum(resp.Body[:0])
	return resp
}

// NewClient returns a client that sends each request exactly once. It does not follow
// redirects, and it disables keep-alive because net/http may resend requests on reused
// connections.
func NewClient(timeout time.Duration) *http.Client {
	return &http.Client{
		Timeout:       timeout,
		Transport:     &http.Transport{DisableKeepAlives: true, Proxy: http.ProxyFromEnvironment},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// sanitizeResult returns s if it is a short lowercase word, and "-" otherwise. This keeps a
// server from sending escape sequences to the terminal.
func sanitizeResult(s string) string {
	if s == "" || len(s) > 32 || strings.Trim(s, "abcdefghijklmnopqrstuvwxyz") != "" {
		return "-"
	}
	return s
}

// describeError returns a short description of a transport error.
func describeError(err error) string {
	var urlErr *url.Error
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return Refused
	case errors.As(err, &urlErr) && urlErr.Timeout():
		return "timed out"
	case errors.Is(err, context.Canceled):
		return "stopped"
	}
	return "no response"
}
