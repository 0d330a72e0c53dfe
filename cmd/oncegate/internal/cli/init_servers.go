package cli

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"time"

	"oncegate/cmd/oncegate/internal/stores"
	"oncegate/config"
	"oncegate/install/setup"
	"oncegate/internal/sleep"
	"oncegate/lock"
	"oncegate/telemetry/fleet"
)

// hasStranger reports whether the public URL leads to another server's oncegate that does not use the
// plan's store.
func hasStranger(ctx context.Context, plan *setup.Plan) bool {
	return slices.ContainsFunc(plan.OtherReplicas(ctx), func(id string) bool {
		// A replica that has just started responds before it has published its status.
		return isStranger(ctx, plan.Config, id) && sleep.For(ctx, time.Second) && isStranger(ctx, plan.Config, id)
	})
}

// isStranger reports whether another server's replica is known not to use c's store.
func isStranger(ctx context.Context, c *config.Config, id string) bool {
	if id == "" {
		return c.Store.IsFile()
	}
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	var shares bool
	err := stores.WithExisting(ctx, c, func(ctx context.Context, store stores.Backend) (err error) {
		shares, err = fleet.Registry{Store: store, Namespace: c.Namespace}.HasReplica(ctx, id)
		return err
	})
	isUnused := errors.Is(err, fs.ErrNotExist) || errors.Is(err, lock.ErrUnusable)
	return isUnused || err == nil && !shares
}

// serversBehind maps each route of c to the other servers on which it is off or missing.
func serversBehind(ctx context.Context, c *config.Config) map[string][]string {
	if c.Store.IsFile() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.StoreTimeout)
	defer cancel()
	var running []fleet.Replica
	_ = stores.WithExisting(ctx, c, func(ctx context.Context, store stores.Backend) (err error) { // after an error, every route is probed
		running, err = runningReplicas(ctx, c, store)
		return err
	})
	behind := map[string][]string{}
	for _, route := range c.Routes {
		behind[route.Name] = hostNames(slices.DeleteFunc(otherServers(running), func(r fleet.Replica) bool {
			mode := config.Mode(r.Modes[route.Name])
			return mode != "" && mode != config.ModeOff
		}))
	}
	return behind
}

// runningReplicas returns the replicas that are using a store.
func runningReplicas(ctx context.Context, c *config.Config, store lock.Store) ([]fleet.Replica, error) {
	replicas, err := fleet.Registry{Store: store, Namespace: c.Namespace}.Replicas(ctx)
	return slices.DeleteFunc(replicas, func(r fleet.Replica) bool { return r.State != fleet.ReplicaUp }), err
}

// otherServers returns the replicas that serve routes on other hosts than this one, or nil.
func otherServers(replicas []fleet.Replica) (others []fleet.Replica) {
	host, _ := os.Hostname() // a replica that cannot get the name publishes "" too
	for i := range replicas {
		if replicas[i].Host != host && len(replicas[i].Modes) > 0 {
			others = append(others, replicas[i])
		}
	}
	return others
}

// hostNames returns the sorted names of the replicas' hosts, or nil.
func hostNames(replicas []fleet.Replica) (names []string) {
	for i := range replicas {
		names = append(names, printable(replicas[i].Host))
	}
	slices.Sort(names)
	return slices.Compact(names)
}
