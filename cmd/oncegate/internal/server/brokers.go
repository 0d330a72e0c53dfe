package server

import (
	"context"
	"fmt"

	"oncegate/config"
	"oncegate/internal/disk"
	"oncegate/queue/consume"
	"oncegate/queue/consume/amqpsource"
	"oncegate/queue/consume/kafkasource"
	"oncegate/queue/consume/sqssource"
)

// Brokers returns the driver for each kind of broker, by its name in the configuration.
func Brokers() map[string]consume.Driver {
	return map[string]consume.Driver{
		"kafka": kafkasource.Driver(), "sqs": sqssource.Driver(), "rabbitmq": amqpsource.Driver(),
	}
}

// checkQueueStore returns an error if a deploy would erase the messages that a queue moves to the inbox.
func checkQueueStore(store config.Store) error {
	storage := ephemeralStorage(store)
	if storage == disk.Durable {
		return nil
	}
	return fmt.Errorf("messages stay at the broker, because the SQLite file is on %s, where a deploy would erase held messages and dead letters; "+
		"set `store` to a database that all replicas share, or for a trial, set %s", storage, store.Accepting("ephemeral", "acknowledged"))
}

func checkQueueApp(ctx context.Context, q *config.Queue) error {
	return checkUpstream(ctx, q.Upstream, q.Host)
}
