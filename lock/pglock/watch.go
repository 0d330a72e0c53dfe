package pglock

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"oncegate/lock"
)

const (
	channel = "oncegate_settled"
	// probeTime is the timeout for sending a notification. It is also how long listen waits
	// for the notification that it sends to itself to check that LISTEN works.
	probeTime = 2 * time.Second
	// perNotification is the maximum number of claim digests in one NOTIFY payload, which
	// must be shorter than 8000 bytes.
	perNotification = 100
	// maxQueued limits how many settled claims can wait to be announced with NOTIFY. Further
	// claims are not announced, so duplicates that wait for them find the outcome by polling
	// the store.
	maxQueued = 1000
	// notifyPause is the delay between notifications, each of which costs the server about
	// as much as a batch of claims. The delay is just below the 25 ms after which a waiting
	// duplicate would poll the store anyway.
	notifyPause = 20 * time.Millisecond
)

var errNoListen = errors.New("postgres: LISTEN/NOTIFY is not available, so waiting requests will poll")

// Watch implements lock.Watcher by running LISTEN on a dedicated connection. It returns an
// error if notifications do not arrive, for example behind a pooler in transaction mode. A
// Store announces its own settled claims only while Watch is running.
func (s *Store) Watch(ctx context.Context, settled func(lock.Digest)) error {
	done, err := s.calls.Begin()
	if err != nil {
		return err
	}
	defer done()
	if s.options.Mode == ModeExec || s.unprepared.Load() {
		return errNoListen
	}
	ctx, cancel := s.notifier.during(ctx)
	defer cancel()
	config := s.pool.Config().ConnConfig
	if err := s.beforeConnect(ctx, config); err != nil {
		return wrapError("watch", err)
	}
	c, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return wrapError("watch", err)
	}
	// Closing the connection also ends the LISTEN.
	defer func() { _ = c.Close(context.WithoutCancel(ctx)) }()
	if err := s.listen(ctx, c); err != nil {
		return err
	}
	s.watchers.Add(1)
	defer s.watchers.Add(-1)
	for {
		n, err := c.WaitForNotification(ctx)
		if err != nil {
			return wrapError("watch", err)
		}
		for _, d := range digests(n.Payload) {
			settled(d)
		}
	}
}

// listen runs LISTEN and verifies that a notification from another connection arrives.
func (s *Store) listen(ctx context.Context, c *pgx.Conn) error {
	if _, err := c.Exec(ctx, "LISTEN "+channel); err != nil {
		return wrapError("watch", err)
	}
	probe := "probe " + hex.EncodeToString(newProbe())
	if err := s.notify(ctx, probe); err != nil {
		return err
	}
	waiting, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	for {
		n, err := c.WaitForNotification(waiting)
		switch {
		case err != nil && ctx.Err() == nil && waiting.Err() != nil:
			return errNoListen
		case err != nil:
			return wrapError("watch", err)
		case n.Payload == probe:
			return nil
		}
	}
}

func newProbe() []byte {
	t := lock.NewToken()
	return t[:]
}

// notify sends a notification in its own transaction. PostgreSQL serializes the commits of
// transactions that notify, which would slow down writes.
func (s *Store) notify(ctx context.Context, payload string) error {
	return s.read(ctx, "notify", func(c *pgx.Conn) error {
		_, err := c.Exec(ctx, "SELECT pg_notify($1, $2)", channel, payload)
		return err
	})
}

// digests parses a notification payload and ignores words that are not digests.
func digests(payload string) (all []lock.Digest) {
	for word := range strings.FieldsSeq(payload) {
		b, err := hex.DecodeString(word)
		if err == nil && len(b) == len(lock.Digest{}) {
			all = append(all, lock.Digest(b))
		}
	}
	return all
}

// A notifier announces settled claims to other replicas. It sends in the background, so that
// writes do not wait.
type notifier struct {
	store *Store
	ctx   context.Context // canceled when the store closes
	end   context.CancelFunc
	ended chan struct{}
	wake  chan struct{} // capacity 1

	mu      sync.Mutex // guards waiting
	waiting []lock.Digest
}

func (r *notifier) start(s *Store) {
	r.store = s
	r.ctx, r.end = context.WithCancel(context.Background())
	r.ended, r.wake = make(chan struct{}), make(chan struct{}, 1)
	go r.send()
}

// stop cancels all Watch calls and waits for the sending goroutine to exit.
func (r *notifier) stop() {
	r.end()
	<-r.ended
}

// during returns a child of ctx that is also canceled when the store closes.
func (r *notifier) during(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(r.ctx, func() { cancel(fmt.Errorf("the store was closed: %w", lock.ErrUnavailable)) })
	return ctx, func() { stop(); cancel(nil) }
}

// publish queues a notification for each claim that the batch settled.
func (r *notifier) publish(batch []lock.Change, results []lock.Result) {
	if r.store.watchers.Load() == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range batch {
		switch batch[i].Next.State {
		case lock.StateDone, lock.StateReleased, lock.StateUnknown:
			if results[i].Applied(batch[i]) && len(r.waiting) < maxQueued {
				r.waiting = append(r.waiting, batch[i].Next.Digest)
			}
		}
	}
	if len(r.waiting) > 0 {
		select {
		case r.wake <- struct{}{}:
		default: // already signaled
		}
	}
}

func (r *notifier) send() {
	defer close(r.ended)
	for {
		select {
		case <-r.ctx.Done():
			return
		case <-r.wake:
		}
		for payload := r.take(); payload != ""; payload = r.take() {
			ctx, cancel := context.WithTimeout(r.ctx, probeTime)
			err := r.store.notify(ctx, payload)
			cancel()
			if err != nil {
				break // notifications are optional, because waiting requests also poll
			}
			time.Sleep(notifyPause)
		}
	}
}

// take removes up to perNotification digests from the queue and returns them as a NOTIFY
// payload, in hex and separated by spaces. It returns "" if the queue is empty.
func (r *notifier) take() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := min(len(r.waiting), perNotification)
	payload := make([]byte, 0, n*(1+2*len(lock.Digest{})))
	for i := range n {
		payload = append(hex.AppendEncode(payload, r.waiting[i][:]), ' ')
	}
	r.waiting = append(r.waiting[:0], r.waiting[n:]...)
	return string(payload)
}
