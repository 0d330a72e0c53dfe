package claimsapi

import (
	"context"
	"crypto/rand"
	"flag"
	"io"
	random "math/rand/v2"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/claims"
	"oncegate/lock/locktest"
)

var histories = flag.Int("histories", 6, "how many histories TestHistories makes")

// A history is workers who are all given every message, under on_unknown: hold, while the
// store's calls fail before and after their effect, the store goes away, its clock jumps,
// replicas stop and die, replies are lost, and workers die.
type history struct {
	*rig
	replicas [3]atomic.Pointer[replica]
	effects  [20]atomic.Int32 // the ledger, by message
	acked    [20]atomic.Bool
}

func TestHistories(t *testing.T) {
	acked := 0
	for range *histories {
		bubble(t, func(t *testing.T, r *rig) {
			h := &history{rig: r}
			for i := range h.replicas {
				h.replace(i)
			}
			var all sync.WaitGroup
			all.Go(h.breakThings)
			for range 4 {
				all.Go(h.work)
			}
			all.Wait()
			for i := range h.effects {
				if n := h.effects[i].Load(); n > 1 || n == 0 && h.acked[i].Load() {
					t.Errorf("message %d took effect %d times", i, n)
				}
				if h.acked[i].Load() {
					acked++
				}
			}
		})
	}
	if acked < 5**histories {
		t.Errorf("only %d messages were acknowledged", acked)
	}
}

func (h *history) replace(i int) (old *replica) {
	return h.replicas[i].Swap(h.flakyReplica(locktest.Seeded(random.Uint64(), 0.3)))
}

func (h *history) breakThings() {
	for range 12 {
		time.Sleep(random.N(8 * time.Second))
		switch i := random.N(len(h.replicas)); random.N(4) {
		case 0:
			h.replace(i).kill()
		case 1:
			h.replace(i).stop()
		case 2:
			h.store.Advance(random.N(20*time.Minute) - 5*time.Minute)
		case 3:
			h.away.Store(true)
			time.Sleep(random.N(6 * time.Second))
			h.away.Store(false)
		}
	}
}

func (h *history) work() {
	c := claims.NewClient("", allToken)
	c.Dial = func(ctx context.Context) (net.Conn, error) {
		conn, err := h.replicas[random.N(len(h.replicas))].Load().dial(ctx)
		return lossyConn{conn}, err
	}
	for i := range h.effects {
		h.consume(c, i)
	}
}

func (h *history) consume(c *claims.Client, i int) {
	by := []claims.Renewal{claims.ByClient, claims.ByConnection}[random.N(2)]
	claim := insist(h.t, c.Begin, claims.BeginRequest{Scope: "pay", Key: strconv.Itoa(i), Token: rand.Text(), Renew: by})
	if claim.Result == claims.Done {
		h.acked[i].Store(true)
	}
	if claim.Result != claims.Run {
		return
	}
	time.Sleep(random.N(3 * time.Second))
	insist(h.t, c.Renew, claims.RenewRequest{Handle: claim.Handle, Renew: by})
	ending := claims.EndReleased
	if random.N(3) > 0 {
		ending = claims.EndDone
		h.effects[i].Add(1)
	}
	if random.N(10) == 0 {
		c.Close()
		return
	}
	settled := insist(h.t, c.Settle, claims.SettleRequest{Handle: claim.Handle, Ending: ending})
	if ending == claims.EndDone && settled.Result == claims.Lost {
		h.t.Errorf("message %d: its proof was turned down", i)
	}
}

func insist[T any](t testing.TB, call func(context.Context, T) (claims.Reply, error), item T) claims.Reply {
	for {
		reply, err := call(t.Context(), item)
		if err != nil {
			t.Error(err)
		}
		if reply.Result != claims.Unavailable {
			return reply
		}
		time.Sleep(reply.RetryAfter.Duration())
	}
}

// A lossyConn is a connection that breaks now and then, before a reply is made or after.
type lossyConn struct{ net.Conn }

func (c lossyConn) Read(b []byte) (int, error) {
	switch random.N(8) {
	case 0:
		c.Conn.Read(b)
		fallthrough
	case 1:
		return 0, io.ErrUnexpectedEOF
	}
	return c.Conn.Read(b)
}
