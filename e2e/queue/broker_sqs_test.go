package queue

import (
	"cmp"
	"container/list"
	"context"
	"crypto/md5"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// fakeSQS implements SQS's JSON protocol with only the guarantees that SQS documents:
//   - a message reappears after its visibility timeout;
//   - each receive counts toward the redrive policy;
//   - only the latest receipt handle deletes a message;
//   - a FIFO group is blocked while one of its messages is in flight.
type fakeSQS struct {
	*httptest.Server
	mu     sync.Mutex // guards queues and their contents
	queues map[string]*sqsQueue
}

const accessKey = "AKIDEXAMPLE"

var awsEnv = []string{"AWS_ACCESS_KEY_ID=" + accessKey, "AWS_SECRET_ACCESS_KEY=secret", "AWS_REGION=eu-west-1", "AWS_EC2_METADATA_DISABLED=true"}

type sqsQueue struct {
	*fakeSQS
	name        string
	settings    string    // extra YAML settings, each preceded by a comma
	maxReceives int       // 0: no redrive policy
	messages    list.List // of *sqsMessage
	byHandle    map[string]*list.Element
	dead        []message
	renewals    int
}

type sqsMessage struct {
	message
	id, handle string
	receives   int
	visibleAt  time.Time
}

type sqsCall struct {
	QueueURL                                                string
	MaxNumberOfMessages, WaitTimeSeconds, VisibilityTimeout int
	Entries                                                 []struct {
		ID, ReceiptHandle string
		VisibilityTimeout int
	}
}

type object = map[string]any

func newSQS(t *testing.T) *fakeSQS {
	s := &fakeSQS{queues: map[string]*sqsQueue{}}
	s.Server = httptest.NewServer(s)
	t.Cleanup(s.Close)
	return s
}

func (s *fakeSQS) restart(*testing.T) { s.CloseClientConnections() }

func (s *fakeSQS) newQueue(_ *testing.T, tries int) brokerQueue {
	return s.create(queueName(), tries)
}

func (s *fakeSQS) create(name string, maxReceives int) *sqsQueue {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queues[name] = &sqsQueue{fakeSQS: s, name: name, maxReceives: maxReceives, byHandle: map[string]*list.Element{}}
	return s.queues[name]
}

func (s *fakeSQS) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var call sqsCall
	err := json.NewDecoder(r.Body).Decode(&call)
	w.Header().Set("Content-Type", "application/x-amz-json-1.0")
	s.mu.Lock()
	q, resp := s.queues[path.Base(call.QueueURL)], object{"__type": "InvalidParameterValue"}
	switch action := strings.TrimPrefix(r.Header.Get("X-Amz-Target"), "AmazonSQS."); {
	case err != nil, call.MaxNumberOfMessages > 10, call.WaitTimeSeconds > 20, len(call.Entries) > 10:
	case !strings.Contains(r.Header.Get("Authorization"), "Credential="+accessKey):
		resp["__type"] = "InvalidClientTokenId"
	case q == nil:
		resp["__type"] = "com.amazonaws.sqs#QueueDoesNotExist"
	case action == "GetQueueAttributes":
		resp = object{"Attributes": q.attributes()}
	case action == "ReceiveMessage":
		resp = object{"Messages": q.poll(r.Context(), &call)}
	case len(call.Entries) > 0 && (action == "DeleteMessageBatch" || action == "ChangeMessageVisibilityBatch"):
		resp = q.change(&call, action == "DeleteMessageBatch")
	}
	s.mu.Unlock()
	if resp["__type"] != nil {
		w.WriteHeader(http.StatusBadRequest)
	}
	json.NewEncoder(w).Encode(resp)
}

func (q *sqsQueue) attributes() object {
	attributes := object{"MessageRetentionPeriod": "345600", "ApproximateNumberOfMessages": strconv.Itoa(q.messages.Len() - len(q.byHandle))}
	if q.maxReceives > 0 {
		attributes["RedrivePolicy"] = fmt.Sprintf(`{"deadLetterTargetArn":"arn:aws:sqs:eu-west-1:123456789012:dead","maxReceiveCount":%d}`, q.maxReceives)
	}
	return attributes
}

func (q *sqsQueue) poll(ctx context.Context, call *sqsCall) (received []object) {
	for end := after(call.WaitTimeSeconds); ctx.Err() == nil; {
		received = q.receive(call)
		if len(received) > 0 || time.Now().After(end) {
			break
		}
		q.mu.Unlock()
		time.Sleep(20 * time.Millisecond)
		q.mu.Lock()
	}
	return received
}

func after(seconds int) time.Time { return time.Now().Add(time.Duration(seconds) * time.Second) }

func (q *sqsQueue) receive(call *sqsCall) (received []object) {
	locked, now := map[string]bool{}, time.Now()
	for next := q.messages.Front(); next != nil && len(received) < max(1, call.MaxNumberOfMessages); {
		e, m := next, next.Value.(*sqsMessage)
		next = e.Next()
		if locked[m.key] || m.visibleAt.After(now) {
			locked[m.key] = strings.HasSuffix(q.name, ".fifo")
			continue
		}
		delete(q.byHandle, m.handle)
		m.receives++
		if q.maxReceives > 0 && m.receives > q.maxReceives {
			q.messages.Remove(e)
			q.dead = append(q.dead, message{body: m.body})
			continue
		}
		m.handle, m.visibleAt = rand.Text(), after(cmp.Or(call.VisibilityTimeout, 30))
		q.byHandle[m.handle] = e
		received = append(received, object{
			"MessageId": m.id, "ReceiptHandle": m.handle, "Body": m.body, "MD5OfBody": fmt.Sprintf("%x", md5.Sum([]byte(m.body))),
			"Attributes": object{"ApproximateReceiveCount": strconv.Itoa(m.receives), "MessageGroupId": m.key},
		})
	}
	return received
}

func (q *sqsQueue) change(call *sqsCall, deletes bool) object {
	successful, failed := []object{}, []object{}
	for _, entry := range call.Entries {
		switch e := q.byHandle[entry.ReceiptHandle]; {
		case deletes && e == nil: // succeeds, and deletes nothing
		case deletes:
			q.messages.Remove(e)
			delete(q.byHandle, entry.ReceiptHandle)
		case e == nil || time.Now().After(e.Value.(*sqsMessage).visibleAt):
			failed = append(failed, object{"Id": entry.ID, "Code": "MessageNotInflight", "SenderFault": true})
			continue
		default:
			e.Value.(*sqsMessage).visibleAt = after(entry.VisibilityTimeout)
			q.renewals++
		}
		successful = append(successful, object{"Id": entry.ID})
	}
	return object{"Successful": successful, "Failed": failed}
}

func (q *sqsQueue) url() string { return q.URL + "/123456789012/" + q.name }

func (q *sqsQueue) source() string {
	return fmt.Sprintf("sqs: {url: %q, endpoint: %q%s}", q.url(), q.URL, q.settings)
}

func (q *sqsQueue) publish(messages ...message) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, m := range messages {
		q.messages.PushBack(&sqsMessage{message: m, id: rand.Text()})
	}
}

func (q *sqsQueue) unfinished() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.messages.Len()
}

func (q *sqsQueue) deadLetters() []message {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.dead
}

func (q *sqsQueue) consumePlainly(ctx context.Context, workers int, handle func([]byte)) {
	client := sqs.New(sqs.Options{Region: "eu-west-1", BaseEndpoint: &q.URL, Credentials: credentials.NewStaticCredentialsProvider(accessKey, "secret", "")})
	var handlers sync.WaitGroup
	for range workers {
		handlers.Go(func() {
			for {
				out, err := client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: new(q.url()), MaxNumberOfMessages: 10, WaitTimeSeconds: 20})
				if err != nil {
					return
				}
				done := &sqs.DeleteMessageBatchInput{QueueUrl: new(q.url())}
				for _, m := range out.Messages {
					handle([]byte(*m.Body))
					done.Entries = append(done.Entries, types.DeleteMessageBatchRequestEntry{Id: m.MessageId, ReceiptHandle: m.ReceiptHandle})
				}
				client.DeleteMessageBatch(ctx, done)
			}
		})
	}
	handlers.Wait()
}
