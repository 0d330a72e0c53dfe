package consume

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
)

var errPanic = errors.New("oncegate panicked; see its log")

// onPanic recovers from a panic, logs it and calls handle. It must be deferred directly. The
// panic's value is not logged, because it may contain message data.
func onPanic(log *slog.Logger, handle func(error)) {
	if p := recover(); p != nil {
		log.Error("panic while consuming a queue; please report this bug", "type", fmt.Sprintf("%T", p), "stack", string(debug.Stack()))
		handle(errPanic)
	}
}

// A safeHandler recovers from panics in a Handler. Otherwise the broker would redeliver the
// message that caused the panic, and crash every replica in turn. A message that keeps
// causing panics becomes a dead letter.
type safeHandler struct {
	Handler
	log *slog.Logger
}

func (h safeHandler) Consume(ctx context.Context, r *Request) (result Result) {
	defer onPanic(h.log, func(err error) { result = Result{Verdict: Failed, Reason: err.Error()} })
	return h.Handler.Consume(ctx, r)
}

func (h safeHandler) Park(ctx context.Context, r *Request, why Verdict) (bool, error) {
	stored, err := h.tryPark(ctx, r, why)
	if !errors.Is(err, errPanic) {
		return stored, err
	}
	// Key extraction may have caused the panic. Set Err so that Park skips that step, and
	// store the message as a dead letter.
	unread := *r
	unread.Err = err
	return h.tryPark(ctx, &unread, Invalid)
}

func (h safeHandler) tryPark(ctx context.Context, r *Request, why Verdict) (stored bool, err error) {
	defer onPanic(h.log, func(cause error) { err = cause })
	return h.Handler.Park(ctx, r, why)
}
