package redisstore

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"oncegate/lock"
)

// Check implements lock.Checker. It looks for unsafe server settings, and reports them under
// the names eviction, persistence, fsync, read_only and packet. In a cluster, it checks
// every primary.
func (s *Store) Check(ctx context.Context) ([]lock.Weakness, error) {
	var mu sync.Mutex // guards found, because cluster nodes are checked concurrently
	var found []lock.Weakness
	err := s.reading(ctx, "check", func(client redis.UniversalClient) error {
		found = nil
		node := func(ctx context.Context, c *redis.Client) error {
			info, err := readServerInfo(ctx, c)
			if err != nil {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			found = append(found, info.weaknesses(c.Options().Addr)...)
			if bulk, err := strconv.ParseInt(info["proto-max-bulk-len"], 10, 64); err == nil {
				s.bulk.Store(bulk)
				if need := max(s.options.MaxRecordSize, 6<<20) + 1<<20; bulk < need {
					found = append(found, lock.Weakness{Name: "packet", Detail: fmt.Sprintf(
						"%s: proto-max-bulk-len is %d bytes, which is too small for the largest allowed request and "+
							"response; set it to %d or more, or lower max_body and max_stored_response",
						c.Options().Addr, bulk, need)})
				}
			}
			return nil
		}
		return eachPrimary(ctx, client, node)
	})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(found, func(a, b lock.Weakness) int {
		return strings.Compare(a.Name+a.Detail, b.Name+b.Detail)
	})
	return found, nil
}

// serverInfo contains the values that a server reports through INFO and CONFIG GET.
type serverInfo map[string]string

// readServerInfo runs INFO and CONFIG GET. Many hosted services disable CONFIG, so a
// rejected CONFIG command is not an error.
func readServerInfo(ctx context.Context, c *redis.Client) (serverInfo, error) {
	text, err := c.Info(ctx).Result()
	if err != nil {
		return nil, err
	}
	info := serverInfo{}
	for lines := bufio.NewScanner(strings.NewReader(text)); lines.Scan(); {
		if name, value, is := strings.Cut(lines.Text(), ":"); is {
			info[name] = value
		}
	}
	if info["loading"] == "1" {
		// While Redis loads its data at startup, INFO reports that the append-only file is
		// disabled even if it is enabled. Fail now instead of reporting a false problem.
		return nil, fmt.Errorf("%w: the server is still loading its data", lock.ErrUnavailable)
	}
	for _, name := range []string{"appendfsync", "no-appendfsync-on-rewrite", "save", "proto-max-bulk-len"} {
		values, err := c.ConfigGet(ctx, name).Result()
		if err != nil {
			if _, rejected := errors.AsType[redis.Error](err); rejected {
				continue
			}
			return nil, err
		}
		for name, value := range values {
			info[name] = value
		}
	}
	return info, nil
}

func (info serverInfo) weaknesses(server string) (found []lock.Weakness) {
	report := func(name, detail string, unknown bool) {
		found = append(found, lock.Weakness{Name: name, Detail: server + ": " + detail, Unknown: unknown})
	}
	switch policy, known := info["maxmemory_policy"]; {
	case !known:
		report("eviction", "the server does not report maxmemory-policy; make sure that it is noeviction", true)
	case policy != "noeviction":
		report("eviction", fmt.Sprintf("maxmemory-policy is %s, so claims can be evicted when memory is low; set it to noeviction", policy), false)
	}
	switch info["aof_enabled"] {
	case "1":
		switch fsync, known := info["appendfsync"]; {
		case !known:
			report("fsync", "the server does not report appendfsync; make sure that it is set to always", true)
		case fsync != "always":
			report("fsync", fmt.Sprintf("appendfsync is %s, so a power failure can lose recent writes; set it to always", fsync), false)
		case info["no-appendfsync-on-rewrite"] == "yes":
			report("fsync", "no-appendfsync-on-rewrite is yes, so a power failure during a rewrite can lose writes; set it to no", false)
		}
	case "0":
		detail := "persistence is off, so a restart loses all claims; set appendonly yes"
		if info["save"] != "" {
			detail = "the server saves only snapshots, so a restart can lose all claims since the last one; set appendonly yes"
		}
		report("persistence", detail, false)
	default:
		report("persistence", "the server does not report whether persistence is on; make sure that it has appendonly yes", true)
	}
	if role := info["role"]; role != "" && role != "master" {
		report("read_only", "the server is a read-only replica; connect to the primary", false)
	}
	return found
}

// Now returns the server's time. The claim protocol does not use it.
func (s *Store) Now(ctx context.Context) (now time.Time, err error) {
	err = s.reading(ctx, "get server time", func(client redis.UniversalClient) (err error) {
		now, err = client.Time(ctx).Result()
		return err
	})
	return now, err
}

// Migrate only checks the connection, because Redis has no tables.
func (s *Store) Migrate(ctx context.Context) error {
	_, err := s.Check(ctx)
	return err
}
