package harness

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/stripe/stripe-go/v87"
	"github.com/stripe/stripe-go/v87/webhook"

	"oncegate/internal/sleep"
)

// An Event is a Stripe event that can be delivered any number of times.
type Event struct {
	ID   string
	Body []byte
}

// NewEvent returns a payment_intent.succeeded event whose IDs are derived from n.
func NewEvent(n int) Event { return NewEventOf(n, fmt.Sprint("cus_", n)) }

// NewEventOf is like NewEvent but sets the customer ID.
func NewEventOf(n int, customer string) Event {
	id := fmt.Sprintf("evt_%06d", n)
	body := fmt.Sprintf(`{
  "id": %q,
  "object": "event",
  "api_version": %q,
  "created": 1700000000,
  "type": "payment_intent.succeeded",
  "data": {
    "object": {"id": "pi_%d", "object": "payment_intent", "amount": %d, "customer": %q}
  },
  "livemode": false,
  "pending_webhooks": 1,
  "request": {"id": null, "idempotency_key": null}
}`, id, stripe.APIVersion, n, 1000+n, customer)
	return Event{ID: id, Body: []byte(body)}
}

// A Delivery contains the headers and body of a signed webhook request.
type Delivery struct {
	Header http.Header
	Body   []byte
}

// Delivery signs the event with the current time, as Stripe does for each delivery.
func (e Event) Delivery() Delivery { return e.DeliveryAt(time.Now()) }

// DeliveryAt signs the event with the given timestamp.
func (e Event) DeliveryAt(at time.Time) Delivery {
	signed := webhook.GenerateTestSignedPayload(&webhook.UnsignedPayload{
		Payload: e.Body, Secret: Secret, Timestamp: at,
	})
	return Delivery{
		Header: http.Header{
			"Stripe-Signature": {signed.Header},
			"Content-Type":     {"application/json; charset=utf-8"},
			"User-Agent":       {"Stripe/1.0 (+https://stripe.com/docs/webhooks)"},
		},
		Body: e.Body,
	}
}

// A Response is the result of a request. Err is set if no complete response arrived.
type Response struct {
	Status int
	Header http.Header
	Body   []byte
	Err    error
	Took   time.Duration
}

// OK reports whether the response is complete and has a 2xx status.
func (resp Response) OK() bool { return resp.Err == nil && resp.Status/100 == 2 }

// Result returns the Oncegate-Result header.
func (resp Response) Result() string { return resp.Header.Get("Oncegate-Result") }

func (resp Response) String() string {
	if resp.Err != nil {
		return fmt.Sprintf("no response after %v: %v", resp.Took.Round(time.Millisecond), resp.Err)
	}
	return fmt.Sprintf("%d %s %.120q after %v", resp.Status, resp.Result(), resp.Body, resp.Took.Round(time.Millisecond))
}

// A Sender sends webhooks over its own connection pool. It does not follow redirects, and
// only SendUntilOK retries. It is safe for concurrent use.
type Sender struct{ client *http.Client }

// NewSender returns a Sender with a one-minute timeout, which is longer than Stripe's.
func NewSender() *Sender {
	return &Sender{client: &http.Client{
		Timeout:       60 * time.Second,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport:     &http.Transport{MaxIdleConnsPerHost: 64},
	}}
}

// Close closes the sender's idle connections.
func (s *Sender) Close() { s.client.CloseIdleConnections() }

// Send posts a delivery to url.
func (s *Sender) Send(ctx context.Context, url string, d Delivery) Response {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(d.Body))
	if err != nil {
		return Response{Err: err}
	}
	request.Header = d.Header.Clone()
	return s.Do(request)
}

// Do sends a request and reads the whole response.
func (s *Sender) Do(request *http.Request) Response {
	start := time.Now()
	response, err := s.client.Do(request)
	if err != nil {
		return Response{Err: err, Took: time.Since(start)}
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return Response{Status: response.StatusCode, Header: response.Header, Body: body, Err: err, Took: time.Since(start)}
}

// SendAll signs and posts the events with the given concurrency. It returns the responses in
// the same order as the events.
func (s *Sender) SendAll(ctx context.Context, url string, events []Event, concurrency int) []Response {
	return each(events, concurrency, func(e Event) Response { return s.Send(ctx, url, e.Delivery()) })
}

// SendUntilOK is like SendAll but retries each event for up to two minutes until it gets a
// 2xx. It rotates through urls like a load balancer.
func (s *Sender) SendUntilOK(ctx context.Context, urls []string, events []Event, concurrency int) []Response {
	var next atomic.Int64
	return each(events, concurrency, func(e Event) Response {
		deadline := time.Now().Add(2 * time.Minute)
		for {
			url := urls[int(next.Add(1))%len(urls)]
			resp := s.Send(ctx, url, e.Delivery())
			if resp.OK() || ctx.Err() != nil || time.Now().After(deadline) {
				return resp
			}
			sleep.For(ctx, 100*time.Millisecond)
		}
	})
}

func each(events []Event, concurrency int, send func(Event) Response) []Response {
	responses := make([]Response, len(events))
	next := make(chan int)
	var wg sync.WaitGroup
	for range concurrency {
		wg.Go(func() {
			for i := range next {
				responses[i] = send(events[i])
			}
		})
	}
	for i := range events {
		next <- i
	}
	close(next)
	wg.Wait()
	return responses
}
