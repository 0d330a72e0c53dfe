package queue

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// paymentRoutes contains two handlers, of which neither checks for duplicates. The first records a
// payment and queues a job that publishes it. The second enrols the customer.
const paymentRoutes = `app('router')->post('stripe/webhook', function () {
	$id = request()->json('id');
	Ledger::write("$id-payment");
	Ledger::step("$id paid");
	dispatch(new PublishToKafka($id));
	usleep(50_000);
});
app('router')->post('enrol', function () {
	$signed = request()->header('webhook-id').'.'.request()->header('webhook-timestamp').'.'.request()->getContent();
	$signature = hash_hmac('sha256', $signed, base64_decode(substr(env('QUEUE_SECRET'), strlen('whsec_'))), true);
	abort_unless(hash_equals('v1,'.base64_encode($signature), request()->header('webhook-signature', '')), 401);
	$id = request()->json('id');
	Ledger::write("$id-enrolment");
	Ledger::step("$id enrolled");
	usleep(50_000);
});`

const paymentQueue = `
queues:
  enrol:
    %s
    path: /enrol
    secrets: ${QUEUE_SECRET}
    key: {json: /id}
    agent: transaction`

// TestPaymentThroughKafka sends duplicate Stripe events through oncegate to Laravel, and from there
// through Apache Kafka and oncegate to a second handler. Each event must cause one payment and one
// enrolment, without an operator, although every process is killed at random.
func TestPaymentThroughKafka(t *testing.T) {
	t.Parallel()
	k, store := newApacheKafka(t, 1), testenv.Redis(t)
	payments := k.newTopic(t, 3)
	payments.settings = ", instance_id: pod-0"
	r := newLaravelSite(t, paymentRoutes, 8, "KEEP_WORKING=1", "KAFKA="+k.addr, "TOPIC="+payments.name,
		"QUEUE_SECRET=whsec_"+base64.StdEncoding.EncodeToString([]byte(randomText(24))))
	r.gate = binary.Serve(t, harness.Config{
		Upstream: r.url, Env: r.env,
		Routes: harness.StripeRoute + "    agent: transaction\n    lock: {key: {json: /data/object/id}}\n",
		Top:    "lease: 3s\napp_limit: 10s\nstore: " + store.URL + "\nagent_key_file: " + r.dir + "/key" + fmt.Sprintf(paymentQueue, payments.source()),
	})
	// If oncegate is killed just after its first claim and no table exists yet, that event is held.
	testenv.EventuallyWithin(t, limit, "the marker table exists", func() bool {
		var id string
		return r.db.QueryRow("SELECT id FROM oncegate_markers").Scan(&id) == nil
	})
	// Random kills may miss these moments. The last makes the worker publish an event twice.
	for _, step := range []string{"evt_000001 paid", "evt_000002 enrolled", "evt_000003 published"} {
		r.write("storage/kill "+step, "")
	}
	worker := r.start("sh", "-c", "while :; do php artisan queue:work --sleep=0.125 --tries=0; done")

	victims, killed := []*testenv.Process{r.gate.Process, store.Process, r.fpm, worker}, 0
	events := killWhileSending(r.laravelFixture, []func(*testing.T){func(t *testing.T) {
		victim := victims[rand.N(len(victims))]
		if killed++; killed%20 == 8 { // rarely, because it starts slowly
			victim = k.nodes[0].Process
		}
		killer(victim)(t)
	}})
	testenv.EventuallyWithin(t, limit, "all are published", func() bool { return r.query("SELECT count(*) FROM jobs") == "0" })
	r.awaitEmpty(payments)
	for i := range events {
		if got := r.effectsOf(harness.NewEvent(i).ID + "-"); got != "enrolment payment" {
			t.Errorf("event %d has the effects %q", i, got)
		}
	}
	if dead := payments.deadLetters(); dead != nil {
		t.Errorf("dead letters: %q", dead)
	}
}
