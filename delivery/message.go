package delivery

// The headers by which a delivery that is a queue's message says so. No sender and no
// message can set them.
const (
	QueueHeader     = "Oncegate-Queue"           // the queue's name
	MessageHeader   = "Oncegate-Message"         // the message's place at its broker
	KeyHeader       = "Oncegate-Message-Key"     // Kafka's key, SQS's group, RabbitMQ's routing key
	TombstoneHeader = "Oncegate-Tombstone"       // "true": it has no value, not even an empty one
	SchemaHeader    = "Oncegate-Schema-Id"       // of a value in a schema registry's frame
	DroppedHeader   = "Oncegate-Dropped-Headers" // how many of its headers were left out
)
