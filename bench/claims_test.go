//go:build integration

package bench

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"oncegate/claims"
	"oncegate/internal/testenv"
)

// claims compares the claims API with a consumer that sends the equivalent two statements to
// PostgreSQL itself.
func (c *comparison) claims() {
	pg := postgres(c.t)
	url, socket := pg.URL(pg.Database(c.t)), "unix:"+testenv.Dir(c.t)+"/claims.sock"
	g := c.gate(url, "claims: "+socket+"\nscopes: {jobs: {app_limit: 1m}}")
	open := func() (worker, error) { return consumer{claims.NewClient(socket, "")}, nil }
	compare := func(name string, workers int, required float64) {
		own := c.add(benchmark{name: "begin + settle, " + name, workload: closedLoop(workers, open), gate: g, store: pg.Process})
		plain := c.add(benchmark{name: "pgbench, " + name, workload: pgbench(url, workers, nil), store: pg.Process})
		c.throughput(own, plain, required, 0)
	}
	compare("32 workers", 32, 0.8)
	compare("1 worker", 1, 0)
}

type consumer struct{ *claims.Client }

func (c consumer) do() error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	begin := claims.BeginRequest{Scope: "jobs", Key: rand.Text(), Token: rand.Text(), Renew: claims.ByConnection, Holder: "web-1:4471"}
	// Retry if the store stalls, as a real client would. The delay counts toward the
	// latency.
	reply, err := c.Begin(ctx, begin)
	for reply.Result == claims.Unavailable || reply.Result == claims.Settling {
		reply, err = c.Begin(ctx, begin)
	}
	for handle := reply.Handle; reply.Result == claims.Run || reply.Result == claims.Pending; {
		reply, err = c.Settle(ctx, claims.SettleRequest{Handle: handle, Outcome: claims.OutcomeDone})
	}
	if err == nil && reply.Result != claims.Saved {
		return fmt.Errorf("unexpected result for a new claim: %s", reply.Result)
	}
	return err
}
