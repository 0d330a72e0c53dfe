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

	"oncegate/lock/store/storetest"
	"oncegate/queue/claimsapi/claimstest"
	"oncegate/queue/claimsapi/wire"
)

var histories = flag.Int("histories", 6, "number of random histories that TestHistories runs")

// A history is a randomized scenario in which every worker receives every message, with
// "on_unknown: hold". Meanwhile store calls fail, the store's clock jumps, replies are lost,
// and replicas and workers crash.
type history struct {
	*fixture
	replicas [3]atomic.Pointer[replica]
	effects  [20]atomic.Int32 // how often each message took effect
	acked    [20]atomic.Bool
}

func TestHistories(t *testing.T) {
	acked := 0
	for range *histories {
		bubble(t, func(t *testing.T, f *fixture) {
			h := &history{fixture: f}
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
	return h.replicas[i].Swap(h.flakyReplica(storetest.Seeded(random.Uint64(), 0.3)))
}

func (h *history) breakThings() {
	for range 12 {
		time.Sleep(random.N(8 * time.Second))
		switch i := random.N(len(h.replicas)); random.N(4) {
		case 0:
			h.replace(i).kill()
		case 1:
			h.replace(i).shutDown()
		case 2:
			h.store.Advance(random.N(20*time.Minute) - 5*time.Minute)
		case 3:
			h.storeDown.Store(true)
			time.Sleep(random.N(6 * time.Second))
			h.storeDown.Store(false)
		}
	}
}

func (h *history) work() {
	c := claimstest.NewClient("", allToken)
	c.Dial = func(ctx context.Context) (net.Conn, error) {
		conn, err := h.replicas[random.N(len(h.replicas))].Load().dial(ctx)
		return lossyConn{conn}, err
	}
	for i := range h.effects {
		h.consume(c, i)
	}
}

func (h *history) consume(c *claimstest.Client, i int) {
	by := []wire.Renewal{wire.ByClient, wire.ByConnection}[random.N(2)]
	claim := callWithRetry(h.t, c.Begin, wire.BeginRequest{Scope: "pay", Key: strconv.Itoa(i), Token: rand.Text(), Renew: by})
	if claim.Result == wire.Done {
		h.acked[i].Store(true)
	}
	if claim.Result != wire.Run {
		return
	}
	time.Sleep(random.N(3 * time.Second))
	callWithRetry(h.t, c.Renew, wire.RenewRequest{Handle: claim.Handle, Renew: by})
	end := wire.OutcomeReleased
	if random.N(3) > 0 {
		end = wire.OutcomeDone
		h.effects[i].Add(1)
	}
	if random.N(10) == 0 {
		c.Close()
		return
	}
	settled := callWithRetry(h.t, c.Settle, wire.SettleRequest{Handle: claim.Handle, Outcome: end})
	if end == wire.OutcomeDone && settled.Result == wire.Lost {
		h.t.Errorf("message %d took effect, but settling it as done returned Lost", i)
	}
}

func callWithRetry[T any](t testing.TB, call func(context.Context, T) (wire.Reply, error), item T) wire.Reply {
	for {
		reply, err := call(t.Context(), item)
		if err != nil {
			t.Error(err)
		}
		if reply.Result != wire.Unavailable {
			return reply
		}
		time.Sleep(reply.RetryAfter.Duration())
	}
}

// A lossyConn fails at random, before or after the server has sent its reply.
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
