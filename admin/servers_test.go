package admin

import (
	"log/slog"
	"slices"
	"testing"

	"oncegate/lock/store/memstore"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/fleet"
)

func TestDeliveriesNameTheirServerIfThereAreSeveral(t *testing.T) {
	for name, c := range map[string]struct{ listed, logged, want []string }{
		"one server":            {listed: []string{"web1", "web1"}, logged: []string{"web1", "", "web1"}, want: []string{"", "", ""}},
		"one of two handled it": {listed: []string{"web1", "web2"}, logged: []string{"web1"}, want: []string{"web1"}},
		"a removed server":      {listed: []string{"web1"}, logged: []string{"web1", "web2"}, want: []string{"web1", "web2"}},
	} {
		svc := &Service{Store: memstore.New(), Namespace: "shop"}
		for _, host := range c.listed {
			m := fleet.NewMember(svc.Shared(), fleet.MemberOptions{
				Host: host, Counter: &fleet.Counter{}, Log: slog.New(slog.DiscardHandler),
				Load:     func() fleet.Load { return fleet.Load{} },
				Rejected: func() []deliverylog.RejectionSample { return nil },
			})
			if err := m.Leave(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		var timeline []TimelineEntry
		for _, server := range c.logged {
			timeline = append(timeline, TimelineEntry{Details: deliverylog.Details{Server: server}})
		}
		svc.hideOnlyServer(t.Context(), timeline)
		var got []string
		for _, e := range timeline {
			got = append(got, e.Server)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got the servers %q, want %q", name, got, c.want)
		}
	}
}
