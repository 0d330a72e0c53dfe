package admin

import (
	"context"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/outcome"
)

// A LateDuplicate is a duplicate of a done event that arrived long after the sender had received
// a 2xx. Someone may have pressed the provider's Resend button, which then did nothing.
type LateDuplicate struct {
	Scope       string      `json:"scope"`           // the event's scope
	Key         string      `json:"key"`             // the event key
	Digest      lock.Digest `json:"digest"`          // the SHA-256 of the event key
	Type        string      `json:"type,omitempty"`  // the event's type from the tags
	Order       string      `json:"order,omitempty"` // the value of the order tag
	At          time.Time   `json:"at"`              // when the latest duplicate arrived
	Command     string      `json:"command"`         // the shell command that runs the event again
	NeedsResend bool        `json:"needs_resend"`    // the request is not stored, so the provider must resend it after the command
}

const (
	// MaxLateDuplicates is the number of events that [Service.LateDuplicates] returns at most.
	MaxLateDuplicates = 10
	// lateSample is the number of late duplicates that it examines.
	lateSample = 100
)

// LateDuplicates returns the events that had a [LateDuplicate] since the given time and have not
// run again, newest first. It returns none if the delivery log is disabled.
func (svc *Service) LateDuplicates(ctx context.Context, since time.Time) ([]LateDuplicate, error) {
	if svc.DeliveryLog == nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, deliveryLogTimeout)
	defer cancel()
	resends, err := svc.resends(ctx, since)
	if err != nil || len(resends) == 0 {
		return nil, err
	}
	keys := make([]lock.Key, len(resends))
	for i := range resends {
		keys[i] = resends[i].Key
	}
	records, err := lock.ReadWithoutBodies(ctx, svc.Store, keys)
	if err != nil {
		return nil, err
	}
	var all []LateDuplicate
	for i := range records {
		if records[i].State != lock.StateDone || len(all) == MaxLateDuplicates {
			continue
		}
		e := svc.event(&records[i], time.Now())
		all = append(all, LateDuplicate{
			Scope: e.Scope, Key: e.Key, Digest: e.Digest, Type: e.Type, Order: e.Order, At: resends[i].Last,
			Command: svc.retryCommand(&e), NeedsResend: e.RetryMethod == RetryNextDelivery,
		})
	}
	return all, nil
}

// resends returns each event's latest late duplicate that no failure explains, newest first.
func (svc *Service) resends(ctx context.Context, since time.Time) (resends []deliverylog.Entry, _ error) {
	late, err := svc.DeliveryLog.Find(ctx, deliverylog.Query{Namespace: svc.Namespace, LateReplays: true, Since: since, Limit: lateSample})
	// A queue has no Resend button, and its broker redelivers messages after restarts and rebalances.
	scope := svc.scopeCache()
	late = slices.DeleteFunc(late, func(e deliverylog.Entry) bool { return scope(e.Key.Scope).FromQueues })
	if err != nil || len(late) == 0 {
		return nil, err
	}
	q := deliverylog.Query{Namespace: svc.Namespace, Limit: 2 * MaxTimeline}
	for i := range late {
		q.Digests = append(q.Digests, late[i].Key.Digest)
	}
	entries, err := svc.DeliveryLog.Find(ctx, q)
	if err != nil {
		return nil, err
	}
	timelines := map[lock.Key][]deliverylog.Entry{}
	for _, e := range entries {
		timelines[e.Key] = append(timelines[e.Key], e)
	}
	for _, duplicate := range slices.Backward(late) {
		if svc.mayBeResend(&duplicate, timelines[duplicate.Key]) {
			resends = append(resends, duplicate)
			delete(timelines, duplicate.Key) // list the event only once
		}
	}
	return resends, nil
}

// mayBeResend reports whether a duplicate arrived long after the sender had received a success, and
// no operator has decided about the event since.
func (svc *Service) mayBeResend(duplicate *deliverylog.Entry, timeline []deliverylog.Entry) (received bool) {
	for i := range timeline {
		switch e := &timeline[i]; {
		case e.Kind == deliverylog.KindDecision && e.First.After(duplicate.Last):
			return false
		case e.Kind == deliverylog.KindDelivery && duplicate.Last.Sub(e.First) > deliverylog.LateAfter:
			received = received || svc.receivedInTime(e)
		}
	}
	return received
}

// receivedInTime reports whether the sender of a delivery was still waiting when it got a success.
func (svc *Service) receivedInTime(e *deliverylog.Entry) bool {
	if outcome.Result(e.Result) == outcome.Failed {
		return false // even a 2xx can have the wrong body
	}
	// The status is 0 if the sender had left. A proxy in between may hide that, so check the time too.
	if e.Status < http.StatusOK || e.Status >= http.StatusMultipleChoices {
		return false
	}
	took := time.Duration(e.Total) * time.Microsecond
	for _, r := range svc.routesOf(e.Key.Scope) {
		if r.Name == e.Route && r.SenderTimeout > 0 {
			return took <= r.SenderTimeout
		}
	}
	return true
}

// retryCommand returns the shell command that retries e.
func (svc *Service) retryCommand(e *Event) string {
	flags := "--scope " + ShellWord(e.Scope) + " --reason resend"
	if site := svc.Settings().Site; site != "" {
		flags += " --site " + ShellWord(site)
	}
	if strings.HasPrefix(e.Key, "-") {
		return "oncegate events retry " + flags + " -- " + ShellWord(e.Key)
	}
	return "oncegate events retry " + ShellWord(e.Key) + " " + flags
}

var plainWord = regexp.MustCompile(`^[\w%+,./:@-]+$`)

// ShellWord quotes s for a POSIX shell, if necessary.
func ShellWord(s string) string {
	if plainWord.MatchString(s) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
