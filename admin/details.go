package admin

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/fleet"
)

const (
	// excerptLength is the maximum length of Event.AppResponse, in characters.
	excerptLength = 300
	// deliveryLogTimeout limits each delivery log query, so that a slow log cannot block a
	// listing.
	deliveryLogTimeout = 3 * time.Second
	// AssignmentTTL is how long an event stays assigned to an operator.
	AssignmentTTL = time.Hour
)

func (svc *Service) entries(ctx context.Context, scope string, digest lock.Digest) ([]deliverylog.Entry, error) {
	return svc.DeliveryLog.Find(ctx, deliverylog.Query{Namespace: svc.Namespace, Scope: scope, Digest: digest, Limit: MaxTimeline})
}

// addDeliveryLog adds details from the delivery log to each event. It stops at the first
// error.
func (svc *Service) addDeliveryLog(ctx context.Context, events []Event, body bool) error {
	if svc.DeliveryLog == nil {
		return nil
	}
	for i := range events {
		one, cancel := context.WithTimeout(ctx, deliveryLogTimeout)
		entries, err := svc.entries(one, events[i].Scope, events[i].Digest)
		cancel()
		if err != nil {
			return err
		}
		events[i].addLogEntries(entries, body)
	}
	return nil
}

func (c *Event) addLogEntries(entries []deliverylog.Entry, body bool) {
	deliveries := 0
	for i := range entries {
		e := &entries[i]
		switch e.Kind {
		case deliverylog.KindWitness:
			c.Witness = strings.TrimSuffix(e.Result+": "+e.Detail, ": ")
		case deliverylog.KindDelivery:
			deliveries += e.Count
		}
		if e.AppStatus != 0 && e.Attempt == c.Attempt {
			c.AppStatus = e.AppStatus
			if body && e.Response != nil {
				c.AppResponse = excerpt(string(e.Response.Body))
			}
		}
	}
	c.Deliveries = max(c.Deliveries, deliveries)
}

// markup matches the parts to strip from an HTML response: tags, scripts and styles, even if
// they are cut off. For an HTML comment it matches only the delimiters, because Laravel's
// debug page starts with the exception message in a comment.
var markup = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?is)<!--|-->|<(style|script).*?(</(style|script)>|$)|<[^>]*>?`)
})

// excerpt returns the start of a response's text. The result is untrusted and must be
// escaped.
func excerpt(body string) string {
	if strings.HasPrefix(strings.TrimSpace(body), "<") {
		body = markup().ReplaceAllString(body, " ")
	}
	words := strings.Fields(body)
	// Error pages often repeat their title as a heading. Show it only once.
	for n := min(len(words)/2, 8); n > 1; n-- {
		if slices.Equal(words[:n], words[n:2*n]) {
			words = words[n:]
			break
		}
	}
	text := []rune(strings.Join(words, " "))
	return string(text[:min(len(text), excerptLength)])
}

// Shared returns the registry through which the namespace's replicas share their status.
func (svc *Service) Shared() fleet.Registry {
	return fleet.Registry{Store: svc.Store, Namespace: svc.Namespace}
}

func subject(scope string, digest lock.Digest) string { return scope + "/" + digest.String() }

// addAssignees sets the assignee of each unfinished event.
func (svc *Service) addAssignees(ctx context.Context, events []Event) error {
	var subjects []string
	for i := range events {
		if c := &events[i]; c.WaitingFor != "" {
			subjects = append(subjects, subject(c.Scope, c.Digest))
		}
	}
	notes, err := svc.Shared().Notes(ctx, fleet.Assigned, subjects)
	for i := range events {
		events[i].Assignee = notes[subject(events[i].Scope, events[i].Digest)]
	}
	return err
}

// Assign records that an operator is investigating an event, or clears the assignment. It is
// only a hint to other operators, who can still act on the event.
func (svc *Service) Assign(ctx context.Context, scope string, digest lock.Digest, who string, taken bool) error {
	if _, err := svc.Show(ctx, scope, digest, false); err != nil {
		return err
	}
	lasts := AssignmentTTL
	if !taken {
		lasts = 0
	}
	return svc.Shared().SetNote(ctx, fleet.Assigned, subject(scope, digest), who, "", lasts)
}
