package setup

import (
	"context"
	"fmt"
	"slices"

	"oncegate/admin/doctor"
	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/install/setup/phpapp"
)

// A route that only takes turns has no claims. It would run a held event again on that event's next
// delivery, and an operator could not retry the event. A route therefore keeps its event keys until
// its events are finished.

// UnfinishedStatuses lists the statuses of the events that [Host.HasUnfinished] looks for.
const UnfinishedStatuses = "pending,failed,unknown,held,dead"

// hasKeys reports whether the named route has event keys before Apply.
func (p *Plan) hasKeys(route string) bool {
	now, err := configfile.Load(configfile.Options{Path: p.host.configFile(), EnvFile: p.host.envFile()}, configfile.SectionFile)
	if err != nil {
		return false // the site is new, or the plan repairs its file
	}
	return slices.ContainsFunc(now.Routes, func(r *config.Route) bool { return r.Name == route && r.UsesKeys() })
}

// mustKeepKey reports whether a webhook has a route with event keys that may still have unfinished
// events.
func (p *Plan) mustKeepKey(ctx context.Context, w phpapp.Webhook) bool {
	endpoints := p.Endpoints[address(w.Hosts, w.Path)]
	if len(endpoints) == 0 || !p.hasKeys(endpoints[0].Route) {
		return false
	}
	route := endpoints[0].Route
	unfinished, err := p.host.HasUnfinished(ctx, p.host.configFile(), route)
	if err == nil && !unfinished {
		return false
	}
	reason := "it has unfinished events"
	if err != nil {
		reason = "its events could not be read: " + err.Error()
	}
	p.note(doctor.Warning, "key", route, "still counts equal bodies as one event, because "+reason, finishAdvice(route))
	return true
}

// checkNewTurns warns about the protection that a route loses when it changes to taking turns. It
// returns an error if such a route has unfinished events.
func (p *Plan) checkNewTurns(ctx context.Context) error {
	for _, route := range p.Config.Routes {
		if route.Run != config.RunTurns || !p.hasKeys(route.Name) {
			continue
		}
		unfinished, err := p.host.HasUnfinished(ctx, p.host.configFile(), route.Name)
		if err != nil {
			return fmt.Errorf("%s cannot change to taking turns, because its events could not be read: %w", route.Name, err)
		}
		if unfinished {
			return fmt.Errorf("%s cannot change to taking turns, because its unfinished events could then be neither held nor retried; %s",
				route.Name, finishAdvice(route.Name))
		}
		p.note(doctor.Warning, "route", route.Name, "changes to only taking turns: it loses its signature check, its agent and any inbox, "+
			"and done events run again if they are redelivered", "to keep these, describe the sender in a provider file; see docs/reference/init.md#finding-webhooks")
	}
	return nil
}

func finishAdvice(route string) string {
	return "retry or mark as done each event of `oncegate events list --scope " + route + " --status " + UnfinishedStatuses + "`, and run init again"
}
