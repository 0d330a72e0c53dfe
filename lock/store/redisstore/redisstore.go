// Package redisstore implements lock.Store on a single Redis server, Redis Sentinel or Redis
// Cluster.
//
//	s, err := redisstore.Open(redisstore.Options{URL: "redis://cache:6379/0"})
//	if err != nil { ... } // invalid options
//	defer s.Close()
//
// # Durability
//
// With "appendfsync always", an applied change survives a crash or power failure. It may not
// survive a failover, because replication is asynchronous. Options.Replicas makes such a
// loss unlikely but not impossible. Use another store if that is not enough. [Store.Check]
// reports unsafe settings.
//
// # Data layout
//
// A record is one Redis string. A batch is one script call or, in a cluster, a pipeline with
// one call per slot. Leases use the server's TIME and are not TTLs, because a record must
// outlive its lease. Only retention periods are TTLs.
//
// # Connections
//
// The store connects on first use. Part of the pool is reserved for writes, so that polling
// reads cannot delay renewals and settles. The client library's retries are disabled. If a
// connection is lost, the store retries the operation once on a new one.
package redisstore

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/redis/go-redis/v9"

	"oncegate/lock"
	"oncegate/lock/store/storekit"
)

// Options configures a Store.
type Options struct {
	// URL has one of these forms. Use rediss instead of redis for TLS.
	//
	//	redis://host:6379/0
	//	redis+cluster://host:6379?addr=host2:6379
	//	redis+sentinel://host:26379/0?master_name=name&addr=host2:26379
	//
	// With Sentinel, the credentials apply to both the sentinels and the primary, unless the
	// username and password parameters set the primary's. Other parameters are passed to
	// go-redis.
	URL string
	// Pool is the maximum number of connections per node. It must be at least 2. Zero means
	// 8.
	Pool int
	// Prefix is prepended to every key. Empty means "oncegate:".
	Prefix string
	// Replicas is the number of Redis replicas that must confirm each change. If the server
	// supports WAITAOF, they must write it to disk, which requires appendonly. If they do
	// not confirm in time, Apply fails, although the change may have been applied.
	Replicas int
	// MaxRecordSize is the largest combined size of a stored request and response, in bytes.
	// Only Check uses it. Zero means 6 MiB.
	MaxRecordSize int64

	connected func() // called for each new connection; may be nil
}

// A Store keeps records in Redis. It is safe for concurrent use.
type Store struct {
	options Options
	calls   storekit.Wrapper
	waitAOF atomic.Int32 // whether the server supports WAITAOF
	bulk    atomic.Int64 // the server's proto-max-bulk-len; 0 until known
	slotted atomic.Bool  // a script may touch the keys of one slot only
	probed  atomic.Bool  // probe has confirmed that scripts can span slots

	applyScript, readScript, dueScript script

	lastScan scanCache

	mu      sync.Mutex // guards current
	current *sharedClient
}

// Open validates the options and returns a Store. It does not connect to the server.
func Open(o Options) (*Store, error) {
	if o.Pool == 0 {
		o.Pool = 8
	}
	if o.Pool < 2 {
		return nil, fmt.Errorf("redis: pool size %d is too small: use at least 2, because one connection is reserved for writes", o.Pool)
	}
	if o.Prefix == "" {
		o.Prefix = "oncegate:"
	}
	s := &Store{options: o, calls: storekit.Wrapper{Failed: wrapError}, applyScript: newScript(applyText), readScript: newScript(readText), dueScript: newScript(dueText)}
	s.calls.Pool(o.Pool)
	client, err := newClient(&s.options)
	if err != nil {
		return nil, err
	}
	s.current = share(client)
	_, cluster := client.(*redis.ClusterClient)
	s.slotted.Store(cluster)
	return s, nil
}

// OnConnect implements lock.ConnectNotifier.
func (s *Store) OnConnect(callback func()) { s.options.connected = callback }

// Close implements lock.Store.
func (s *Store) Close() error {
	if !s.calls.Close() {
		return nil
	}
	s.lastScan.clear()
	return s.current.release()
}

var _ interface {
	lock.Store
	lock.Catalog
	lock.Checker
	lock.ConnectNotifier
	lock.Reconnector
} = (*Store)(nil)
