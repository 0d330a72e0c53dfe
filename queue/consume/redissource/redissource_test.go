//go:build integration

package redissource

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"oncegate/config"
	"oncegate/internal/testenv"
	"oncegate/queue/consume"
)

// A fixture is a Redis server with a stream named "s" and a claim retention of one hour.
type fixture struct {
	t        *testing.T
	client   *redis.Client
	settings config.Consumer
}

func newFixture(t *testing.T, directives ...string) *fixture {
	server := testenv.Redis(t, directives...)
	client := redis.NewClient(&redis.Options{Addr: server.Addr, ReadTimeout: testenv.WaitLimit})
	t.Cleanup(func() { client.Close() })
	return &fixture{t, client, config.Consumer{
		Redis: &config.RedisStream{URL: server.URL, Stream: "s", Group: "g", DeadLetter: "s:dead"}, Visibility: time.Minute, MaxBrokerRetention: time.Hour,
	}}
}

func (r *fixture) do(command string) {
	r.t.Helper()
	var args []any
	for word := range strings.FieldsSeq(command) {
		args = append(args, word)
	}
	if err := r.client.Do(r.t.Context(), args...).Err(); err != nil {
		r.t.Fatal(err)
	}
}

func (r *fixture) open() consume.Source {
	r.t.Helper()
	source, err := open(r.t.Context(), &r.settings, func(error) {})
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { source.Close(context.Background()) })
	return source
}

func (r *fixture) awaitEntry(source consume.Source) {
	r.t.Helper()
	testenv.Eventually(r.t, "an entry is received", func() bool {
		messages, _ := source.Receive(r.t.Context(), 1)
		return len(messages) > 0
	})
}

func TestDeletedGroup(t *testing.T) {
	for name, c := range map[string]struct {
		id        string
		retention time.Duration
		recreated bool
	}{
		"claims are kept":                              {"*", time.Hour, true},
		"claims have expired":                          {"1-1", time.Hour, false},
		"claims have expired but the risk is accepted": {"1-1", 0, true},
	} {
		t.Run(name, func(t *testing.T) {
			r := newFixture(t)
			r.settings.MaxBrokerRetention = c.retention
			r.do("xadd s " + c.id + " a b")
			source := r.open()
			r.awaitEntry(source)
			r.do("xgroup destroy s g")
			if _, err := source.Receive(t.Context(), 1); err == nil || errors.Is(err, consume.ErrSessionOver) != c.recreated {
				t.Fatal(err)
			}
			r.do("xgroup create s g $")
			r.do("xadd s * a b")
			r.awaitEntry(source)
		})
	}
}

func TestExistingGroupNeedsNoCreate(t *testing.T) {
	for _, command := range []string{"config set maxmemory 1", "acl setuser default -xgroup"} {
		t.Run(command, func(t *testing.T) {
			r := newFixture(t)
			r.do("xadd s * a b")
			r.do("xgroup create s g 0")
			r.do(command)
			r.awaitEntry(r.open())
		})
	}
}

func TestCheckOfDeadLetters(t *testing.T) {
	single := newFixture(t)
	single.do("set text a")
	single.do("xadd letters * a b")
	cluster := newFixture(t, "cluster-enabled yes", fmt.Sprint("cluster-port ", testenv.Port(t)))
	cluster.do("cluster addslotsrange 0 16383")
	testenv.Eventually(t, "the cluster is ready", func() bool { return cluster.client.Type(t.Context(), "s").Err() == nil })
	for _, c := range []struct {
		*fixture
		key, want string
	}{
		{single, "s:dead", ""}, {single, "letters", ""}, {single, "text", "not a stream"},
		{cluster, "s:dead", `"{s}:dead"`}, {cluster, "{s}:dead", ""},
	} {
		c.settings.Redis.DeadLetter = c.key
		warnings, err := check(t.Context(), &c.settings)
		if got := strings.Join(warnings, "\n"); err != nil || !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: %q, %v; want %q", c.key, got, err, c.want)
		}
	}
}
