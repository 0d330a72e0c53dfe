package consume

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"oncegate/internal/sleep"
)

// KeeperOptions configures a Keeper. The callbacks identify messages by the broker's
// handles.
type KeeperOptions struct {
	// Visibility is how long a renewal lasts.
	Visibility time.Duration
	// Batch is the maximum number of handles per call. Senders is the maximum number of
	// concurrent calls to each callback.
	Batch, Senders int

	// Renew should call [Keeper.Forget] for each message that the broker refuses to renew.
	Renew, Ack, Release func(ctx context.Context, handles []string) error
	Report              func(error)
}

// ackLinger is how long to wait for more acknowledgements to fill a batch.
const ackLinger = 5 * time.Millisecond

// A Keeper supports brokers that redeliver a message after a visibility timeout. It renews
// the messages in flight and batches acknowledgements. Failed calls are not retried, because
// a redelivery is harmless. It is safe for concurrent use, but Close must be called last.
type Keeper struct {
	o       KeeperOptions
	session context.Context
	acks    chan string
	cancel  context.CancelFunc

	sending, renewing sync.WaitGroup

	mu   sync.Mutex // guards held
	held map[string]context.CancelFunc
}

// NewKeeper returns a Keeper that runs until Close, even after session is canceled.
func NewKeeper(session context.Context, o KeeperOptions) *Keeper {
	ctx, cancel := context.WithCancel(context.WithoutCancel(session))
	k := &Keeper{o: o, session: session, acks: make(chan string, 2048), cancel: cancel, held: map[string]context.CancelFunc{}}
	k.sending.Go(func() { k.sendAcks(ctx) })
	k.renewing.Go(func() {
		for sleep.For(ctx, o.Visibility/3) {
			o.Report(k.call(ctx, o.Renew, k.handles()))
		}
	})
	return k
}

// Hold starts renewing a message. It returns a context for [Message.Owned], which ends with the
// session or the renewals.
func (k *Keeper) Hold(handle string) context.Context {
	k.mu.Lock()
	defer k.mu.Unlock()
	owned, disown := context.WithCancel(k.session)
	k.held[handle] = disown
	return owned
}

// Forget stops renewing a message, and reports whether it was being renewed.
func (k *Keeper) Forget(handle string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	disown, held := k.held[handle]
	if held {
		disown()
		delete(k.held, handle)
	}
	return held
}

// Ack queues an acknowledgement. If the queue is full, it blocks until there is space or the
// session ends.
func (k *Keeper) Ack(handle string) {
	k.Forget(handle)
	select {
	case k.acks <- handle:
	default:
		select {
		case k.acks <- handle:
		case <-k.session.Done():
		}
	}
}

// Close sends the queued acknowledgements and returns all other messages to the broker.
func (k *Keeper) Close(ctx context.Context) error {
	defer context.AfterFunc(ctx, k.cancel)()
	close(k.acks)
	k.sending.Wait()
	k.cancel()
	k.renewing.Wait()
	return k.call(ctx, k.o.Release, k.handles())
}

func (k *Keeper) handles() []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Collect(maps.Keys(k.held))
}

func (k *Keeper) sendAcks(ctx context.Context) {
	for first := range k.acks {
		if len(k.acks) < k.o.Batch-1 {
			sleep.For(ctx, ackLinger)
		}
		handles := []string{first}
		for range len(k.acks) {
			handles = append(handles, <-k.acks)
		}
		k.o.Report(k.call(ctx, k.o.Ack, handles))
	}
}

// call passes all handles to send in batches, and returns the first error.
func (k *Keeper) call(ctx context.Context, send func(context.Context, []string) error, handles []string) error {
	ctx, cancel := context.WithTimeout(ctx, BrokerTimeout)
	defer cancel()
	var calls errgroup.Group
	calls.SetLimit(k.o.Senders)
	for batch := range slices.Chunk(handles, k.o.Batch) {
		calls.Go(func() error { return send(ctx, batch) })
	}
	return calls.Wait()
}
