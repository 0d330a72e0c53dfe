package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"oncegate/admin/doctor"
	"oncegate/engine"
	"oncegate/internal/sleep"
	"oncegate/transport/agentproto"
)

// prepareAgent makes PHP's user the owner of the agent's key, and checks that PHP can read
// the agent. If PHP-FPM or Apache will be reloaded, it also validates their configuration. Call
// it after writing the files and before reloading any service.
func (p *Plan) prepareAgent(ctx context.Context) error {
	if p.agent == nil {
		return nil
	}
	if err := run(ctx, "chown", "--no-dereference", "--", p.agent.php.user, p.host.keyFile()); err != nil {
		return err
	}
	// Check the permissions again, because Apply may just have created the site's configuration
	// folder under a umask that keeps PHP out.
	if err := p.host.checkAgentReadable(); err != nil || !p.agent.reload {
		return err
	}
	return p.testAgentUnits(ctx)
}

// isActive reports whether a systemd unit is running. An inactive unit cannot be reloaded, and
// may belong to a PHP version that has been uninstalled.
func isActive(ctx context.Context, unit string) bool {
	return run(ctx, "systemctl", "is-active", unit) == nil
}

func (r record) runningAgentUnits(ctx context.Context) []string {
	return slices.DeleteFunc(slices.Clone(r.AgentUnits), func(unit string) bool { return !isActive(ctx, unit) })
}

// testAgentUnits validates the configuration of each running PHP server that loads the agent.
func (r record) testAgentUnits(ctx context.Context) (err error) {
	for _, unit := range r.runningAgentUnits(ctx) {
		if unit == apacheUnit {
			err = run(ctx, "apache2ctl", "-t")
		} else {
			err = record{FPM: unit}.testFPM(ctx)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r record) reloadAgentUnits(ctx context.Context) error {
	for _, unit := range r.runningAgentUnits(ctx) {
		if err := run(ctx, "systemctl", "reload", unit); err != nil {
			return err
		}
	}
	return nil
}

func (p *Plan) reloadsAgent() bool { return p.agent != nil && p.agent.reload }

// loadAgent reloads PHP and checks that the agent works, before any webhook depends on it.
//
// The check uses the loopback copy of the site, so nginx must be reloaded too. That reload must not
// send new webhooks to oncegate yet: if the check failed and init rolled back, events in the inbox
// would never be delivered. loadAgent therefore restores the previous version of the nginx snippet
// that routes webhooks, until the check is over.
func (p *Plan) loadAgent(ctx context.Context) error {
	if !p.reloadsAgent() {
		return nil
	}
	if err := p.reloadAgentUnits(ctx); err != nil {
		return err
	}
	snippet := p.changes[slices.IndexFunc(p.changes, func(c change) bool { return c.path == p.host.snippet() })]
	emptyFile := content{Mode: snippet.to.Mode}
	toPrevious := changes{{snippet.path, snippet.to, cmp.Or(snippet.from, emptyFile)}}
	if err := toPrevious.apply(); err != nil {
		return err
	}
	err := run(ctx, "systemctl", "reload", "nginx")
	if err == nil {
		err = p.confirmAgent(ctx)
	}
	return errors.Join(err, toPrevious.reversed().apply())
}

// An agentError reports that the agent was loaded, but does not work with the app.
type agentError struct{ cause error }

func (e *agentError) Error() string { return "cannot use the agent: " + e.cause.Error() }

// agentTries is the least number of times that init asks an agent that does not work. A single
// request that times out takes longer than a reload.
const agentTries = 3

// confirmAgent checks that a newly loaded PHP agent works, by asking it to create the marker table.
// It adds the agent's warning, if any, to p.Report.
func (p *Plan) confirmAgent(ctx context.Context) error {
	for _, route := range p.Config.Routes {
		if !route.Agent.On() {
			continue
		}
		var warning agentproto.Warning
		install := func() (err error) {
			warning, err = engine.AskAgent(ctx, p.Config, route, agentproto.Install)
			return err
		}
		if err := awaitAgent(ctx, 10*time.Second+p.pool.ReloadWait(), install); err != nil {
			return err
		}
		if found, advice := warning.Explain(); found != "" {
			p.note(doctor.Warning, "agent", route.Name, found, advice)
		}
	}
	return nil
}

// awaitAgent calls ask until it succeeds. It keeps trying for reloadTime, because nginx and PHP
// reload asynchronously. The error is an *agentError only if the site cannot use the agent.
func awaitAgent(ctx context.Context, reloadTime time.Duration, ask func() error) error {
	reloaded := time.Now().Add(reloadTime)
	for try := 1; ; try++ {
		err := ask()
		if err == nil {
			return nil
		}
		exhausted := try >= agentTries && time.Now().After(reloaded)
		if exhausted || !sleep.For(ctx, 250*time.Millisecond) {
			return explainAgentFailure(err)
		}
	}
}

func explainAgentFailure(err error) error {
	if missing, ok := errors.AsType[*agentproto.MissingTableError](err); ok {
		return &agentError{errors.New("the agent cannot create its table; " + missing.Advice())}
	}
	code, answered := errors.AsType[agentproto.Error](err)
	temporary := code == agentproto.ErrExpiredTicket || code == agentproto.ErrDatabaseUnreachable
	if answered && !temporary || errors.Is(err, engine.ErrAgentDenied) {
		return &agentError{err}
	}
	return fmt.Errorf("cannot check the agent: %w; run init again when the app is healthy, or pass --agent off", err)
}

// keeping returns cs without any change that would remove path.
func (cs changes) keeping(path string) changes {
	return slices.DeleteFunc(slices.Clone(cs), func(c change) bool { return c.path == path && !c.to.exists() })
}
