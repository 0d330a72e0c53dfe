package proxy

import (
	"bytes"
	"net/http"
	"slices"
	"strings"
	"time"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/engine/storedrequest"
	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

// retryHeaders are those in which providers say which try a delivery is, and
// why it is made.
var retryHeaders = []string{
	"X-Slack-Retry-Num", "X-Slack-Retry-Reason",
	"Square-Retry-Number", "Square-Retry-Reason",
	"X-Contentful-Webhook-Request-Attempt", "X-Attempt-Number", "X-Atlassian-Webhook-Retry",
	"X-Retry-Count", "X-Webhook-Attempt", "Webhook-Attempt",
}

// maxRetryValue bounds what is kept of one of them.
const maxRetryValue = 64

// noteArrival notes what is known of a delivery when it comes.
func (x *exchange) noteArrival() {
	out, r := &x.out, x.route
	out.Route, out.Provider, out.Scope = r.Name, r.Provider, r.Scope
	out.At, out.Remote, out.Retry = x.arrived, x.remote, retries(x.req.Header)
}

// conclude notes what is known once a delivery is answered.
func conclude(out *outcome.Outcome, r *route) {
	out.Total = time.Since(out.At)
	attempted := out.Result == outcome.Fresh || out.Result == outcome.Failed
	out.Slow = attempted && r.SenderTimeout > 0 && out.Total > r.SenderTimeout
}

// noteDecision notes what the Gate said.
func noteDecision(out *outcome.Outcome, d *lock.Decision, took time.Duration) {
	if d.Waited {
		out.Waited = took
	} else {
		out.Claim = took
	}
	out.Differs = d.Differs
	out.Attempt = d.Record.Attempt
	out.Duplicate = d.Record.Exists()
	if d.Attempt != nil {
		out.Attempt, out.SecondRun = d.Attempt.Number(), d.Attempt.SecondRun()
		out.Duplicate = out.Attempt > 1
	}
	if out.Duplicate {
		out.Age = d.Record.FirstSeen
	}
}

// noteMismatch notes a payload under another's key of which nobody has said that it
// may come: the key may be no event's ID. While an event is not done its payload may
// be another yet.
func noteMismatch(out *outcome.Outcome, r *config.Route, v lock.Verdict, torn bool) {
	out.Differs = out.Differs || torn
	decided := v == lock.Run || v == lock.Replay
	out.Mismatch = v == lock.Mismatch || decided && out.Differs && !r.PayloadsVary
	if out.Mismatch {
		out.Detail = "same key, other payload: is this the event's ID?"
	}
}

// retries returns what the sender says of which try this is; empty for most.
func retries(h http.Header) string {
	var stated []string
	for _, name := range retryHeaders {
		if v := h[name]; len(v) == 1 && len(v[0]) <= maxRetryValue && printable(v[0]) {
			stated = append(stated, strings.ToLower(name)+": "+v[0])
		}
	}
	return strings.Join(stated, ", ")
}

// printable reports whether a text is visible ASCII and spaces.
func printable(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r > '~' })
}

// maxEvident bounds what evidence keeps of the body of an answer, and of its header lines.
const maxEvident = 4 << 10

// evident returns what evidence may keep of the app's answer: the header lines
// that a claim would keep, and the beginning of the body. A claim keeps the body
// of a 2xx, so evidence may; an answer that failed may be an error page full of
// what the request held, so its body is kept where whole requests are.
func (r *route) evident(d *delivery.Delivery, rep *reply) *lock.Answer {
	if r.DoubleSubmit != nil {
		return &lock.Answer{Status: rep.status} // a visitor's page is kept for the window, and no longer
	}
	stored := rep.succeeded() && rep.rest == nil
	a := keep(rep.status, rep.header, nil, rep.succeeded() && !stored, nil)
	slices.SortStableFunc(a.Header, func(x, y lock.Line) int { return strings.Compare(x.Name, y.Name) })
	secrets := storedrequest.Secrets(r.Route, d.Header)
	room := maxEvident
	a.Header = slices.DeleteFunc(a.Header, func(l lock.Line) bool {
		room -= len(l.Name) + len(l.Value)
		return room < 0
	})
	for i := 0; i < len(a.Header) && len(secrets) > 0; i++ {
		a.Header[i].Value = string(storedrequest.Conceal([]byte(a.Header[i].Value), secrets))
	}
	if stored || rep.err == nil && rep.rest == nil && r.policy.KeepRequest {
		a.Body = storedrequest.Conceal(rep.body[:min(len(rep.body), maxEvident+storedrequest.MaxSecret)], secrets)
		a.Body = bytes.Clone(a.Body[:min(len(a.Body), maxEvident)])
	}
	return a
}
