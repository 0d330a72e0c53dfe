package keyextract_test

import (
	"fmt"
	"net/http"
	"net/url"
	"testing"

	"oncegate/delivery"
	"oncegate/keyextract"
)

func TestEachEventOfBatchHasItsOwnTags(t *testing.T) {
	type tags = map[string]keyextract.Selector
	for _, c := range []struct {
		name, each, contentType, body string
		tags                          tags
		want                          string
	}{
		{
			name: "with a tag of the whole delivery, a copy and an absent value",
			each: "/events",
			body: `{"hook":"h","events":[{"id":"a","type":"paid"},{"id":"a","type":"paid"},{"id":"b"},{"id":"c","type":"failed"}]}`,
			tags: tags{"type": {JSON: "/events/0/type"}, "hook": {JSON: "/hook"}},
			want: "[[hook=h type=paid] [hook=h] [hook=h type=failed]]",
		},
		{
			name: "alternatives",
			each: "#",
			body: `[{"id":"a","order":1},{"id":"b","cart":2}]`,
			tags: tags{"order": {First: []keyextract.Selector{{JSON: "/0/order"}, {JSON: "/0/cart"}}}},
			want: "[[order=1] [order=2]]",
		},
		{
			name: "a condition",
			each: "#",
			body: `[{"id":"a","kind":"refund","of":1},{"id":"b","kind":"order","of":2}]`,
			tags: tags{"order": {JSON: "/0/of", When: &keyextract.Condition{All: []keyextract.Condition{{JSON: "/0/kind", In: []string{"order"}}}}}},
			want: "[[] [order=2]]",
		},
		{
			name: "nested arrays",
			each: "/entry/*/changes",
			body: `{"entry":[{"changes":[{"id":"a","field":"feed"}]},{"changes":[{"id":"b","field":"name"}]}]}`,
			tags: tags{"type": {JSON: "/entry/0/changes/0/field"}},
			want: "[[type=feed] [type=name]]",
		},
		{
			name:        "a form",
			each:        "form:events",
			contentType: "application/x-www-form-urlencoded",
			body:        url.Values{"events": {`[{"id":"a","type":"open"},{"id":"b","type":"click"}]`}, "hooks": {`[{"id":"h"}]`}}.Encode(),
			tags:        tags{"type": {Form: "events", JSON: "/0/type"}, "hook": {Form: "hooks", JSON: "/0/id"}},
			want:        "[[hook=h type=open] [hook=h type=click]]",
		},
		{
			name:        "XML",
			each:        "xml:/list/event",
			contentType: "text/xml",
			body:        `<list><event><id>a</id><order>1</order></event><event><id>b</id><order>2</order></event></list>`,
			tags:        tags{"order": {XML: "/list/event/order"}},
			want:        "[[order=1] [order=2]]",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			key := keyextract.Selector{JSON: "/id"}
			if c.contentType == "text/xml" {
				key = keyextract.Selector{XML: "/id"}
			}
			rules := compile(t, keyextract.Spec{Each: c.each, Key: []keyextract.Selector{key}, Tags: c.tags})
			d := &delivery.Delivery{Header: http.Header{"Content-Type": {c.contentType}}, Body: []byte(c.body)}
			v, err := rules.Extract(keyextract.Parse(d))
			if err != nil {
				t.Fatal(err)
			}
			if got := fmt.Sprint(v.ItemTags); got != c.want {
				t.Errorf("got the tags %s, want %s", got, c.want)
			}
		})
	}
}
