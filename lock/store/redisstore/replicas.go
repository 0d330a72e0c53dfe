package redisstore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"oncegate/lock"
)

// A replication specifies how many Redis replicas must confirm a write, and whether they
// must first save it to disk.
type replication struct {
	replicas int
	onDisk   bool
}

// Values of Store.waitAOF. WAITAOF was added in Redis 7.2.
const (
	waitAOFUnknown int32 = iota
	waitAOFUnsupported
	waitAOFSupported
)

// requiredReplication returns the confirmation that writes must wait for. It checks once
// whether the server supports WAITAOF, and assumes not if COMMAND INFO is rejected.
func (s *Store) requiredReplication(ctx context.Context, client redis.UniversalClient) (replication, error) {
	r := replication{replicas: s.options.Replicas}
	if r.replicas == 0 {
		return r, nil
	}
	known := s.waitAOF.Load()
	if known == waitAOFUnknown {
		known = waitAOFUnsupported
		about, err := client.Do(ctx, "COMMAND", "INFO", "WAITAOF").Slice()
		if _, rejected := errors.AsType[redis.Error](err); err != nil && !rejected {
			return r, err
		}
		if len(about) == 1 && about[0] != nil {
			known = waitAOFSupported
		}
		s.waitAOF.Store(known)
	}
	r.onDisk = known == waitAOFSupported
	return r, nil
}

// command returns the WAIT or WAITAOF command with the given timeout.
func (r replication) command(limit time.Duration) []any {
	if r.onDisk {
		return []any{"WAITAOF", 0, r.replicas, limit.Milliseconds()} // Check covers the primary's own disk
	}
	return []any{"WAIT", r.replicas, limit.Milliseconds()}
}

// checkReplicated returns an error unless enough replicas confirmed the write. If WAITAOF is
// rejected, an older server may have become the primary, so support is checked again on the
// next write.
func (s *Store) checkReplicated(reply *redis.Cmd, r replication) (err error) {
	n, where := int64(0), ""
	if r.onDisk {
		where = " on disk"
		var both []int64
		if both, err = reply.Int64Slice(); err == nil && len(both) != 2 {
			err = errBadReply
		}
		if err == nil {
			n = both[1]
		}
		if _, rejected := errors.AsType[redis.Error](err); rejected {
			s.waitAOF.Store(waitAOFUnknown)
		}
	} else {
		n, err = reply.Int64()
	}
	if err == nil && n < int64(r.replicas) {
		err = fmt.Errorf("%d of %d replicas have the change%s: %w", n, r.replicas, where, lock.ErrUnavailable)
	}
	return err
}

// byNode groups calls by the client that should send them. A cluster client normally routes
// commands itself. But WAIT must use the same connection as the write, so calls that wait
// for replicas are sent directly to each node.
func byNode(ctx context.Context, client redis.UniversalClient, calls []scriptCall, r replication) (map[redis.Cmdable][]scriptCall, error) {
	cluster, is := client.(*redis.ClusterClient)
	if !is || r.replicas == 0 {
		return map[redis.Cmdable][]scriptCall{client: calls}, nil
	}
	groups := map[redis.Cmdable][]scriptCall{}
	for _, c := range calls {
		node, err := cluster.MasterForKey(ctx, fmt.Sprint(c.keys[0]))
		if err != nil {
			return nil, err
		}
		groups[node] = append(groups[node], c)
	}
	return groups, nil
}

// reloadSlots makes a cluster client look up again which node serves each slot. Writes that
// wait for Redis replicas go directly to a node (see byNode), so the cluster client does not
// see their errors and would take minutes to notice a failover.
func reloadSlots(ctx context.Context, client redis.UniversalClient) {
	if cluster, is := client.(*redis.ClusterClient); is {
		cluster.ReloadState(ctx)
	}
}

// waitTime returns the timeout for WAIT. It leaves a tenth of the remaining time for the
// reply.
func waitTime(ctx context.Context) time.Duration {
	deadline, set := ctx.Deadline()
	if !set {
		return replyTimeout / 2
	}
	return max(time.Until(deadline)*9/10, time.Millisecond) // 0 would mean no timeout
}
