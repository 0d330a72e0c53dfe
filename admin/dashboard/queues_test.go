package dashboard

import (
	"net/url"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin"
	"oncegate/lock"
)

func TestMessageOfAQueueHasNoProvider(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, s := newFixture(t), admin.NewSession(operator, "", time.Hour)
		f.scopes[0].FromQueues = true
		form := url.Values{"event": {f.put("msg_1", lock.Record{State: lock.StateUnknown})}, "action": {"retry"}, "reason": {"r"}}
		check := func(page string) {
			t.Helper()
			f.shows(page, "ublish the message again")
			f.omits(page, "from the provider")
		}
		check(previewURL(form))
		check(f.post(s, "/decide", form))
		check(f.eventPath("msg_1"))
	})
}
