package keyextract_test

import (
	"net/http"
	"reflect"
	"testing"

	"oncegate/delivery"
	"oncegate/keyextract"
)

func TestEachEventOfBatchHasItsOwnTags(t *testing.T) {
	rules, err := keyextract.Compile(keyextract.Spec{
		Each: "/events",
		Key:  []keyextract.Selector{{JSON: "/id"}},
		Tags: map[string]keyextract.Selector{"type": {JSON: "/events/0/type"}, "hook": {JSON: "/hook"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	body := `{"hook":"h","events":[{"id":"a","type":"paid"},{"id":"a","type":"paid"},{"id":"b"},{"id":"c","type":"failed"}]}`
	v, err := rules.Extract(keyextract.Parse(&delivery.Delivery{Header: http.Header{"Content-Type": {"application/json"}}, Body: []byte(body)}))
	if err != nil {
		t.Fatal(err)
	}
	want := [][]string{{"hook=h", "type=paid"}, {"hook=h"}, {"hook=h", "type=failed"}}
	if !reflect.DeepEqual(v.ItemTags, want) {
		t.Errorf("got the tags %q, want %q", v.ItemTags, want)
	}
}
