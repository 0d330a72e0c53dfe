package admin_test

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/outcome"
)

func totalOf(t *testing.T, hours func(context.Context, time.Time, time.Time) ([]fleet.Hour, error)) admin.Figures {
	t.Helper()
	svc, _, _ := newService(t)
	svc.Hours = hours
	report, err := svc.Report(t.Context(), time.Hour, 0)
	if err != nil {
		t.Fatal(err)
	}
	return report.Total
}

func TestEachDeliveryIsInExactlyOneFigure(t *testing.T) {
	svc, _, _ := newService(t)
	var counter fleet.Counter
	hours := fleet.NewMember(svc.Shared(), fleet.MemberOptions{Counter: &counter}).Hours
	for _, result := range outcome.Results() {
		for _, report := range []outcome.Report{{}, {Duplicate: true}, {Duplicate: true, SecondRun: true}, {ByOperator: true}, {FromInbox: true}} {
			report.Route = "stripe"
			report.Result = result
			counter.Count(&report)
		}
	}
	f := totalOf(t, hours)
	sum := f.Ran + f.Stopped + f.Avoided + f.Stored + f.Passed + f.Rejected + f.Failed
	if want := int64(3 * len(outcome.Results())); f.Deliveries != want || sum != want {
		t.Errorf("got %d deliveries, and figures that add up to %d; want %d", f.Deliveries, sum, want)
	}
}

func TestStoredTotalsOfFormat1StillOpen(t *testing.T) {
	const stored = `{"routes":{"stripe":{"results":{"accepted":40,"failed":1},"duplicates":20,"stored":20,"attempts":{"fresh":7},"effects":[20,0,0,0]}}}`
	f := totalOf(t, func(context.Context, time.Time, time.Time) ([]fleet.Hour, error) {
		hours := make([]fleet.Hour, 1)
		return hours, json.Unmarshal([]byte(stored), &hours[0])
	})
	if f.Deliveries != 41 || f.Stored != 20 || f.Stopped != 20 || f.Failed != 1 || f.Finished != 7 {
		t.Errorf("got %+v, want 41 deliveries: 20 stored, 20 stopped and 1 failed, and 7 finished events", f)
	}
}
