package redislock

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

var errURL = errors.New("redis: the url can't be read: it must look like redis://user:password@host:6379/0 " +
	"(or rediss, redis+cluster, redis+sentinel with ?master_name=...), with special characters percent-encoded and known parameters only")

// answerTime bounds how long an answer may take where the call's context does
// not.
const answerTime = 10 * time.Second

// NewClient returns a client that sends nothing twice, for the caller to close. What the
// library says of a URL may hold the password, so it is left out of the error.
func NewClient(o *Options) (redis.UniversalClient, error) {
	scheme, rest, _ := strings.Cut(o.URL, "://")
	scheme, kind, _ := strings.Cut(scheme, "+")
	url := scheme + "://" + rest
	switch kind {
	case "":
		c, err := redis.ParseURL(url)
		if err != nil {
			return nil, errURL
		}
		o.setUp(sharedOptions{&c.MaxRetries, &c.DialerRetries, &c.PoolSize, &c.ContextTimeoutEnabled, &c.DisableIdentity,
			&c.ReadTimeout, &c.WriteTimeout, &c.CredentialsProviderContext, &c.TLSConfig, &c.OnConnect}, c.Username)
		c.DialTimeout = cmp.Or(c.DialTimeout, 5*time.Second)
		return redis.NewClient(c), nil
	case "cluster":
		c, err := redis.ParseClusterURL(url)
		if err != nil {
			return nil, errURL
		}
		o.setUp(sharedOptions{&c.MaxRetries, &c.DialerRetries, &c.PoolSize, &c.ContextTimeoutEnabled, &c.DisableIdentity,
			&c.ReadTimeout, &c.WriteTimeout, &c.CredentialsProviderContext, &c.TLSConfig, &c.OnConnect}, c.Username)
		return redis.NewClusterClient(c), nil
	case "sentinel":
		c, err := redis.ParseFailoverURL(url)
		if err != nil || c.MasterName == "" {
			return nil, errURL
		}
		// The library tells the URL's user to the sentinels alone. A server that wants
		// no password takes any.
		if c.Password == "" {
			c.Username, c.Password = cmp.Or(c.Username, c.SentinelUsername), c.SentinelPassword
		}
		o.setUp(sharedOptions{&c.MaxRetries, &c.DialerRetries, &c.PoolSize, &c.ContextTimeoutEnabled, &c.DisableIdentity,
			&c.ReadTimeout, &c.WriteTimeout, &c.CredentialsProviderContext, &c.TLSConfig, &c.OnConnect}, c.Username)
		return redis.NewFailoverClient(c), nil
	}
	return nil, errURL
}

// sharedOptions are the options that the library's three clients share, in structs that
// share nothing.
type sharedOptions struct {
	retries, dialRetries, pool *int
	contextTimeout, anonymous  *bool
	readTimeout, writeTimeout  *time.Duration
	credentials                *func(context.Context) (string, string, error)
	tls                        **tls.Config
	onConnect                  *func(context.Context, *redis.Conn) error
}

// setUp tells a client to send nothing again by itself, and to end with the call's
// context, beside what the options say.
func (o *Options) setUp(c sharedOptions, user string) {
	*c.retries, *c.dialRetries, *c.pool = -1, 1, o.Pool
	*c.contextTimeout, *c.anonymous = true, true
	*c.readTimeout, *c.writeTimeout = answerTime, answerTime
	*c.credentials = credentials(o, user)
	*c.onConnect = func(context.Context, *redis.Conn) error {
		if o.connected != nil {
			o.connected()
		}
		return nil
	}
	if o.TLS != nil {
		*c.tls = o.TLS
	}
}

// credentials is nil where the URL says all.
func credentials(o *Options, user string) func(context.Context) (string, string, error) {
	if o.Password == nil {
		return nil
	}
	return func(ctx context.Context) (string, string, error) {
		password, err := o.Password(ctx)
		return user, password, err
	}
}
