package kafkasource

import (
	"testing"
	"time"
)

func TestEffectiveRetention(t *testing.T) {
	const day, week, limit = 24 * time.Hour, "604800000", "9223372036854775807"
	for _, c := range []struct {
		retention, segment string
		want               time.Duration
	}{
		{week, week, 14 * day},
		{week, "86400000", 8 * day},
		{week, "", 14 * day},
		{"-1", week, -1},
		{week, "-1", -1},
		{week, limit, -1},
		{limit, limit, -1},
		{"9223372036854", week, -1},
	} {
		got, err := effectiveRetention(map[string]string{"cleanup.policy": "delete", "retention.ms": c.retention, "segment.ms": c.segment})
		if got != c.want || err != nil {
			t.Errorf("%+v: got %s, %v", c, got, err)
		}
	}
}
