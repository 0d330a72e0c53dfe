package provider

import (
	"fmt"
	"testing"

	"oncegate/keyextract"
)

func TestEachEventOfABatchIsTaggedWithItsOwnType(t *testing.T) {
	for _, c := range []struct{ preset, body, want string }{
		{"sendgrid", `[{"sg_event_id": "a", "event": "open"}, {"sg_event_id": "b", "event": "bounce"}]`, "[[event=open] [event=bounce]]"},
		{"fastspring", `{"events": [{"id": "a", "type": "one"}, {"id": "b", "type": "two"}]}`, "[[type=one] [type=two]]"},
	} {
		f := get(t, c.preset)
		values, err := f.rules.Extract(keyextract.Parse(f.sample(c.body)))
		if got := fmt.Sprint(values.ItemTags); got != c.want || err != nil {
			t.Errorf("%s: got the tags %s and the error %v, want %s", c.preset, got, err, c.want)
		}
	}
}
