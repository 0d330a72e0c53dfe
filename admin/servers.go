package admin

import (
	"context"
	"slices"

	"oncegate/telemetry/fleet"
)

// hideOnlyServer removes the server's name from a timeline if the site has no other server.
func (svc *Service) hideOnlyServer(ctx context.Context, timeline []TimelineEntry) {
	var only string
	for i := range timeline {
		switch server := timeline[i].Server; {
		case only == "":
			only = server
		case server != "" && server != only:
			return
		}
	}
	if only == "" {
		return
	}
	replicas, err := svc.Shared().Replicas(ctx)
	if err != nil || slices.ContainsFunc(replicas, func(r fleet.Replica) bool { return r.Host != only }) {
		return
	}
	for i := range timeline {
		timeline[i].Server = ""
	}
}
