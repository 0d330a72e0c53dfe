package proxy_test

import (
	"maps"
	"strings"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
)

func TestEachEventOfABatchIsStoredWithItsOwnTags(t *testing.T) {
	t.Parallel()
	const body = `{"events":[{"id":"a","order":1},{"id":"b"},{"id":"c","order":3}]}`
	want := map[string]string{"a": "order=1", "b": "", "c": "order=3"}
	for mode, result := range map[string]string{"enforce": "fresh", "inbox": "accepted", "observe": "observed"} {
		t.Run(mode, func(t *testing.T) {
			f := newFixture(t, newApp(t), newMem(), acmeRoute("mode: "+mode+"\neach: /events\nkey: {json: /id}\ntags: {order: {json: /events/0/order}}"))
			f.expect(f.acme(body), 200, result)

			testenv.Eventually(t, "the events have claims", func() bool { return f.records() == len(want) })
			claims, err := f.store.List(t.Context(), lock.Filter{Namespace: "shop", Scope: "acme"}, lock.Cursor{}, len(want))
			if err != nil {
				t.Fatal(err)
			}
			got := map[string]string{}
			for _, claim := range claims {
				got[claim.Text] = strings.Join(claim.Tags, " ")
			}
			if !maps.Equal(got, want) {
				t.Errorf("the claims have the tags %q, want %q", got, want)
			}

			f.deliveryLog.find(t, len(want))
			if got := f.deliveryLog.tags(); !maps.Equal(got, want) {
				t.Errorf("the delivery log has the tags %q, want %q", got, want)
			}
		})
	}
}

// tags returns the tags of the logged deliveries, by event key.
func (s *logStore) tags() map[string]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	tags := map[string]string{}
	for _, e := range s.rows {
		tags[e.Text] = strings.Join(e.Tags, " ")
	}
	return tags
}
