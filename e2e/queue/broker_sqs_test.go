package queue

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"oncegate/internal/testenv"
)

// elasticMQ is a server with the API of SQS.
type elasticMQ struct {
	*testenv.Process
	endpoint string
	client   *sqs.Client
}

const accessKey = "AKIDEXAMPLE"

var awsEnv = []string{"AWS_ACCESS_KEY_ID=" + accessKey, "AWS_SECRET_ACCESS_KEY=secret", "AWS_REGION=eu-west-1", "AWS_EC2_METADATA_DISABLED=true"}

func newSQSClient(endpoint string) *sqs.Client {
	return sqs.New(sqs.Options{Region: "eu-west-1", BaseEndpoint: &endpoint, Credentials: credentials.NewStaticCredentialsProvider(accessKey, "secret", "")})
}

const elasticMQConfig = `include classpath("application.conf")
node-address {host = "127.0.0.1", port = %d}
rest-sqs {bind-hostname = "127.0.0.1", bind-port = %[1]d, sqs-limits = strict}
rest-stats.enabled = false
`

func newElasticMQ(t *testing.T) *elasticMQ {
	h, port := newHost(t), testenv.Port(t)
	e := &elasticMQ{endpoint: fmt.Sprint("http://127.0.0.1:", port)}
	e.client = newSQSClient(e.endpoint)
	h.write("elasticmq.conf", fmt.Sprintf(elasticMQConfig, port))
	server := java(t, "elasticmq", "-Dconfig.file="+h.dir+"/elasticmq.conf", "org.elasticmq.server.Main")
	server.Ready = func() error {
		_, err := e.client.ListQueues(t.Context(), nil)
		return err
	}
	e.Process = testenv.Run(t, server)
	return e
}

// restart only freezes the server for a while, because it keeps its messages in memory.
func (e *elasticMQ) restart(t *testing.T) {
	e.Pause(t)
	time.Sleep(4 * time.Second)
	e.Resume(t)
}

type sqsQueue struct {
	*elasticMQ
	t         *testing.T
	name, url string
	settings  string    // extra YAML settings, each preceded by a comma
	dead      *sqsQueue // nil if there is no redrive policy
}

func (e *elasticMQ) newQueue(t *testing.T, tries int) brokerQueue {
	return e.create(t, queueName(), tries)
}

// create makes a queue with a visibility timeout of one second. If maxReceives is 0, it has no
// redrive policy.
func (e *elasticMQ) create(t *testing.T, name string, maxReceives int) *sqsQueue {
	q := &sqsQueue{elasticMQ: e, t: t, name: name}
	attributes := map[string]string{"VisibilityTimeout": "1"}
	if q.fifo() {
		attributes["FifoQueue"] = "true"
	}
	if maxReceives > 0 {
		q.dead = e.create(t, "dead-"+name, 0)
		attributes["RedrivePolicy"] = q.redrivePolicy(maxReceives)
	}
	out, err := e.client.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: &name, Attributes: attributes})
	check(t, err)
	q.url = *out.QueueUrl
	return q
}

func (q *sqsQueue) fifo() bool { return strings.HasSuffix(q.name, ".fifo") }

func (q *sqsQueue) redrivePolicy(maxReceives int) string {
	return fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":"%d"}`, q.dead.attributes()["QueueArn"], maxReceives)
}

func (q *sqsQueue) attributes() map[string]string {
	out, err := q.client.GetQueueAttributes(q.t.Context(), &sqs.GetQueueAttributesInput{QueueUrl: &q.url, AttributeNames: []types.QueueAttributeName{"All"}})
	check(q.t, err)
	return out.Attributes
}

func (q *sqsQueue) set(attribute, value string) {
	_, err := q.client.SetQueueAttributes(q.t.Context(), &sqs.SetQueueAttributesInput{QueueUrl: &q.url, Attributes: map[string]string{attribute: value}})
	check(q.t, err)
}

func (q *sqsQueue) source() string {
	return fmt.Sprintf("sqs: {url: %q, endpoint: %q%s}", q.url, q.endpoint, q.settings)
}

func (q *sqsQueue) publish(messages ...message) {
	for batch := range slices.Chunk(messages, 10) {
		in := &sqs.SendMessageBatchInput{QueueUrl: &q.url}
		for i, m := range batch {
			entry := types.SendMessageBatchRequestEntry{Id: new(strconv.Itoa(i)), MessageBody: &m.body}
			if q.fifo() {
				entry.MessageGroupId = &m.key
				entry.MessageDeduplicationId = new(queueName())
			}
			in.Entries = append(in.Entries, entry)
		}
		out, err := q.client.SendMessageBatch(q.t.Context(), in)
		check(q.t, err)
		if len(out.Failed) > 0 {
			q.t.Fatalf("could not send a message: %s", *out.Failed[0].Code)
		}
	}
}

func (q *sqsQueue) unfinished() (n int) {
	attributes := q.attributes()
	for _, name := range []string{"ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"} {
		count, err := strconv.Atoi(attributes[name])
		check(q.t, err)
		n += count
	}
	return n
}

func (q *sqsQueue) deadLetters() (dead []message) {
	byID := map[string]string{}
	testenv.EventuallyWithin(q.t, limit, "all dead letters are read", func() bool {
		out, err := q.client.ReceiveMessage(q.t.Context(), &sqs.ReceiveMessageInput{QueueUrl: &q.dead.url, MaxNumberOfMessages: 10, VisibilityTimeout: 5})
		check(q.t, err)
		for _, m := range out.Messages {
			byID[*m.MessageId] = *m.Body
		}
		return len(byID) >= q.dead.unfinished()
	})
	for _, body := range byID {
		dead = append(dead, message{body: body})
	}
	return dead
}

func (q *sqsQueue) plainConsumer() plainConsumer {
	return plainConsumer{Broker: "sqs", Address: q.endpoint, Queue: q.url}
}
