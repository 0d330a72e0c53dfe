//go:build !brokers

package main

import (
	"oncegate/queue/consume"
	"oncegate/queue/consume/redissource"
)

// brokers are those whose client is linked anyway. The others' would make every sidecar a
// fifth larger, and come with the tag brokers.
func brokers() map[string]consume.Driver {
	return map[string]consume.Driver{"redis": redissource.Driver()}
}
