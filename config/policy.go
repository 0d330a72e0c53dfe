package config

// An UnknownPolicy is the value of on_unknown: what happens to an event after an attempt
// whose outcome is unknown.
type UnknownPolicy string

const (
	UnknownRetry   UnknownPolicy = "retry"   // run the event again
	UnknownHold    UnknownPolicy = "hold"    // wait for an operator
	UnknownWitness UnknownPolicy = "witness" // ask the witness whether it took effect
)

// A Fallback is what happens to a delivery that cannot be claimed. It is the value of
// on_missing_key, on_store_outage and on_overload.
type Fallback string

const (
	FallbackReject  Fallback = "reject"  // respond with an error
	FallbackForward Fallback = "forward" // forward the delivery without a claim
)

// A MismatchPolicy is the value of on_mismatch: what happens to a delivery that has a
// known event key but a different payload.
type MismatchPolicy string

const (
	MismatchReplay MismatchPolicy = "replay" // treat it as a duplicate
	MismatchReject MismatchPolicy = "reject" // respond with an error
	MismatchRun    MismatchPolicy = "run"    // treat it as a separate event
)

// A RecordPolicy is the value of store_requests: which requests are stored with their
// claims.
type RecordPolicy string

const (
	RecordNone      RecordPolicy = "none"       // at most those whose outcome is unknown
	RecordUntilDone RecordPolicy = "until-done" // every request, until its event is done
	RecordHeaders   RecordPolicy = "headers"    // like none, but keep the headers once the event is done
	RecordFull      RecordPolicy = "full"       // every request, also after its event is done
)

// A KafkaOrder selects which Kafka records run one after the other.
type KafkaOrder string

const (
	KafkaOrderKey       KafkaOrder = "key"       // records with the same key
	KafkaOrderPartition KafkaOrder = "partition" // records in the same partition
	KafkaOrderNone      KafkaOrder = "none"      // all records may run concurrently
)

// A TombstonePolicy is what happens to a Kafka record without a value.
type TombstonePolicy string

const (
	TombstonesSkip    TombstonePolicy = "skip"    // acknowledge it without calling the app
	TombstonesDeliver TombstonePolicy = "deliver" // deliver it with an empty body
)

// A SASLMechanism is a way to log in to Kafka.
type SASLMechanism string

const (
	SASLPlain       SASLMechanism = "plain"
	SASLScramSHA256 SASLMechanism = "scram-sha-256"
	SASLScramSHA512 SASLMechanism = "scram-sha-512"
	SASLOAuthBearer SASLMechanism = "oauthbearer"
	SASLAWSMSKIAM   SASLMechanism = "aws-msk-iam"
)

// An SQSEnvelope is a wrapper to remove from SQS messages. The empty value means none.
type SQSEnvelope string

// EnvelopeSNS is the JSON notification in which SNS wraps a message.
const EnvelopeSNS SQSEnvelope = "sns"
