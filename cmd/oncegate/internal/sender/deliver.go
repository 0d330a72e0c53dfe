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
}

// Good reports whether the status is 2xx.
func (a Response) Good() bool { return a.Status >= 200 && a.Status <= 299 }

// maxAnswerRead bounds what is read of an answer.
const maxAnswerRead = 16 << 20

// Deliver sends one delivery, once.
func Deliver(ctx context.Context, client *http.Client, target *url.URL, d *delivery.Delivery) (a Response) {
	began := time.Now()
	defer func() { a.Took = time.Since(began) }()
	to := *target
	to.RawQuery = d.RawQuery() // a signature may stand there
	request, err := http.NewRequestWithContext(ctx, d.Method, to.String(), bytes.NewReader(d.Body))
	if err != nil {
		return Response{Result: "not sent"}
	}
	request.Host, request.Header = d.Host, d.Header.Clone()
	response, err := client.Do(request)
	if err != nil {
		return Response{Result: whyNone(err)}
	}
	defer response.Body.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, io.LimitReader(response.Body, maxAnswerRead)); err != nil {
		return Response{Result: "the answer broke off"}
	}
	a = Response{Status: response.StatusCode, Result: word(response.Header.Get("Oncegate-Result"))}
	sum.Sum(a.Body[:0])
	return a
}

// NewClient returns a client that sends each request once: it keeps no
// connection, since requests on a kept one may silently be sent again, and it
// follows no redirect.
func NewClient(timeout time.Duration) *http.Client {
	return &http.Client{
		Timeout:       timeout,
		Transport:     &http.Transport{DisableKeepAlives: true, Proxy: http.ProxyFromEnvironment},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// word keeps what a stranger's header may do to a terminal out of it.
func word(s string) string {
	if s == "" || len(s) > 32 || strings.Trim(s, "abcdefghijklmnopqrstuvwxyz") != "" {
		return "-"
	}
	return s
}

// whyNone says in a few words why there was no answer.
func whyNone(err error) string {
	var refused *url.Error
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return "connection refused"
	case errors.As(err, &refused) && refused.Timeout():
		return "no answer in time"
	case errors.Is(err, context.Canceled):
		return "stopped"
	}
	return "no answer"
}
