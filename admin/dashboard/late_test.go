package dashboard

import (
	"path/filepath"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/deliverylog/sqllog"
)

func TestOverviewListsLateDuplicates(t *testing.T) {
	f := newFixture(t)
	log, err := sqllog.SQLite(filepath.Join(t.TempDir(), "deliveries.db"), sqllog.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	f.service.DeliveryLog = log
	f.put("evt_1", lock.Record{State: lock.StateDone})
	key, now := lock.KeyOf("shop", "stripe", "evt_1"), time.Now()
	err = log.Write(t.Context(), []deliverylog.Entry{
		{ID: deliverylog.ID{1}, Key: key, First: now.Add(-time.Hour), Last: now.Add(-time.Hour), Count: 1, Result: "fresh", Status: 200},
		{ID: deliverylog.ID{2}, Key: key, First: now, Last: now, Count: 1, Result: "replay", Status: 200, Late: true},
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"Late duplicates", "check the order first", "oncegate events retry evt_1 --scope stripe", "then resend the event"} {
		f.shows("/", text)
	}
}
