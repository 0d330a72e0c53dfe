package consume

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"
)

// A panickyHandler panics whenever it reads a message named poison.
type panickyHandler struct{ *fixture }

func (panickyHandler) read(req *Request) {
	if string(req.Delivery.Body) == "poison" && req.Err == nil {
		panic("secret")
	}
}

func (h panickyHandler) Consume(ctx context.Context, req *Request) Result {
	h.read(req)
	return h.fixture.Consume(ctx, req)
}

func (h panickyHandler) Park(ctx context.Context, req *Request, why Verdict) (bool, error) {
	h.read(req)
	return h.fixture.Park(ctx, req, why)
}

func TestMessageThatCausesAPanicBecomesDeadLetter(t *testing.T) {
	var log strings.Builder
	withFixture(t, func(f *fixture) {
		f.Handler, f.Log = panickyHandler{f}, slog.New(slog.NewTextHandler(&log, nil))
		f.deadLetterErr = ErrNoDeadLetters
		f.publish("poison")
		f.runFor(time.Minute)
		f.publish("good")
		f.runFor(time.Minute)
		f.want("", "dead poison, park poison rejected, ack poison, try good, ack good")
	})
	if text := log.String(); !strings.Contains(text, "panickyHandler") || strings.Contains(text, "secret") {
		t.Errorf("the log must contain the stack but not the panic's value:\n%s", text)
	}
}

func TestPanicInBrokerClientEndsOnlyTheSession(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.publish("a/1").Receipt = nil
		f.publish("a/2")
		f.runFor(time.Minute)
		f.backlog <- nil
		f.runFor(time.Minute)
		f.publish("good")
		f.runFor(time.Minute)
		f.want("", "try a/1, close, close, try good, ack good")
	})
}
