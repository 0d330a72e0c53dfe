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
	f, payments := newLaravelFixture(t, "database"), newFakeKafka(t).newTopic(t, 3)
	victims := f.servePipeline(payments)
	flags := []string{"--tries=0", "--timeout=10"}
	f.env = append(f.env, "KEEP_WORKING=1")
	var workers []*testenv.Process
	for _, queue := range []string{"database", "database", "redis", "redis"} {
		worker := f.worker(append(flags, queue)...)
		workers, victims = append(workers, worker), append(victims, killer(worker))
	}

	// Ensure that some handlers die just before and just after an effect.
	for _, step := range []string{"database/evt_000001 begun", "redis/evt_000002 written", "kafka/evt_000001 begun", "kafka/evt_000002 written"} {
		f.write("storage/kill "+step, "")
		check(t, testenv.Own(filepath.Dir(f.dir+"/storage/kill "+step)))
	}
	events := killWhileSending(f, victims)
	defer f.logMissing(events, payments)
	f.env = append(f.env, "KEEP_WORKING=0")
	for _, worker := range workers {
		worker.Kill(t)
	}
	for _, queue := range []string{"database", "redis"} {
		f.env = append(f.env, "QUEUE_CONNECTION="+queue)
		testenv.EventuallyWithin(t, limit, "the queue is empty", func() bool { return f.worker(flags...).Wait(t, limit) == 0 })
	}
	testenv.EventuallyWithin(t, limit, "all are enrolled", func() bool {
		return f.query(fmt.Sprintf("SELECT count(*) >= %d FROM ledger", len(pipelineEffects)*events)) == "true"
	})
	f.awaitEmpty(payments)
	f.want("SELECT coalesce(string_agg(line, ' '), '') FROM (SELECT line FROM ledger GROUP BY line HAVING count(*) > 1) twice", "")
	for _, effect := range pipelineEffects {
		f.want(fmt.Sprintf("SELECT count(*) FROM ledger WHERE line LIKE '%s/%%'", effect), strconv.Itoa(events))
	}
	f.want("SELECT count(*) FROM failed_jobs", "0")
	t.Logf("%d events, %d kills, %d unknown outcomes, %d possible second runs",
		events, *kills, len(f.gate.Log(`"state":"unknown"`)), len(f.gate.Log(`"second_run":true`)))
}

// logMissing prints oncegate's log lines for each missing effect, if the test has failed.
func (f *laravelFixture) logMissing(events int, payments *topic) {
	if !f.t.Failed() {
		return
	}
	f.t.Logf("%d of Kafka's records are not committed; %v messages are in flight", payments.unfinished(), f.gate.Metric(f.t, "oncegate_queue_in_flight"))
	effects := f.query(ledger)
	for i := range events {
		for _, path := range pipelineEffects {
			if id := fmt.Sprintf("evt_%06d", i); !strings.Contains(effects, path+"/"+id) {
				f.t.Logf("%s/%s is missing:\n%s", path, id, strings.Join(f.gate.Log(id), "\n"))
			}
		}
	}
}

// servePipeline starts the app and oncegate. It returns a function for each server that
// kills and restarts it.
func (f *laravelFixture) servePipeline(payments *topic) []func(*testing.T) {
	payments.settings = ", instance_id: pod-0"
	f.env = append(f.env, "KAFKA="+payments.addr, "TOPIC="+payments.name, "QUEUE_SECRET=whsec_"+base64.StdEncoding.EncodeToString([]byte(f.dir+payments.name)))
	fpm, store := testenv.PHPFPM(f.t, f.pool()), testenv.Redis(f.t)
	f.gate = binary.Serve(f.t, harness.Config{
		Upstream: "fcgi+unix:" + fpm.Socket + "?root=" + f.dir + "/public", Routes: pipelineRoute, Env: f.env,
		Top: "lease: 3s\nnamespace: shop\nstore: " + store.URL + recorded("10s") + fmt.Sprintf(pipelineQueue, payments.source()),
	})
	return []func(*testing.T){killer(f.gate.Process), killer(store.Process), killer(fpm.Process)}
}

// pool returns a PHP-FPM pool with the app's environment.
func (f *laravelFixture) pool() testenv.Pool {
	pool := testenv.Pool{Children: 8, Env: map[string]string{}}
	for _, entry := range f.env {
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
func killWhileSending(f *laravelFixture, victims []func(*testing.T)) (events int) {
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
						if sender.Send(f.t.Context(), f.gate.URL+harness.WebhookPath, event.Delivery()).OK() {
							lastSuccess.Store(new(time.Now()))
							return
						}
					}
					f.t.Errorf("%s was never acknowledged", event.ID)
				})
			}
		}
		time.Sleep(rand.N(600 * time.Millisecond))
		victims[rand.N(len(victims))](f.t)
	}
	return events
}
