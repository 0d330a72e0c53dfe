package proxy

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"oncegate/delivery"
	"oncegate/engine/problem"
	"oncegate/lock"
	"oncegate/telemetry/outcome"
	"oncegate/verify"
)

// startReport fills in what is known when the delivery arrives.
func (x *exchange) startReport() {
	x.report = x.route.NewReport(x.arrived)
	x.report.Remote = x.remote
	x.report.Test = delivery.IsTest(x.req.Header)
	x.report.Retry = retryInfo(x.req.Header)
}

// endReport fills in what is known when the response has been sent. ctx is the request's.
func (x *exchange) endReport(ctx context.Context) {
	report, timeout := &x.report, x.route.SenderTimeout
	report.Total = time.Since(report.At)
	attempted := report.Result == outcome.Fresh || report.Result == outcome.Failed
	report.Slow = attempted && timeout > 0 && report.Total > timeout
	if ctx.Err() != nil { // the sender left before it got the response
		report.Status = 0
		report.Error = cmp.Or(report.Error, outcome.ErrorCanceled)
	}
}

// noteSignature adds the result of the signature check to the report. err is the reason for
// rejecting the delivery, if any. d may be nil unless valid is true.
func (x *exchange) noteSignature(d *delivery.Delivery, valid bool, err error) {
	if !valid {
		x.report.Signature = x.signatureFailure(err)
		return
	}
	x.report.Signature = outcome.SignatureValid
	if x.report.Payload == (lock.Digest{}) {
		// Record the payload's digest. A rejected delivery may have no event key, and the
		// digest is then the only way to recognize that a later retry was accepted.
		x.report.Payload = x.route.PayloadDigest(d)
	}
}

// signatureFailure returns whether err means that a delivery's signature was wrong, missing or
// impossible to check. It returns 0 if err is unrelated to the signature.
func (x *exchange) signatureFailure(err error) outcome.Signature {
	if err == nil || x.route.Verifier == nil || !slices.Contains(x.route.Methods, x.req.Method) {
		return 0
	}
	if failure, ok := errors.AsType[*verify.Error](err); ok {
		switch failure.Kind {
		case verify.Mismatch, verify.Stale:
			return outcome.SignatureWrong
		case verify.Unavailable:
			return outcome.SignatureUnverifiable
		}
		if x.req.ContentLength == 0 && x.req.URL.RawQuery == "" {
			return 0 // an empty request is not a delivery
		}
		return outcome.SignatureMissing
	}
	if x.request.Authorized || errors.Is(err, errNoSpare) {
		return 0
	}
	// If the signature is in the body, a scanner's malformed request also passes Precheck.
	row := problem.Of(err)
	malformed := row.BlamesSender() && !errors.Is(err, problem.ErrTooLarge)
	mayBeGenuine := len(x.route.Verifier.Headers()) > 0 || !malformed
	if mayBeGenuine && x.route.Verifier.Precheck(x.req.Header) == nil {
		return outcome.SignatureUnverifiable
	}
	return 0
}

// retryHeaders are the headers in which providers give the number and reason of a retry.
var retryHeaders = []string{
	"X-Slack-Retry-Num", "X-Slack-Retry-Reason",
	"Square-Retry-Number", "Square-Retry-Reason",
	"X-Contentful-Webhook-Request-Attempt", "X-Attempt-Number", "X-Atlassian-Webhook-Retry",
	"X-Retry-Count", "X-Webhook-Attempt", "Webhook-Attempt",
}

// maxRetryValue is the longest value of a retry header that is recorded.
const maxRetryValue = 64

// retryInfo returns the request's retry headers as one line. Most requests have none.
func retryInfo(h http.Header) string {
	var found []string
	for _, name := range retryHeaders {
		if v := h[name]; len(v) == 1 && len(v[0]) <= maxRetryValue && printable(v[0]) {
			found = append(found, strings.ToLower(name)+": "+v[0])
		}
	}
	return strings.Join(found, ", ")
}

// printable reports whether s contains only visible ASCII and spaces.
func printable(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r > '~' })
}
