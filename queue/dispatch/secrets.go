package dispatch

import (
	"context"
	"slices"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/fleet"
)

// otherReplicaPause is how long an event is postponed for a replica that may have its secret. It
// needs jitter, or this replica's poll would always be the first to find the event due again.
const otherReplicaPause = 2 * time.Second

// rolloutPeriod is how long older events wait for a replica that has just loaded its secrets. It may
// only have restarted.
const rolloutPeriod = 5 * time.Minute

// otherMayVerify reports whether a running replica may have the secret of an event that this one
// cannot verify, as it does while a new secret is rolled out. It returns true if the store fails.
func (d *dispatcher) otherMayVerify(s *Scope, event *lock.Record) bool {
	ctx, cancel := context.WithTimeout(d.in.ctx, switchesTimeout)
	defer cancel()
	replicas, err := fleet.Registry{Store: d.in.o.Gate.Store(), Namespace: d.in.o.Namespace}.Replicas(ctx)
	if err != nil {
		return true
	}
	return slices.ContainsFunc(replicas, func(r fleet.Replica) bool { return r.State == fleet.ReplicaUp && s.mayVerify(&r, event) })
}

// mayVerify reports whether a replica may have accepted an event with secrets other than the scope's.
func (s *Scope) mayVerify(replica *fleet.Replica, event *lock.Record) bool {
	eventAge := event.FirstSeen
	if time.Since(replica.LastSeen) > eventAge {
		return true // it may have loaded the event's secret since its heartbeat
	}
	for route, own := range s.SecretsIDs {
		other := replica.Own[route]
		if other.SecretsID == "" || other.SecretsID == own {
			continue
		}
		// Secrets that were loaded later did not accept the event. If they counted, two replicas
		// could leave an event to each other for ever.
		secretsAge := time.Since(other.SecretsSince)
		if secretsAge > eventAge || secretsAge < rolloutPeriod {
			return true
		}
	}
	return false
}
