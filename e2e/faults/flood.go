package faults

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/sleep"
)

// flooded is the label for the number of flood requests in Stats.
const flooded = "unauthenticated flood request"

// The amount of unauthenticated traffic that each oncegate replica receives. It is small
// enough not to saturate two cores.
const (
	floodForgers = 4 // concurrent clients, each pausing floodPause between requests
	floodPause   = 15 * time.Millisecond
	floodLarge   = 512 << 10 // extra bytes in every eighth request
	floodSlow    = 40        // connections that send one byte at a time
)

// A flood sends unauthenticated traffic during a scenario: missing, wrong and expired
// signatures, large bodies, and requests that never finish.
type flood struct {
	stop            context.CancelFunc
	all             sync.WaitGroup
	sent, succeeded atomic.Int64
}

func newFlood(gates []*gate) *flood {
	ctx, cancel := context.WithCancel(context.Background())
	f := &flood{stop: cancel}
	for _, g := range gates {
		for n := range floodForgers {
			f.all.Go(func() { f.forge(ctx, g, n) })
		}
		for n := range floodSlow {
			f.all.Go(func() { f.sendSlowly(ctx, g, n%2 == 0) })
		}
	}
	return f
}

func (f *flood) end() {
	f.stop()
	f.all.Wait()
}

// results stops the flood and returns how many requests got a 2xx and how many were sent.
func (f *flood) results(t *testing.T) (succeeded, sent int) {
	f.end()
	if f.sent.Load() == 0 {
		t.Error("no flood request reached a gate")
	}
	return int(f.succeeded.Load()), int(f.sent.Load())
}

// forge sends deliveries with invalid signatures.
func (f *flood) forge(ctx context.Context, g *gate, n int) {
	sender := harness.NewSender()
	defer sender.Close()
	for i := n; sleep.For(ctx, floodPause); i++ {
		event := harness.NewEvent(i)
		event.Body = []byte(strings.Replace(string(event.Body), event.ID, "evt_forged_"+rand.Text(), 1))
		d := event.Delivery()
		signed := d.Header.Get("Stripe-Signature")
		switch i % 4 {
		case 0:
			d.Header.Del("Stripe-Signature")
		case 1:
			d.Header.Set("Stripe-Signature", signed[:len(signed)-8]+"00000000")
		case 2:
			d.Header = harness.NewEvent(i).Delivery().Header // the signature of a different body
		case 3:
			d = event.DeliveryAt(time.Now().Add(-24 * time.Hour))
		}
		if i%8 < 1 {
			d.Body = append(d.Body, make([]byte, floodLarge)...)
		}
		short, cancel := context.WithTimeout(ctx, 5*time.Second)
		resp := sender.Send(short, g.URL+harness.WebhookPath, d)
		cancel()
		if resp.Err == nil {
			f.sent.Add(1)
			if resp.Status/100 == 2 {
				f.succeeded.Add(1)
			}
		}
	}
}

// sendSlowly keeps a connection busy with endless headers or, if body is set, an incomplete
// body.
func (f *flood) sendSlowly(ctx context.Context, g *gate, body bool) {
	head := "POST " + harness.WebhookPath + " HTTP/1.1\r\nHost: shop\r\n"
	if body {
		head += "Content-Type: application/json\r\nStripe-Signature: t=1,v1=00\r\nContent-Length: 100000\r\n\r\n{"
	}
	for sleep.For(ctx, 50*ms) {
		var d net.Dialer
		c, err := d.DialContext(ctx, "tcp", g.Addr())
		if err != nil {
			continue // the gate is down
		}
		if _, err = fmt.Fprint(c, head); err == nil {
			f.sent.Add(1)
		}
		for err == nil && sleep.For(ctx, 250*ms) {
			_, err = c.Write([]byte("x"))
		}
		_ = c.Close()
	}
}
