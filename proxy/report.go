package proxy

import (
	"cmp"
	"context"
	"net/http"
	"strings"
	"time"

	"oncegate/telemetry/outcome"
)

// startReport fills in what is known when the delivery arrives.
func (x *exchange) startReport() {
	x.report = x.route.NewReport(x.arrived)
	x.report.Remote, x.report.Retry = x.remote, retryInfo(x.req.Header)
}

// recordReport completes the report and sends it to logs and metrics. ctx is the request's.
func (x *exchange) recordReport(ctx context.Context) {
	report, timeout := &x.report, x.route.SenderTimeout
	report.Total = time.Since(report.At)
	attempted := report.Result == outcome.Fresh || report.Result == outcome.Failed
	report.Slow = attempted && timeout > 0 && report.Total > timeout
	if ctx.Err() != nil { // the sender left before it got the response
		report.Status, report.Error = 0, cmp.Or(report.Error, outcome.ErrorCanceled)
	}
	x.h.tel.Record(ctx, report)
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
