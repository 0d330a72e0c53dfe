package queue

import (
	"encoding/base64"
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

var kills = flag.Int("kills", 12, "number of random kills in the tests that run a webhook and its jobs")

var pipelineEffects = []string{"payment", "database", "redis", "kafka"}

const pipelineRoute = harness.StripeRoute + `    app_limit: 10s
    on_unknown: retry
`

const pipelineQueue = `
queues:
  kafka:
    %s
    path: /enrol
    secrets: ${QUEUE_SECRET}
    key: {json: /name}
    concurrency: 2
    app_limit: 10s
    on_unknown: retry`

// TestPipeline sends duplicate Stripe events through oncegate to Laravel. The app records a
// payment and queues an enrolment in three ways: Laravel's database and Redis queues, and
// Kafka. Each handler records its event in its own transaction. Every effect must happen once
// while oncegate, its store, PHP-FPM and the workers are killed at random.
func TestPipeline(t *testing.T) {
	t.Parallel()
	r, payments := newLaravelFixture(t, "database"), newFakeKafka(t).newTopic(t, 3)
	victims := r.servePipeline(payments)
	flags := []string{"--tries=0", "--timeout=10"}
	r.env = append(r.env, "KEEP_WORKING=1")
	var workers []*testenv.Process
	for _, queue := range []string{"database", "database", "redis", "redis"} {
		worker := r.worker(append(flags, queue)...)
		workers, victims = append(workers, worker), append(victims, killer(worker))
	}

	// Ensure that some handlers die just before and just after an effect.
	for _, step := range []string{"database/evt_000001 begun", "redis/evt_000002 written", "kafka/evt_000001 begun", "kafka/evt_000002 written"} {
		r.write("storage/kill "+step, "")
		check(t, testenv.Own(filepath.Dir(r.dir+"/storage/kill "+step)))
	}
	events := killWhileSending(r, victims)
	defer r.logMissing(events, payments)
	r.env = append(r.env, "KEEP_WORKING=0")
	for _, worker := range workers {
		worker.Kill(t)
	}
	for _, queue := range []string{"database", "redis"} {
		r.env = append(r.env, "QUEUE_CONNECTION="+queue)
		testenv.EventuallyWithin(t, limit, "the queue is empty", func() bool { return r.worker(flags...).Wait(t, limit) == 0 })
	}
	testenv.EventuallyWithin(t, limit, "all are enrolled", func() bool {
		return r.query(fmt.Sprintf("SELECT count(*) >= %d FROM ledger", len(pipelineEffects)*events)) == "true"
	})
	r.awaitEmpty(payments)
	r.want("SELECT coalesce(string_agg(line, ' '), '') FROM (SELECT line FROM ledger GROUP BY line HAVING count(*) > 1) twice", "")
	for _, effect := range pipelineEffects {
		r.want(fmt.Sprintf("SELECT count(*) FROM ledger WHERE line LIKE '%s/%%'", effect), strconv.Itoa(events))
	}
	r.want("SELECT count(*) FROM failed_jobs", "0")
	t.Logf("%d events, %d kills, %d unknown outcomes, %d possible second runs",
		events, *kills, len(r.gate.Log(`"state":"unknown"`)), len(r.gate.Log(`"second_run":true`)))
}

// logMissing prints oncegate's log lines for each missing effect, if the test has failed.
func (r *laravelFixture) logMissing(events int, payments *topic) {
	if !r.t.Failed() {
		return
	}
	r.t.Logf("%d of Kafka's records are not committed; %v messages are in flight", payments.unfinished(), r.gate.Metric(r.t, "oncegate_queue_in_flight"))
	effects := r.query(ledger)
	for i := range events {
		for _, path := range pipelineEffects {
			if id := fmt.Sprintf("evt_%06d", i); !strings.Contains(effects, path+"/"+id) {
				r.t.Logf("%s/%s is missing:\n%s", path, id, strings.Join(r.gate.Log(id), "\n"))
			}
		}
	}
}

// servePipeline starts the app and oncegate. It returns a function for each server that
// kills and restarts it.
func (r *laravelFixture) servePipeline(payments *topic) []func(*testing.T) {
	payments.settings = ", instance_id: pod-0"
	r.env = append(r.env, "KAFKA="+payments.addr, "TOPIC="+payments.name, "QUEUE_SECRET=whsec_"+base64.StdEncoding.EncodeToString([]byte(r.dir+payments.name)))
	fpm, store := testenv.PHPFPM(r.t, r.pool()), testenv.Redis(r.t)
	r.gate = binary.Serve(r.t, harness.Config{
		Upstream: "fcgi+unix:" + fpm.Socket + "?root=" + r.dir + "/public", Routes: pipelineRoute, Env: r.env,
		Top: "lease: 3s\nnamespace: shop\nstore: " + store.URL + recorded("10s") + fmt.Sprintf(pipelineQueue, payments.source()),
	})
	return []func(*testing.T){killer(r.gate.Process), killer(store.Process), killer(fpm.Process)}
}

// pool returns a PHP-FPM pool with the app's environment.
func (r *laravelFixture) pool() testenv.Pool {
	pool := testenv.Pool{Children: 8, Env: map[string]string{}}
	for _, entry := range r.env {
		name, value, _ := strings.Cut(entry, "=")
		pool.Env[name] = value
	}
	return pool
}

func killer(p *testenv.Process) func(*testing.T) {
	return func(t *testing.T) {
		p.Kill(t)
		p.Start(t)
	}
}

// killWhileSending sends events while it calls random functions from victims, each of which
// kills and restarts a process. It waits for the senders and returns the number of events.
func killWhileSending(r *laravelFixture, victims []func(*testing.T)) (events int) {
	sender := harness.NewSender()
	defer sender.Close()
	// The senders retry, as Stripe does, for as long as any of them makes progress.
	var lastSuccess atomic.Pointer[time.Time]
	lastSuccess.Store(new(time.Now()))
	var sending sync.WaitGroup
	defer sending.Wait()
	for range *kills {
		for range 3 {
			event := harness.NewEvent(events)
			events++
			for range 2 {
				sending.Go(func() {
					for ; time.Since(*lastSuccess.Load()) < limit; time.Sleep(time.Second) {
						if sender.Send(r.t.Context(), r.gate.URL+harness.WebhookPath, event.Delivery()).OK() {
							lastSuccess.Store(new(time.Now()))
							return
						}
					}
					r.t.Errorf("%s was never acknowledged", event.ID)
				})
			}
		}
		time.Sleep(rand.N(600 * time.Millisecond))
		victims[rand.N(len(victims))](r.t)
	}
	return events
}
