package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/telemetry/deliverylog"
)

// A Decision is what an operator says about claims, each as it was shown.
type Decision struct {
	Verb   string  `json:"verb"`             // what is decided
	Who    string  `json:"who,omitempty"`    // who decides; the API puts the token's name before it
	Reason string  `json:"reason"`           // why; it is kept with the claim
	Now    bool    `json:"now,omitempty"`    // lets an event run again although the app may still be working on it
	Rate   float64 `json:"rate,omitempty"`   // for rerun: at most so many a second; always one after the other, until three have failed
	Status int     `json:"status,omitempty"` // for done: the 2xx that later deliveries get; 200 without it
	Body   []byte  `json:"body,omitempty"`   // for done: the body that they get
	Claims []Ref   `json:"claims"`           // one to a thousand claims
}

// An Outcome is what came of a decision about one claim.
type Outcome struct {
	Scope  string      `json:"scope"`           // the claim's scope
	Digest lock.Digest `json:"digest"`          // its digest
	Key    string      `json:"key,omitempty"`   // its event key
	Verb   string      `json:"verb,omitempty"`  // what was decided
	State  string      `json:"state,omitempty"` // what the decision made of it, or found
	Run    *Run        `json:"run,omitempty"`   // how the forwarding went, for rerun
	// Absent where the decision stands. With not_yet it stands too, and some process may
	// answer as before for two seconds.
	Code  string `json:"code,omitempty"`
	Error string `json:"error,omitempty"` // the same in words
}

// Stands reports whether the decision was written.
func (o *Outcome) Stands() bool { return o.Code == "" || o.Code == codeNotYet }

const codeNotYet = "not_yet"

// MostDecided bounds the claims of one decision.
const MostDecided = 1000

// afterwards bounds the writing of evidence when a decision stands.
const afterwards = 10 * time.Second

// Decide writes a decision, and says what came of it for each claim, in their
// order. With an error, ErrQuery, ErrNoForwarding or the store's, nothing was written.
func (svc *Service) Decide(ctx context.Context, req Decision) ([]Outcome, error) {
	verb, err := svc.check(&req)
	if err != nil {
		return nil, err
	}
	words := make([]decision.Decision, len(req.Claims))
	for i, ref := range req.Claims {
		words[i] = decision.Decision{
			Verb: verb, Key: lock.Key{Namespace: svc.Namespace, Scope: ref.Scope, Digest: ref.Digest}, Version: ref.Version,
			Who: req.Who, Why: req.Reason, Now: req.Now, Retention: svc.retention(ref.Scope),
		}
		if verb == decision.Done {
			words[i].Answer = &lock.Answer{Status: req.Status, Body: req.Body}
		}
	}
	if verb == decision.Rerun {
		return svc.rerunEach(ctx, &req, words), nil
	}
	texts, err := svc.texts(ctx, words)
	if err != nil {
		return nil, err
	}
	outcomes := make([]Outcome, len(words))
	for i, result := range decision.Decide(ctx, svc.Store, words) {
		o := &outcomes[i]
		*o = outcomeOf(&words[i], &result)
		if o.Stands() {
			svc.followUp(ctx, &req, &words[i], o)
		}
		if text := texts[words[i].Key]; text != "" && o.Stands() {
			if err := svc.forgetGuards(context.WithoutCancel(ctx), words[i].Key, text); err != nil {
				o.Error = strings.TrimPrefix(o.Error+"; forgotten, but its guard could not be removed: "+err.Error(), "; ")
			}
		}
	}
	return outcomes, nil
}

// check completes a decision, and finds what is wrong with it.
func (svc *Service) check(req *Decision) (decision.Verb, error) {
	verbs := decision.Verbs()
	i := slices.IndexFunc(verbs, func(v decision.Verb) bool { return v.String() == req.Verb })
	wrong := func(what string) error { return fmt.Errorf("the decision is %w: %s", ErrQuery, what) }
	if i < 0 {
		return 0, wrong("the verb must be done, reopen, rerun, release, forget, discard, due or erase")
	}
	if req.Status == 0 {
		req.Status = 200
	}
	seen := map[Ref]bool{}
	for _, ref := range req.Claims {
		ref.Version = lock.None
		if seen[ref] {
			return 0, wrong("a claim is named twice")
		}
		if !plainText(ref.Scope) {
			return 0, wrong("a scope must be text")
		}
		seen[ref] = true
	}
	switch {
	case strings.TrimSpace(req.Who) == "" || strings.TrimSpace(req.Reason) == "":
		return 0, wrong("say who decides, and why")
	case len(req.Claims) == 0 || len(req.Claims) > MostDecided:
		return 0, wrong(fmt.Sprintf("it must be about 1 to %d claims", MostDecided))
	case req.Status < 200 || req.Status > 299:
		return 0, wrong("the status must be between 200 and 299: done is a success")
	case verbs[i] != decision.Done && (req.Status != 200 || req.Body != nil):
		return 0, wrong("an answer can be given with done only")
	case len(req.Who)+len(req.Reason) > mostReason:
		return 0, wrong(fmt.Sprintf("who and why must fit in %d bytes", mostReason))
	case req.Rate != 0 && (verbs[i] != decision.Rerun || !(req.Rate >= 0.01)):
		return 0, wrong("a rate is for rerun only, and at least 0.01")
	case req.Now && verbs[i] != decision.Reopen && verbs[i] != decision.Rerun:
		return 0, wrong("now is for reopen and rerun only")
	case verbs[i] == decision.Rerun && svc.Rerun == nil:
		return 0, ErrNoForwarding
	}
	return verbs[i], nil
}

// retention is the scope's; of one that the configuration does not know, long
// enough for every sender.
func (svc *Service) retention(scope string) time.Duration {
	if s := svc.scope(scope); s.Retention > 0 {
		return s.Retention
	}
	return 35 * 24 * time.Hour
}

// outcomeOf says what came of one decision.
func outcomeOf(w *decision.Decision, t *decision.Result) Outcome {
	o := Outcome{Scope: w.Key.Scope, Digest: w.Key.Digest, Key: t.Record.Text, Verb: w.Verb.String()}
	if t.Record.Exists() {
		o.State = stateOf(&t.Record)
	}
	// What is forgotten already is as it should be. But another replica may have
	// evidence of its own.
	again := w.Verb == decision.Forget && t.Record.State == lock.StateTombstone && errors.Is(t.Err, decision.ErrRefused)
	if t.Err != nil && !again {
		o.Code, o.Error = codeOf(t.Err), t.Err.Error()
	}
	return o
}

// followUp does what is owed where a decision stands, whether or not the operator still waits.
func (svc *Service) followUp(ctx context.Context, req *Decision, w *decision.Decision, o *Outcome) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), afterwards)
	defer cancel()
	if w.Verb == decision.Erase {
		if err := svc.eraseEvidence(ctx, w.Key); err != nil {
			o.Code, o.Error = codeOf(err), "the claim's bodies are erased, but not the app's answers in evidence; say it again: "+err.Error()
		}
	}
	if err := svc.keep(ctx, w.Verb, req, w.Key, o); err != nil {
		o.Error = strings.TrimPrefix(o.Error+"; decided, but its evidence could not be written: "+err.Error(), "; ")
	}
	if svc.Decided != nil {
		svc.Decided(w.Verb, *req, *o)
	}
}

// keep writes the decision's evidence. What is forgotten leaves no more than
// that it was.
func (svc *Service) keep(ctx context.Context, verb decision.Verb, req *Decision, key lock.Key, o *Outcome) error {
	if svc.Evidence == nil {
		return nil
	}
	text := o.Key
	if verb == decision.Forget {
		text = ""
		if err := svc.Evidence.Forget(ctx, key); err != nil {
			return err
		}
	}
	return svc.Evidence.Write(ctx, []deliverylog.Entry{deliverylog.Decided(deliverylog.Entry{
		Key: key, Route: key.Scope, Result: verb.String(),
		Facts: deliverylog.Facts{Text: text, Who: req.Who, Why: req.Reason, State: o.State},
	})})
}

func codeOf(err error) string {
	switch {
	case errors.Is(err, decision.ErrNotYet):
		return codeNotYet
	case errors.Is(err, decision.ErrStale):
		return "stale"
	case errors.Is(err, decision.ErrRefused):
		return "refused"
	case errors.Is(err, decision.ErrNoClaim):
		return "not_found"
	case errors.Is(err, lock.ErrUnavailable), errors.Is(err, lock.ErrUnfit):
		return "unavailable"
	}
	return "failed"
}
