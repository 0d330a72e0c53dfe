package delivery

// These headers describe a delivery that came from a message broker. Only oncegate sets
// them; they are never copied from a request or a message.
const (
	QueueHeader     = "Oncegate-Queue"           // the queue's name
	MessageHeader   = "Oncegate-Message"         // the message's ID or position in the broker
	KeyHeader       = "Oncegate-Message-Key"     // Kafka's key, SQS's group, RabbitMQ's routing key
	TombstoneHeader = "Oncegate-Tombstone"       // "true" if the message's value is null
	SchemaHeader    = "Oncegate-Schema-Id"       // the schema ID of a value in schema registry format
	DroppedHeader   = "Oncegate-Dropped-Headers" // the number of message headers that were omitted
)
