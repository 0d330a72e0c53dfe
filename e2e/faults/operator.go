package faults

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"oncegate/admin"
	"oncegate/internal/sleep"
)

// operatorResponse is the response body that the operator stores when marking an event done.
const operatorResponse = "marked done by the operator\n"

// An operator simulates a person who resolves stuck events. It marks an event done if the
// app has recorded its effect, and otherwise retries it. If it resends events, it also runs some of
// them once more after their effect.
type operator struct {
	gates    []*gate
	ledger   *ledger
	seed     int64
	statuses []string // the event statuses to resolve
	resends  bool     // see Options.resends
	calls    errgroup.Group
	refuse   sync.Once // calls refuseConnections before the first resend

	mu        sync.Mutex // guards the fields below
	decided   map[string]bool
	decisions int
	sent      []*Resend
	faults    []Fault
	busy      map[int]bool // the groups of events that are being resent
}

// operatorStatuses returns the statuses of events that need the operator.
func (o Options) operatorStatuses() (statuses []string) {
	if o.resends() {
		return []string{"unknown,held,done"}
	}
	if o.Policy == Hold {
		statuses = append(statuses, "unknown,held")
	}
	if o.Inbox != "" {
		statuses = append(statuses, "dead")
	}
	return statuses
}

// work resolves events once per second until ctx is done.
func (o *operator) work(ctx context.Context) (err error) {
	defer func() { err = errors.Join(err, o.calls.Wait()) }()
	for round := 0; sleep.For(ctx, time.Second); round++ {
		for _, status := range o.statuses {
			if err := o.round(ctx, o.gates[round%len(o.gates)], status); err != nil {
				return err
			}
		}
	}
	return nil
}

// A claim contains the fields that the operator needs from an event in the admin API.
type claim struct {
	Scope   string `json:"scope"`
	Digest  string `json:"digest"`
	Version string `json:"version"`
	Key     string `json:"key,omitempty"`
	Status  string `json:"status,omitempty"`
	// MayRunFor is the number of seconds for which the app may still be working.
	MayRunFor *float64 `json:"may_run_for,omitempty"`
}

func (c *claim) group() int { return numberOf(c.Key) / groupSize }

// refs returns the claims in the form that a decision accepts.
func refs(claims []claim) (refs []claim) {
	for _, c := range claims {
		refs = append(refs, claim{Scope: c.Scope, Digest: c.Digest, Version: c.Version})
	}
	return refs
}

// round marks done or retries the events with the given status, using the admin API of g. It
// ignores most API errors, because oncegate or the store may be down and the next call tries
// again.
func (o *operator) round(ctx context.Context, g *gate, status string) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	var page struct{ Events []claim }
	if err := g.operate(ctx, http.MethodGet, "/v1/events?limit=1000&status="+status, nil, &page); errors.Is(err, errBadRequest) {
		return err
	} else if err != nil {
		return nil
	}
	// Read the effects last, so that a run that ends in between is not missed.
	runningOn, err := o.runningOn()
	if err != nil {
		return err
	}
	happened, err := o.ledger.effects()
	if err != nil {
		return err
	}
	var done, retry []claim
	resend := map[int][]claim{} // by group
	o.mu.Lock()
	for _, c := range page.Events {
		event := eventOf(c.Key)
		isDone := c.Status == string(admin.StatusDone)
		// Without an effect, the event has failed only once the app can no longer be working on it.
		appHasStopped := c.MayRunFor != nil && *c.MayRunFor <= 0 && !runningOn[event]
		switch {
		case o.busy[c.group()], isDone && !o.wantsRerun(event):
			continue
		case happened[event] && !o.wantsRerun(event):
			done = append(done, c)
		case !isDone && !appHasStopped:
			continue
		case o.resends && resent(event):
			resend[c.group()] = append(resend[c.group()], c)
		default:
			retry = append(retry, c)
		}
		o.decided[event] = true
		o.decisions++
	}
	for group, claims := range resend {
		o.refuse.Do(o.refuseConnections)
		o.busy[group] = true
		o.calls.Go(func() error { return o.resend(ctx, g, claims, happened) })
	}
	o.mu.Unlock()
	// If a decision fails, the event is listed again in the next round.
	if len(done) > 0 {
		_ = g.operate(ctx, http.MethodPost, "/v1/decisions", map[string]any{
			"action": "mark-done", "who": "faults", "reason": "the ledger has it", "response_body": []byte(operatorResponse), "events": refs(done),
		}, new(any))
	}
	if len(retry) > 0 {
		_ = g.operate(ctx, http.MethodPost, "/v1/decisions", map[string]any{
			"action": "retry", "next_delivery": true, "who": "faults", "reason": "the ledger does not have it", "events": refs(retry),
		}, new(any))
	}
	return nil
}

// runningOn returns the events on which the app may still be working after a gateway's error. Only
// for those does oncegate allow a retry too early, so a person has to look at the app.
func (o *operator) runningOn() (map[string]bool, error) {
	runs, err := o.ledger.runs()
	events := map[string]bool{}
	for _, r := range runs {
		unfinished := r.Ended.IsZero() && time.Since(r.Began) < appLimit
		if unfinished && r.behavior(o.seed).OutlivesGatewayError() {
			events[r.Event] = true
		}
	}
	return events, err
}

// errBadRequest is a mistake in this package, and never the result of a fault.
var errBadRequest = errors.New("the admin API rejected the request")

// operate calls the replica's admin API.
func (g *gate) operate(ctx context.Context, method, path string, body, result any) error {
	token, err := os.ReadFile(filepath.Join(g.StateDir, "admin.token"))
	if err != nil {
		return err // the gate has not created its token yet
	}
	var text []byte
	if body != nil {
		if text, err = json.Marshal(body); err != nil {
			return err
		}
	}
	r, err := http.NewRequestWithContext(ctx, method, g.Admin+path, bytes.NewReader(text))
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	r.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusBadRequest {
		why, _ := io.ReadAll(response.Body) // it only adds detail
		return fmt.Errorf("%s %s: %w: %s", method, path, errBadRequest, why)
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s %s: %s", method, path, response.Status)
	}
	return json.NewDecoder(response.Body).Decode(result)
}
