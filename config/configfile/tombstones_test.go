package configfile

import (
	"net/http"
	"strings"
	"testing"

	"oncegate/delivery"
	"oncegate/keyextract"
)

func TestDeliveredTombstonesNeedAKey(t *testing.T) {
	load := func(policy, key string) error {
		c, err := Load(writeConfig(t, siteSettings+"queues:\n  q: {path: /q, kafka: {brokers: 'k:9092', topic: t, group: g, tombstones: "+policy+"}, "+key+"}\n"))
		if err == nil && policy == "deliver" {
			header := http.Header{delivery.MessageHeader: {"t/0/7"}, delivery.TombstoneHeader: {"true"}, "Event-Id": {"e"}}
			if _, err := c.Queues[0].Rules.Extract(keyextract.Parse(&delivery.Delivery{Header: header})); err != nil {
				t.Errorf("%s was accepted, but finds no key in a tombstone: %v", key, err)
			}
		}
		return err
	}
	for _, key := range []string{"", "key: {header: Event-Id}", "key: {first: [{header: Event-Id}, {json: /id}]}"} {
		if err := load("deliver", key); err != nil {
			t.Errorf("%q was rejected: %v", key, err)
		}
	}
	for _, key := range []string{"key: {json: /id}", "key: [{header: Type}, {xml: /a/b}]", "key: {digest: body}"} {
		if err := load("skip", key); err != nil {
			t.Errorf("%s without tombstones: %v", key, err)
		}
		err := load("deliver", key)
		if err == nil {
			t.Errorf("%s was accepted", key)
			continue
		}
		_, suggested, found := strings.Cut(strings.TrimSpace(err.Error()), "such as ")
		if !found || load("deliver", suggested) != nil {
			t.Errorf("the error does not suggest a valid key: %v", err)
		}
	}
}
