package dispatch

import (
	"context"
	"sync/atomic"
	"time"

	"oncegate/lock"
)

const (
	// signaturesEvery is how often a paused inbox checks some of its events.
	signaturesEvery = 5 * time.Second
	// signatureSample is the number of events that each of the check's queries returns.
	signatureSample = 3
)

// A signatureCheck is the latest result of [dispatcher.checkSignatures].
type signatureCheck struct {
	secretRemoved atomic.Bool
	// These fields are used only by run.
	at    time.Time
	scope *Scope
}

// checkSignatures finds out whether a few waiting events were signed with a secret that has been
// removed. They would become dead if an operator resumed the inbox. Only a replica can check that,
// because commands may not have the secrets.
func (d *dispatcher) checkSignatures(s *Scope) error {
	check := &d.signatures
	if s.SecretRemoved == nil || check.scope == s && time.Since(check.at) < signaturesEvery {
		return nil
	}
	check.at = time.Now()
	check.scope = s
	defer d.takeTurn()()
	ctx, cancel := context.WithTimeout(d.in.ctx, switchesTimeout)
	defer cancel()
	records, err := d.sampleWaiting(ctx)
	if err != nil {
		return err
	}
	for i := range records {
		r, err := d.in.o.Gate.Client().Get(ctx, records[i].Key)
		if err != nil {
			return err
		}
		if request, err := lock.Unseal(r.Request); err == nil && r.Scheduled() && s.SecretRemoved(request) {
			check.secretRemoved.Store(true)
			return nil
		}
	}
	check.secretRemoved.Store(false)
	return nil
}

// sampleWaiting returns the events that have been due for longest, which are the likeliest to have
// an old signature, and a few others that may not be due yet. The records may lack their requests.
func (d *dispatcher) sampleWaiting(ctx context.Context) ([]lock.Record, error) {
	store, namespace := d.in.o.Store, d.in.o.Namespace
	records, err := store.Due(ctx, namespace, d.name, signatureSample)
	if err != nil {
		return nil, err
	}
	for _, state := range []lock.State{lock.StateAccepted, lock.StateUnknown} {
		some, err := store.List(ctx, lock.Filter{Namespace: namespace, Scope: d.name, State: state}, lock.Cursor{}, signatureSample)
		if err != nil {
			return nil, err
		}
		records = append(records, some...)
	}
	return records, nil
}
