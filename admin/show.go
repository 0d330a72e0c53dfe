package admin

import (
	"context"
	"strings"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

// A History is all that is known of one event. Its claim is absent where evidence
// alone knows it: its route observes, or the claim is past its retention.
type History struct {
	Claim         Claim    `json:"claim"`                       // its claim
	Answer        *Answer  `json:"answer,omitempty"`            // the stored answer, which duplicates get
	Timeline      []Moment `json:"timeline"`                    // what happened, in the order in which it began; the last thousand
	Changes       []Change `json:"changes,omitempty"`           // what happened to replicas around that time
	Questions     []string `json:"witness_questions,omitempty"` // what its route's witness is asked
	Evidence      bool     `json:"evidence"`                    // false where none is kept or could be read: the timeline says nothing then
	EvidenceError string   `json:"evidence_error,omitempty"`    // why it could not be read
}

// A Moment is one delivery of an event, several that are alike, an operator's decision or
// a witness's answer.
type Moment struct {
	At        time.Time `json:"at"`                  // when the first of them came
	Last      time.Time `json:"last"`                // when the last one did
	Count     int       `json:"count"`               // how many it stands for
	Kind      string    `json:"kind"`                // delivery; attempt, by the inbox; decision; or witness
	Route     string    `json:"route,omitempty"`     // the route that it came on
	Result    string    `json:"result"`              // the result word, the operator's verb, or the witness's answer
	Status    int       `json:"status,omitempty"`    // what the sender was answered
	Duplicate bool      `json:"duplicate,omitempty"` // the event had been seen before
	Late      bool      `json:"late,omitempty"`      // that was more than five minutes before
	deliverylog.Facts
}

// MostTimeline bounds a timeline.
const MostTimeline = 1000

// Show returns what is known of an event, its bodies where body says so. Its error
// is ErrNotFound or the store's.
func (svc *Service) Show(ctx context.Context, scope string, digest lock.Digest, body bool) (*History, error) {
	histories, err := svc.histories(ctx, []lock.Key{{Namespace: svc.Namespace, Scope: scope, Digest: digest}}, body)
	if err != nil {
		return nil, err
	}
	return histories[0], nil
}

// ShowKey is Show for an event key, which each scope may know; and for
// scope:key, as Oncegate-Event and the logs write it.
func (svc *Service) ShowKey(ctx context.Context, scope, text string, body bool) ([]*History, error) {
	keys := svc.keys(scope, text)
	if len(keys) == 0 {
		return nil, ErrNotFound
	}
	return svc.histories(ctx, keys, body)
}

// keys are those that an event key may stand for: one in each scope, or in the one
// that is named, and that of a number beside it.
func (svc *Service) keys(scope, text string) (keys []lock.Key) {
	for _, s := range svc.Scopes() {
		if scope == "" || s.Name == scope {
			keys = append(keys, lock.KeyOf(svc.Namespace, s.Name, text))
			if number := numbered(text); number != text {
				keys = append(keys, lock.KeyOf(svc.Namespace, s.Name, number))
			}
		}
	}
	before, after, cut := strings.Cut(text, ":")
	switch {
	case scope != "" && len(keys) == 0:
		keys = append(keys, lock.KeyOf(svc.Namespace, scope, text))
	case scope == "" && cut && plainText(before):
		keys = append(keys, lock.KeyOf(svc.Namespace, before, after))
	}
	return keys
}

// numbered is the key of a number, which a provider's ID may be; see keyextract.
func numbered(text string) string {
	if text == "" || strings.Trim(text, "0123456789") != "" {
		return text
	}
	return "#" + text
}

// histories returns what is known of the events with these keys, at least one.
func (svc *Service) histories(ctx context.Context, keys []lock.Key, body bool) (histories []*History, err error) {
	records, err := svc.read(ctx, keys)
	if err != nil {
		return nil, err
	}
	for i := range keys {
		history, err := svc.history(ctx, keys[i], &records[i], body)
		if err != nil {
			return nil, err
		}
		if history.Claim.State != Absent || len(history.Timeline) > 0 {
			histories = append(histories, history)
		}
	}
	if len(histories) == 0 {
		return nil, ErrNotFound
	}
	replicas := svc.Status(ctx).Replicas
	for _, h := range histories {
		h.Changes = changes(replicas, &h.Claim)
	}
	return histories, nil
}

// history puts together what claim and evidence say of an event, either of which may
// be missing.
func (svc *Service) history(ctx context.Context, key lock.Key, r *lock.Record, body bool) (*History, error) {
	answer, err := answerOf(r, body)
	if err != nil {
		return nil, err
	}
	history := &History{Answer: answer, Timeline: []Moment{}}
	var entries []deliverylog.Entry
	if svc.Evidence != nil {
		entries, err = svc.entries(ctx, key.Scope, key.Digest)
		history.Evidence = err == nil
		if err != nil { // without it the claim still is what counts
			history.EvidenceError = err.Error()
		}
	}
	for i := range entries {
		history.Timeline = append(history.Timeline, momentOf(&entries[i], body))
	}
	if !r.Exists() {
		*r = absent(key, entries)
	}
	for _, route := range svc.routesOf(key.Scope) {
		history.Questions = append(history.Questions, witnessQuestions(route)...)
	}
	claims := []Claim{svc.claim(r, time.Now())}
	claims[0].learn(entries, body)
	err = svc.addTaken(ctx, claims)
	history.Claim = claims[0]
	return history, err
}

func momentOf(e *deliverylog.Entry, body bool) Moment {
	m := Moment{
		At: e.First, Last: e.Last, Count: e.Count, Kind: "delivery", Route: e.Route, Result: e.Result, Status: e.Status,
		Duplicate: e.Duplicate, Late: e.Late, Facts: e.Facts,
	}
	switch e.Kind {
	case deliverylog.KindDecision:
		m.Kind = "decision"
	case deliverylog.KindAttempt:
		m.Kind = "attempt"
	case deliverylog.KindWitness:
		m.Kind = "witness"
	}
	m.Text = "" // the claim says it
	if m.Answer != nil && !body {
		bare := *m.Answer
		bare.Body = nil
		m.Answer = &bare
	}
	return m
}
