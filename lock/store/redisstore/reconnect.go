package redisstore

import (
	"context"
	"sync/atomic"

	"github.com/redis/go-redis/v9"
)

// Reconnect implements lock.Reconnector. It replaces the whole client, because go-redis cannot
// empty a client's pools.
//
// The old client stays if the new one gets no reply. The server may be full, or the URL's hosts
// may be down while the old client has discovered other nodes or sentinels.
func (s *Store) Reconnect(ctx context.Context) {
	done, err := s.calls.Begin()
	if err != nil {
		return
	}
	defer done()
	client, err := newClient(&s.options)
	if err != nil {
		return // Open has accepted the same options
	}
	if client.Time(ctx).Err() != nil {
		client.Close()
		return
	}
	s.mu.Lock()
	old := s.current
	s.current = share(client)
	s.mu.Unlock()
	_ = old.release() // no call depends on its connections closing cleanly
}

// withClient calls f with the current client, which stays open until f returns.
func (s *Store) withClient(f func(redis.UniversalClient) error) error {
	s.mu.Lock()
	c := s.current
	c.users.Add(1)
	s.mu.Unlock()
	defer func() { _ = c.release() }() // a failure to close does not undo f's work
	return f(c.client)
}

// A sharedClient is closed by its last user. The Store is a user until it replaces the client.
type sharedClient struct {
	client redis.UniversalClient
	users  atomic.Int32
}

func share(client redis.UniversalClient) *sharedClient {
	c := &sharedClient{client: client}
	c.users.Store(1)
	return c
}

func (c *sharedClient) release() error {
	if c.users.Add(-1) > 0 {
		return nil
	}
	return c.client.Close()
}
