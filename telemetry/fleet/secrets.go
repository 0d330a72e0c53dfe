package fleet

import (
	"slices"
	"time"
)

// Current returns the running replicas. It omits those that have restarted after a crash, which
// still count as running for a while.
func Current(replicas []Replica) []Replica {
	latestStart := map[string]time.Time{}
	for i := range replicas {
		if r := &replicas[i]; r.Started.After(latestStart[r.Host]) {
			latestStart[r.Host] = r.Started
		}
	}
	return slices.DeleteFunc(slices.Clone(replicas), func(r Replica) bool {
		restarted := !r.Started.Equal(latestStart[r.Host]) && latestStart[r.Host].After(r.LastSeen)
		return r.State != ReplicaUp || restarted
	})
}

// BySecrets groups the [Current] replicas by the ID of their secrets for a route, so there are several
// groups if they disagree. It omits the replicas that lack the route or run an earlier release.
func BySecrets(replicas []Replica, route string) map[string][]Replica {
	groups := map[string][]Replica{}
	for _, r := range Current(replicas) {
		if id := r.Own[route].SecretsID; id != "" {
			groups[id] = append(groups[id], r)
		}
	}
	return groups
}
