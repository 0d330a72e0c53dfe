package redisstore

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

var errURL = errors.New("redis: invalid URL: use the form redis://user:password@host:6379/0 (or rediss, redis+cluster, or " +
	"redis+sentinel with ?master_name=...), percent-encode special characters, and check the parameter " +
	"names")

// replyTimeout is the socket timeout, unless the call's context has an earlier deadline.
const replyTimeout = 10 * time.Second

// newClient returns a client with automatic retries disabled. The caller must close it.
// Errors do not quote the URL, because it may contain a password.
func newClient(o *Options) (redis.UniversalClient, error) {
	scheme, rest, _ := strings.Cut(o.URL, "://")
	scheme, kind, _ := strings.Cut(scheme, "+")
	url := scheme + "://" + rest
	switch kind {
	case "":
		c, err := redis.ParseURL(url)
		if err != nil {
			return nil, errURL
		}
		o.setUp(sharedOptions{&c.MaxRetries, &c.DialerRetries, &c.PoolSize, &c.PipelinePoolSize, &c.ContextTimeoutEnabled, &c.DisableIdentity,
			&c.ReadTimeout, &c.WriteTimeout, &c.OnConnect})
		c.DialTimeout = cmp.Or(c.DialTimeout, 5*time.Second)
		return redis.NewClient(c), nil
	case "cluster":
		c, err := redis.ParseClusterURL(url)
		if err != nil {
			return nil, errURL
		}
		o.setUp(sharedOptions{&c.MaxRetries, &c.DialerRetries, &c.PoolSize, &c.PipelinePoolSize, &c.ContextTimeoutEnabled, &c.DisableIdentity,
			&c.ReadTimeout, &c.WriteTimeout, &c.OnConnect})
		return newClusterClient(c), nil
	case "sentinel":
		c, err := redis.ParseFailoverURL(url)
		if err != nil || c.MasterName == "" {
			return nil, errURL
		}
		// go-redis sends the URL's credentials only to the sentinels. Use them for the
		// primary too. A server that requires no password accepts any.
		if c.Password == "" {
			c.Username = cmp.Or(c.Username, c.SentinelUsername)
			c.Password = c.SentinelPassword
		}
		o.setUp(sharedOptions{&c.MaxRetries, &c.DialerRetries, &c.PoolSize, &c.PipelinePoolSize, &c.ContextTimeoutEnabled, &c.DisableIdentity,
			&c.ReadTimeout, &c.WriteTimeout, &c.OnConnect})
		return redis.NewFailoverClient(c), nil
	}
	return nil, errURL
}

// sharedOptions points to the fields that go-redis's three option types have in common.
type sharedOptions struct {
	retries, dialRetries      *int
	pool, pipelinePool        *int
	contextTimeout, anonymous *bool
	readTimeout, writeTimeout *time.Duration
	onConnect                 *func(context.Context, *redis.Conn) error
}

// setUp copies o into options, disables automatic retries and enables context deadlines.
func (o *Options) setUp(options sharedOptions) {
	*options.retries = -1
	*options.dialRetries = 1
	*options.pool = o.Pool
	*options.pipelinePool = -1 // by default, pipelines get ten more connections
	*options.contextTimeout = true
	*options.anonymous = true
	*options.readTimeout = replyTimeout
	*options.writeTimeout = replyTimeout
	*options.onConnect = func(context.Context, *redis.Conn) error {
		if o.connected != nil {
			o.connected()
		}
		return nil
	}
}
