package dashboard

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

func TestAuditLogPagesShowEveryEntryOnce(t *testing.T) {
	const entries = 250
	f := newFixture(t)
	f.log("evt_1", deliverylog.Entry{})
	var decisions []deliverylog.Entry
	for i := range entries {
		e := deliverylog.Entry{Key: lock.Key{Namespace: "shop"}, Result: "pause", Details: deliverylog.Details{Why: fmt.Sprint("reason", i)}}
		decisions = append(decisions, deliverylog.NewDecision(e))
	}
	if err := f.service.DeliveryLog.Write(t.Context(), decisions); err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	for target := "/audit"; ; target = f.linkOn(target, "Show older entries") {
		page := f.get(target)
		for _, reason := range regexp.MustCompile(`reason\d+`).FindAllString(page, -1) {
			if seen[reason] {
				t.Fatalf("%s repeats %s", target, reason)
			}
			seen[reason] = true
		}
		if !strings.Contains(page, "Show older entries") {
			break
		}
	}
	if len(seen) != entries {
		t.Errorf("the pages show %d entries, want %d", len(seen), entries)
	}
}
