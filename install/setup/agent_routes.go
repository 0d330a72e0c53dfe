package setup

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"oncegate/admin/doctor"
	"oncegate/config"
	"oncegate/internal/strictyaml"
	"oncegate/transport/agentproto"
)

// setAgent returns the configuration text with the agent turned on for each enforced route that
// can use it. Unless this command line has --agent, it keeps the choices that the user made in
// the text.
func (p *Plan) setAgent(text string) (string, error) {
	c, err := p.load(text)
	if err != nil {
		return "", err
	}
	// Keep the key even if the agent is turned off. oncegate needs it to read the markers of
	// claims that are still in doubt.
	if p.hasAgent() {
		if text, err = setSetting(text, p.host.keyFile(), "agent_key_file"); err != nil {
			return "", err
		}
	}
	explicit := p.given.Agent != ""
	for _, route := range c.Routes {
		switch {
		case p.given.Agent == agentproto.Off && route.Agent.On():
			if text, err = setSetting(text, string(agentproto.Off), "routes", route.Name, "agent"); err != nil {
				return "", err
			}
		case p.agentFailure != nil:
			p.recordAgentFailure(text, route)
		case p.agent == nil:
		case !explicit && route.Agent != "":
		case acceptsForgeries(route):
			p.note(doctor.Skipped, "agent", route.Name, "runs without the agent, because oncegate cannot tell its events from forgeries", "")
		case !route.Enforced():
			p.note(doctor.Skipped, "agent", route.Name, "the route is not enforced, so its agent setting is unchanged", "")
		case !explicit && route.OnUnknown != config.UnknownRetry:
			// The agent would run failed events again that the user has chosen to stop.
			p.note(doctor.Skipped, "agent", route.Name, "runs without the agent, because you chose on_unknown: "+string(route.OnUnknown), "to use the agent anyway, add --agent track")
		default:
			text = p.setRouteAgent(text, route)
		}
	}
	return text, nil
}

// recordAgentFailure saves the reason why the agent cannot be loaded, for [Site.Check]. It saves
// nothing for Octane, or for a route that could not use a working agent either.
func (p *Plan) recordAgentFailure(text string, route *config.Route) {
	if errors.Is(p.agentFailure, errAppServer) {
		return
	}
	working := *p
	working.agent = &agentPlan{key: newKey()}
	if _, err := working.withAgent(text, route, agentproto.Track); err == nil {
		p.AgentFailures[route.Name] = p.agentFailure.Error()
	}
}

// acceptsForgeries reports whether anyone can send the route an event.
func acceptsForgeries(route *config.Route) bool {
	return route.Run == config.RunTurns || route.MaxDailyEvents > 0
}

// setRouteAgent turns the agent on for one route. A route that cannot use transactions is tracked,
// and one that cannot be tracked is left unchanged. The report gives the reasons.
func (p *Plan) setRouteAgent(text string, route *config.Route) string {
	for _, mode := range slices.Compact([]agentproto.Mode{p.agent.mode, agentproto.Track}) {
		next, err := p.withAgent(text, route, mode)
		if err == nil {
			return next
		}
		reason, advice, _ := strings.Cut(err.Error(), "; ")
		p.note(doctor.Warning, "agent", route.Name, "runs without agent: "+string(mode)+", because "+reason, advice)
	}
	return text
}

// withAgent returns the configuration text with one route changed to use the agent, or an error
// that explains why the route cannot.
func (p *Plan) withAgent(text string, route *config.Route, mode agentproto.Mode) (string, error) {
	if route.Upstream.Address != p.Inner {
		return "", errors.New("it has its own upstream")
	}
	if err := p.checkPathRules(route); err != nil {
		return "", err
	}
	if mode == agentproto.Track && route.Preset != nil && route.Preset.Retries.OneEventDisables && route.Handling != config.HandleInbox {
		return "", errors.New("a held event could make " + route.Preset.Title + " disable the webhook")
	}
	needsInbox := mode == agentproto.Transaction && route.Handling != config.HandleInbox
	if needsInbox && p.given.Mode == "" && p.given.Agent == "" && p.configIsEdited() {
		return "", errors.New("that would change its mode to inbox; to allow that, add --agent transaction")
	}
	text, err := setSetting(text, p.host.keyFile(), "agent_key_file")
	if err == nil {
		text, err = setSetting(text, string(mode), "routes", route.Name, "agent")
	}
	if err == nil && mode == agentproto.Transaction {
		// Transactions run one at a time, so events need somewhere to wait.
		text, err = setSetting(text, "inbox", "routes", route.Name, "mode")
	}
	if err == nil {
		_, err = p.load(text)
	}
	if errs, ok := errors.AsType[strictyaml.Errors](err); ok {
		// The error's advice is about the text that init tried, which the user never sees.
		reason, _, _ := strings.Cut(errs[0].Msg, "; ")
		return "", fmt.Errorf("%s %s", strings.TrimPrefix(errs[0].Field, "routes."+route.Name+"."), reason)
	}
	return text, err
}

// willUseTransactions reports whether setAgent will give a route of the text agent: transaction.
func (p *Plan) willUseTransactions(text string, route *config.Route) bool {
	if p.agent == nil || p.agent.mode != agentproto.Transaction {
		return false
	}
	_, err := p.withAgent(text, route, agentproto.Transaction)
	return err == nil
}

// checkAgentRoutes returns an error if an edited configuration uses the agent on a route that has
// its own rules in a web server.
func (p *Plan) checkAgentRoutes() error {
	for _, route := range p.Config.Routes {
		if !route.Agent.On() || route.Upstream.Address != p.Inner {
			continue
		}
		if err := p.checkPathRules(route); err != nil {
			return fmt.Errorf("route %s cannot use the agent: %w, or set agent: off on the route", route.Name, err)
		}
	}
	return nil
}
