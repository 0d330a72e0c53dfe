package fleet

import (
	"context"
	"slices"
	"time"

	"oncegate/telemetry/deliverylog"
)

// A Replica is one process, as it last described itself.
type Replica struct {
	ID       string    `json:"id"`        // random, and new with each start
	Host     string    `json:"host"`      // its host's name, or its pod's
	Version  string    `json:"version"`   // oncegate's
	State    string    `json:"state"`     // up; stopped, in good order; or missing: silent for 30 s without having stopped
	Started  time.Time `json:"started"`   // when it started
	LastSeen time.Time `json:"last_seen"` // when it last wrote this
	Load
	Reloads []time.Time `json:"reloads,omitempty"` // when it took over a new configuration: the last eight times

	// Refused are its last samples of each kind; see sample.
	Refused []deliverylog.RefusalSample `json:"-"`
}

// Load is what a replica is working on.
type Load struct {
	InFlight        int64 `json:"in_flight"`        // deliveries that it is handling
	PendingWrites   int64 `json:"pending_writes"`   // writes that the store has not taken yet
	EvidenceDropped int64 `json:"evidence_dropped"` // deliveries whose evidence it could not write

	Queues  []Queue            `json:"queues,omitempty"`  // those that it consumes
	Workers map[string]Workers `json:"workers,omitempty"` // those of its inboxes, by scope
}

// Workers are one replica's, of one inbox.
type Workers struct {
	Busy        int64 `json:"busy"`         // how many are at work
	BreakerOpen bool  `json:"breaker_open"` // everything fails, so they try one event at a time
}

// The states of a replica.
const (
	ReplicaUp      = "up"
	ReplicaStopped = "stopped"
	ReplicaMissing = "missing"
)

// A heartbeat is a replica's document.
type heartbeat struct {
	Replica Replica                     `json:"replica"`
	Refused []deliverylog.RefusalSample `json:"refused,omitempty"`
}

const (
	rosterName  = "replicas"
	replicaKind = "replica/"

	missingAfter = 30 * time.Second
	// replicaRetention covers the days in which senders retry, so that a deploy can be
	// seen beside the event that it broke.
	replicaRetention = 3 * 24 * time.Hour
	maxReplicas      = 512
	maxReloads       = 8
	maxSamples       = 24
)

// Replicas returns those that were seen in the last three days, the youngest first.
func (r Registry) Replicas(ctx context.Context) ([]Replica, error) {
	roster, err := read[[]string](ctx, r, "", rosterName)
	if err != nil {
		return nil, err
	}
	documents, err := read[heartbeat](ctx, r, replicaKind, roster[0].value...)
	replicas, now := []Replica{}, time.Now().UTC()
	for _, d := range documents {
		if !d.exists {
			continue
		}
		replica := d.value.Replica
		replica.LastSeen, replica.Refused = now.Add(-d.age), d.value.Refused
		if replica.State == ReplicaUp && d.age > missingAfter {
			replica.State = ReplicaMissing
		}
		replicas = append(replicas, replica)
	}
	slices.SortStableFunc(replicas, func(a, b Replica) int { return b.Started.Compare(a.Started) })
	return replicas, err
}

// enrol puts a replica at the head of the roster. Those that live do so again and again,
// so that it is the dead who drop off its end.
func (r Registry) enrol(ctx context.Context, id string) error {
	return update(ctx, r, rosterName, replicaRetention, func(ids *[]string) bool {
		others := slices.DeleteFunc(*ids, func(other string) bool { return other == id })
		*ids = append([]string{id}, others[:min(len(others), maxReplicas-1)]...)
		return true
	})
}

// sample keeps, of the last day's samples, the newest of each kind.
func sample(newestFirst []deliverylog.RefusalSample) (kept []deliverylog.RefusalSample) {
	for _, s := range newestFirst {
		same := func(k deliverylog.RefusalSample) bool {
			return k.Route == s.Route && k.Result == s.Result && k.Refusal == s.Refusal && k.Detail == s.Detail
		}
		if len(kept) < maxSamples && time.Since(s.At) < 24*time.Hour && !slices.ContainsFunc(kept, same) {
			kept = append(kept, s)
		}
	}
	return kept
}
