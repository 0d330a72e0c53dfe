package queue

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"oncegate/internal/testenv"
)

var sqsTests = map[string]func(*consumeFixture, *elasticMQ){
	"running message stays invisible": testRunningMessageStaysInvisible,
	"visibility timeout":              testFailureWaitsForVisibilityTimeout,
	"outage uses no receive":          testOutageUsesNoReceive,
	"SNS without a redrive policy":    testSNSWithoutRedrivePolicy,
	"order": func(r *consumeFixture, s *elasticMQ) {
		testHeldMessageKeepsOrderAcrossRestart(r, s.create(r.t, queueName()+".fifo", 5))
	},
}

// A second receive would move the message to the dead-letter queue.
func testRunningMessageStaysInvisible(r *consumeFixture, s *elasticMQ) {
	const lease = 9 * time.Second
	q := s.create(r.t, queueName(), 1)
	r.store = fmt.Sprint("lease: ", lease)
	awaitPause, resume := r.pauseAt("slow")
	q.publish(event("slow"))
	r.add("enrol", q, "app_limit: 10m").consume()
	awaitPause()
	time.Sleep(2 * lease)
	resume()
	r.awaitEmpty(q)
	r.wantEffects("slow")
	r.wantDeadLetters(q, 0)
}

func testFailureWaitsForVisibilityTimeout(r *consumeFixture, s *elasticMQ) {
	q := s.create(r.t, queueName(), 5)
	q.set("VisibilityTimeout", "6")
	var failedAt atomic.Pointer[time.Time]
	r.around = func(_ string, effect func()) int {
		if failedAt.CompareAndSwap(nil, new(time.Now())) {
			return http.StatusInternalServerError
		}
		if waited := time.Since(*failedAt.Load()); waited < 6*time.Second {
			r.t.Errorf("the retry came after %v, before the visibility timeout", waited)
		}
		effect()
		return http.StatusOK
	}
	q.publish(event("a"))
	r.add("enrol", q).consume()
	r.awaitEffects(1)
}

func testOutageUsesNoReceive(r *consumeFixture, s *elasticMQ) {
	q := s.create(r.t, queueName(), 1)
	r.maintenance.Store(true)
	q.publish(event("a"))
	r.add("enrol", q, "tries: 1").consume()
	testenv.EventuallyWithin(r.t, limit, "several attempts have failed", func() bool { return r.gate.Metric(r.t, "oncegate_deliveries_total", "result=failed") > 3 })
	r.maintenance.Store(false)
	r.awaitEmpty(q)
	r.wantEffects("a")
	r.wantDeadLetters(q, 0)
}

func testSNSWithoutRedrivePolicy(r *consumeFixture, s *elasticMQ) {
	q := s.create(r.t, queueName(), 0)
	q.settings = ", unwrap: sns"
	r.checkBrokers(q, 0, "no redrive policy")
	notification := message{body: fmt.Sprintf(`{"Type":"Notification","MessageId":"22b80b92","Subject":"Paid","Message":%q,`+
		`"MessageAttributes":{"tenant":{"Type":"String","Value":"7"}}}`, event("a").body)}
	q.publish(notification, notification, event("raw"))
	r.add("enrol", q).consume()
	r.awaitEmpty(q)
	r.awaitOutcome("parked", 1)
	r.wantEffects("a")
	if got := r.request("a"); got.body != event("a").body || got.Get("Tenant") != "7" || got.Get("X-Amz-Sns-Subject") != "Paid" {
		r.t.Error(got)
	}
}
