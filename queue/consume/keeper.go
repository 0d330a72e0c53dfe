package consume

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

// KeeperOptions say how a broker is told about messages, which it knows by their handles.
type KeeperOptions struct {
	// Visibility is how long a renewal lasts.
	Visibility time.Duration
	// Batch is how many handles a call takes, and Senders how many calls of one kind run at a time.
	Batch, Senders int

	Renew, Ack, Release func(ctx context.Context, handles []string) error
	Report              func(error)
}

// ackLinger is how long an acknowledgement waits for others to share its call.
const ackLinger = 5 * time.Millisecond

// A Keeper is for a source whose broker lends a message for a time: it renews those that are
// held, and acknowledges in batches. A call that fails is not repeated, since the message
// comes again. It is safe for concurrent use; Close is called last.
type Keeper struct {
	o       KeeperOptions
	session context.Context
	acks    chan string
	cancel  context.CancelFunc

	sending, renewing sync.WaitGroup

	mu   sync.Mutex // guards held
	held map[string]bool
}

// NewKeeper returns a keeper that works until Close, beyond the end of the session.
func NewKeeper(session context.Context, o KeeperOptions) *Keeper {
	ctx, cancel := context.WithCancel(context.WithoutCancel(session))
	k := &Keeper{o: o, session: session, acks: make(chan string, 2048), cancel: cancel, held: map[string]bool{}}
	k.sending.Go(func() { k.sendAcks(ctx) })
	k.renewing.Go(func() {
		for sleep(ctx, o.Visibility/3) {
			o.Report(k.call(ctx, o.Renew, k.handles()))
		}
	})
	return k
}

// Hold has a message renewed from now on, and reports whether it was not held already.
func (k *Keeper) Hold(handle string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	held := k.held[handle]
	k.held[handle] = true
	return !held
}

// Forget ends a message's renewals.
func (k *Keeper) Forget(handle string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	delete(k.held, handle)
}

// Ack acknowledges a message soon. While the session lasts it waits for a broker that is far behind.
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

// Close sends the last acknowledgements, and releases what is still held.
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
			sleep(ctx, ackLinger)
		}
		handles := []string{first}
		for range len(k.acks) {
			handles = append(handles, <-k.acks)
		}
		k.o.Report(k.call(ctx, k.o.Ack, handles))
	}
}

// call returns the first error of a verb's calls, all of which it makes.
func (k *Keeper) call(ctx context.Context, verb func(context.Context, []string) error, handles []string) error {
	ctx, cancel := context.WithTimeout(ctx, BrokerTimeout)
	defer cancel()
	var calls errgroup.Group
	calls.SetLimit(k.o.Senders)
	for batch := range slices.Chunk(handles, k.o.Batch) {
		calls.Go(func() error { return verb(ctx, batch) })
	}
	return calls.Wait()
}
