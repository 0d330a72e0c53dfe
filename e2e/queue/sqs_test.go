package queue

import (
	"fmt"
	"testing"
)

func TestSQSKeepsARunningMessageInvisible(t *testing.T) {
	t.Parallel()
	r, q := newConsumeFixture(t), newSQS(t).create("enrol", 1000)
	r.store = "lease: 3s"
	awaitPause, resume := r.pauseAt("slow")
	q.publish(event("slow"))
	r.add("enrol", q, "app_limit: 10m").consume()
	awaitPause()
	eventually(t, "the visibility timeout has been extended several times", func() bool {
		q.mu.Lock()
		defer q.mu.Unlock()
		return q.renewals > 3
	})
	resume()
	r.awaitEmpty(q)
	r.wantEffects("slow")
}

func TestSQSRedrivePolicyIsRemoved(t *testing.T) {
	t.Parallel()
	r, q := newConsumeFixture(t), newSQS(t).create("enrol", 1000)
	r.breakApp()
	awaitOutput(t, r.add("enrol", q, "tries: 1").consume().Process, "consuming")
	q.mu.Lock()
	q.maxReceives = 0
	q.mu.Unlock()
	q.publish(event("a"))
	r.awaitOutcome("parked", 1)
}

func TestSQSFromSNSWithoutARedrivePolicy(t *testing.T) {
	t.Parallel()
	r, q := newConsumeFixture(t), newSQS(t).create("enrol", 0)
	q.settings = ", unwrap: sns"
	r.checkBrokers(q, 0, "no redrive policy")
	notification := message{body: fmt.Sprintf(`{"Type":"Notification","MessageId":"22b80b92","Message":%q,"MessageAttributes":{"tenant":{"Type":"String","Value":"7"}}}`, event("a").body)}
	q.publish(notification, notification, event("raw"))
	r.add("enrol", q).consume()
	r.awaitEmpty(q)
	r.awaitOutcome("parked", 1)
	r.wantEffects("a")
	if got := r.request("a"); got.body != event("a").body || got.Get("Tenant") != "7" {
		t.Error(got)
	}
}
