package sqssource

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/config"
	"oncegate/internal/testenv"
	"oncegate/queue/consume"
)

// These tests cover responses that ElasticMQ, which e2e/queue uses, cannot produce.

// A stub returns a fixed response to each action of the SQS API.
type stub struct {
	responses sync.Map
	errors    testenv.Buffer
}

func openStub(t *testing.T) (*stub, consume.Source) {
	t.Setenv("AWS_ACCESS_KEY_ID", "AKIDEXAMPLE")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	s := new(stub)
	s.responses.Store("GetQueueAttributes", `{"Attributes": {"VisibilityTimeout": "30", "RedrivePolicy": "{\"maxReceiveCount\": 5}"}}`)
	s.responses.Store("ReceiveMessage", `{"Messages": [{"MessageId": "m", "ReceiptHandle": "h"}]}`)
	s.responses.Store("ChangeMessageVisibilityBatch", `{}`)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response, _ := s.responses.Load(strings.TrimPrefix(r.Header.Get("X-Amz-Target"), "AmazonSQS."))
		io.WriteString(w, response.(string))
	}))
	t.Cleanup(server.Close)
	c := &config.Consumer{SQS: &config.SQS{URL: server.URL + "/1/enrol", Endpoint: server.URL, Region: "eu-west-1"}, Concurrency: 1, Visibility: 30 * time.Millisecond}
	source, err := open(t.Context(), c, func(err error) {
		if err != nil {
			io.WriteString(&s.errors, err.Error())
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { source.Close(context.Background()) })
	return s, source
}

func receive(t *testing.T, source consume.Source) *consume.Message {
	messages, err := source.Receive(t.Context(), 1)
	if err != nil {
		t.Fatal(err)
	}
	return messages[0]
}

func TestMessageIsGivenUpWhenSQSStopsHidingIt(t *testing.T) {
	s, source := openStub(t)
	m := receive(t, source)
	s.responses.Store("ChangeMessageVisibilityBatch", `{"Failed": [{"Id": "0", "SenderFault": true, "Code": "InvalidParameterValue"}]}`)
	testenv.Eventually(t, "the refusal is reported", func() bool { return strings.Contains(s.errors.String(), "12 hours") })
	if m.Owned.Err() == nil {
		t.Error("the consumer still owns the message")
	}
}

func TestRemovedRedrivePolicyIsNoticed(t *testing.T) {
	s, source := openStub(t)
	if _, redrives := receive(t, source).Receipt.(consume.Redriver); !redrives {
		t.Error("the redrive policy is ignored")
	}
	s.responses.Store("GetQueueAttributes", `{"Attributes": {"VisibilityTimeout": "30", "ApproximateNumberOfMessages": "0"}}`)
	if _, err := source.Backlog(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, redrives := receive(t, source).Receipt.(consume.Redriver); redrives {
		t.Error("a failing message would be redelivered until it expires")
	}
}
