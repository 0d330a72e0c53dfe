package server

import (
	"context"

	"oncegate/config"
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

func checkQueueApp(ctx context.Context, q *config.Queue) error {
	return checkUpstream(ctx, q.Upstream, q.Host)
}
