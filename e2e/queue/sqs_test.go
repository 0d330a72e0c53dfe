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
	"order": func(f *consumeFixture, e *elasticMQ) {
		testHeldMessageKeepsOrderAcrossRestart(f, e.create(f.t, queueName()+".fifo", 5))
	},
}

// A second receive would move the message to the dead-letter queue.
func testRunningMessageStaysInvisible(f *consumeFixture, e *elasticMQ) {
	const lease = 9 * time.Second
	q := e.create(f.t, queueName(), 1)
	f.store = fmt.Sprint("lease: ", lease)
	awaitPause, resume := f.pauseAt("slow")
	q.publish(event("slow"))
	f.add("enrol", q, "app_limit: 10m").consume()
	awaitPause()
	time.Sleep(2 * lease)
	resume()
	f.awaitEmpty(q)
	f.wantEffects("slow")
	f.wantDeadLetters(q, 0)
}

func testFailureWaitsForVisibilityTimeout(f *consumeFixture, e *elasticMQ) {
	q := e.create(f.t, queueName(), 5)
	q.set("VisibilityTimeout", "6")
	var failedAt atomic.Pointer[time.Time]
	f.around = func(_ string, effect func()) int {
		if failedAt.CompareAndSwap(nil, new(time.Now())) {
			return http.StatusInternalServerError
		}
		if waited := time.Since(*failedAt.Load()); waited < 6*time.Second {
			f.t.Errorf("the retry came after %v, before the visibility timeout", waited)
		}
		effect()
		return http.StatusOK
	}
	q.publish(event("a"))
	f.add("enrol", q).consume()
	f.awaitEffects(1)
}

func testOutageUsesNoReceive(f *consumeFixture, e *elasticMQ) {
	q := e.create(f.t, queueName(), 1)
	f.downUntil.Store(5)
	q.publish(event("a"))
	f.add("enrol", q, "tries: 1").consume()
	testenv.EventuallyWithin(f.t, limit, "several attempts have failed", func() bool { return f.gate.Metric(f.t, "oncegate_deliveries_total", "result=failed") > 3 })
	f.awaitEmpty(q)
	f.wantEffects("a")
	f.wantDeadLetters(q, 0)
}

func testSNSWithoutRedrivePolicy(f *consumeFixture, e *elasticMQ) {
	q := e.create(f.t, queueName(), 0)
	q.settings = ", unwrap: sns"
	f.checkBrokers(q, 0, "no redrive policy")
	notification := message{body: fmt.Sprintf(`{"Type":"Notification","MessageId":"22b80b92","Subject":"Paid","Message":%q,`+
		`"MessageAttributes":{"tenant":{"Type":"String","Value":"7"}}}`, event("a").body)}
	q.publish(notification, notification, event("raw"))
	f.add("enrol", q).consume()
	f.awaitEmpty(q)
	f.awaitOutcome("parked", 1)
	f.wantEffects("a")
	if got := f.request("a"); got.body != event("a").body || got.Get("Tenant") != "7" || got.Get("X-Amz-Sns-Subject") != "Paid" {
		f.t.Error(got)
	}
}
