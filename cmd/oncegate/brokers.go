//go:build brokers

package main

import (
	"oncegate/queue/consume"
	"oncegate/queue/consume/amqpsource"
	"oncegate/queue/consume/kafkasource"
	"oncegate/queue/consume/redissource"
	"oncegate/queue/consume/sqssource"
)

// brokers are those of oncegate-consume.
func brokers() map[string]consume.Driver {
	return map[string]consume.Driver{
		"kafka": kafkasource.Driver(), "sqs": sqssource.Driver(), "redis": redissource.Driver(), "rabbitmq": amqpsource.Driver(),
	}
}
