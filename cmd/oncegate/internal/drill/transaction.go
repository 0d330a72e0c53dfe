package drill

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"oncegate/admin/doctor"
	"oncegate/config"
	"oncegate/transaction"
)

// An agentTap intercepts the messages between the drill's oncegate and the PHP agent. It
// rewrites tickets and records the outcomes that the agent reports.
type agentTap struct {
	key      transaction.Key
	validFor time.Duration
	// failNext makes the agent treat the next run as failed, whatever its response is.
	failNext atomic.Bool

	mu        sync.Mutex      // guards the fields below
	markers   map[string]bool // the markers that are known to exist
	rollbacks int
	effects   []string // the detected external effects
	files     []string // PHP files that the handler loaded, and whose external effects the agent cannot detect
}

func newAgentTap(c *config.Config, r *config.Route) *agentTap {
	return &agentTap{key: c.TransactionKey, validFor: longestRun(r), markers: map[string]bool{}}
}

// reissue replaces the ticket in the request headers h with a copy that has a later deadline.
// If a.failNext is set, the copy also forces a rollback. reissue returns the copy, or nil if h
// has no valid ticket.
func (a *agentTap) reissue(h http.Header) *transaction.Ticket {
	t, err := a.key.ParseTicket(h.Get(transaction.TicketHeader))
	if err != nil {
		return nil
	}
	// The drill's oncegate has an app_limit of 0, so the tickets that it issues expire at once.
	// Extend the deadline, or the agent would reject them.
	t.Deadline, t.Timeout = time.Now().Add(a.validFor).Unix(), int64(a.validFor.Seconds())
	if t.Operation == transaction.Run && a.failNext.Swap(false) {
		t.Success = [][2]int{{0, 0}}
	}
	h.Set(transaction.TicketHeader, a.key.SignTicket(t))
	return t
}

// record saves the PHP agent's outcome for ticket t, which it reads from the response headers
// h. It returns true once for each run of the handler that took effect. If PHP was killed
// between the commit and the response, record returns true later, when another request finds
// that run's marker.
func (a *agentTap) record(t *transaction.Ticket, h http.Header) (tookEffect bool) {
	o, err := a.key.ParseOutcome(h, t)
	if err != nil {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.effects, a.files = appendNew(a.effects, o.Effect), appendNew(a.files, o.Files...)
	if o.Result == transaction.RolledBack {
		a.rollbacks++
	}
	if o.Result != transaction.Committed && o.Result != transaction.Partial {
		return false
	}
	tookEffect = !a.markers[t.Marker] || t.Operation == transaction.Run && !o.Earlier
	a.markers[t.Marker] = true
	return tookEffect
}

// appendNew appends the items that are not empty and not yet in list.
func appendNew(list []string, items ...string) []string {
	for _, item := range items {
		if item != "" && !slices.Contains(list, item) {
			list = append(list, item)
		}
	}
	return list
}

// takeRollbacks returns the number of rollbacks that the agent reported since the last call.
func (a *agentTap) takeRollbacks() (n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	n, a.rollbacks = a.rollbacks, 0
	return n
}

// rollback lets the handler do all of its work, makes the agent roll that work back, and then
// delivers the event again. This has the same result as a crash just before the commit.
func (d *drill) rollback(ctx context.Context, events []Event) (result, error) {
	d.relay.agent.failNext.Store(true)
	if r, err := d.send(ctx, d.gate.addr, events[0], 0); err != nil || d.Route.Inbox.On {
		return r, err
	}
	return d.retry(ctx, events[0])
}

// reportEffects reports what the handler did, or could have done, outside its transaction.
func (d *drill) reportEffects() {
	a := d.relay.agent
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, effect := range a.effects {
		d.add("transaction", verdict{doctor.Warning, "not fully atomic: the handler " + effect + ", so on_unknown applies if it then fails",
			"move that work to a job on the database queue"})
	}
	if a.effects == nil {
		d.add("transaction", verdict{doctor.OK, "fully atomic: the agent detected no external effect", ""})
	}
	for i, file := range a.files {
		v := verdict{doctor.Warning, file, ""}
		if i == len(a.files)-1 {
			v.advice = "these loaded files contain calls, such as curl_exec, that would repeat after a rollback; check whether the handler makes those calls"
		}
		d.add("undetected calls", v)
	}
	if a.files == nil {
		d.add("undetected calls", verdict{doctor.OK, "found no direct network, file or process calls in the files that the handler loaded", ""})
	}
}
