package queue

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"oncegate/internal/testenv"
)

type redisBroker struct {
	*testenv.RedisServer
	client *redis.Client
}

func newRedis(t *testing.T) *redisBroker {
	server := testenv.Redis(t)
	client := redis.NewClient(&redis.Options{Addr: server.Addr, ReadTimeout: limit})
	t.Cleanup(func() { client.Close() })
	return &redisBroker{server, client}
}

func (r *redisBroker) restart(t *testing.T) {
	r.Kill(t)
	r.Start(t)
}

type stream struct {
	*redisBroker
	t    *testing.T
	name string
}

func (r *redisBroker) newQueue(t *testing.T, _ int) brokerQueue {
	return &stream{r, t, "shop:" + queueName()}
}

func (q *stream) source() string {
	return fmt.Sprintf("redis: {url: %q, stream: %q, group: enrol, field: body}", q.URL, q.name)
}

func (q *stream) publish(messages ...message) {
	pipe := q.client.Pipeline()
	for _, m := range messages {
		pipe.XAdd(q.t.Context(), &redis.XAddArgs{Stream: q.name, Values: []string{"key", m.key, "body", m.body}})
	}
	_, err := pipe.Exec(q.t.Context())
	check(q.t, err)
}

func (q *stream) unfinished() int {
	groups, err := q.client.XInfoGroups(q.t.Context(), q.name).Result()
	check(q.t, err)
	if len(groups) == 0 {
		groups = []redis.XInfoGroup{{LastDeliveredID: "0-0"}}
	}
	unread, err := q.client.XRange(q.t.Context(), q.name, "("+groups[0].LastDeliveredID, "+").Result()
	check(q.t, err)
	return len(unread) + int(groups[0].Pending)
}

func (q *stream) deadLetters() (dead []message) {
	entries, err := q.client.XRange(q.t.Context(), q.name+":dead", "-", "+").Result()
	check(q.t, err)
	for _, entry := range entries {
		dead = append(dead, message{entry.Values["oncegate-reason"].(string), entry.Values["body"].(string)})
	}
	return dead
}

func (q *stream) consumePlainly(ctx context.Context, workers int, handle func([]byte)) {
	check(q.t, q.client.XGroupCreate(ctx, q.name, "enrol", "0").Err())
	read := &redis.XReadGroupArgs{Group: "enrol", Consumer: "plain", Streams: []string{q.name, ">"}, Count: 1000, Block: time.Second}
	for ctx.Err() == nil {
		for _, stream := range q.client.XReadGroup(ctx, read).Val() {
			var handlers errgroup.Group
			var ids []string
			handlers.SetLimit(workers)
			for _, entry := range stream.Messages {
				handlers.Go(func() error { handle([]byte(entry.Values["body"].(string))); return nil })
				ids = append(ids, entry.ID)
			}
			handlers.Wait()
			check(q.t, q.client.XAck(q.t.Context(), q.name, "enrol", ids...).Err())
		}
	}
}
