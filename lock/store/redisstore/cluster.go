package redisstore

import (
	"context"
	"errors"

	"github.com/redis/go-redis/v9"
)

// newClusterClient returns a client that learns the cluster's layout from CLUSTER SLOTS.
//
// go-redis prefers CLUSTER SHARDS, in which Redis lists a crashed primary even after a replica
// has replaced it. Every call to all primaries would then fail until that node came back.
func newClusterClient(options *redis.ClusterOptions) *redis.ClusterClient {
	client := redis.NewClusterClient(options)
	client.OnNewNode(func(node *redis.Client) { node.AddHook(withoutShards{}) })
	return client
}

// withoutShards is a redis.Hook that fails CLUSTER SHARDS, so that go-redis falls back to CLUSTER SLOTS.
// It still sends the command, because go-redis reports that one's error if both fail.
type withoutShards struct{}

func (withoutShards) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, command redis.Cmder) error {
		err := next(ctx, command)
		if _, shards := command.(*redis.ClusterShardsCmd); shards && err == nil {
			return errors.ErrUnsupported
		}
		return err
	}
}

func (withoutShards) DialHook(next redis.DialHook) redis.DialHook { return next }

func (withoutShards) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}
