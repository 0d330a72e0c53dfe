package setup

import (
	"context"
	"fmt"
	"slices"
	"time"

	"oncegate/config"
	"oncegate/engine"
	"oncegate/transaction"
)

// prepareAgent runs after the files are written and before any service is reloaded. It lets PHP
// read the key, and checks that the reload is safe.
func (p *Plan) prepareAgent(ctx context.Context) error {
	if p.agent == nil {
		return nil
	}
	if err := run(ctx, "chown", "--no-dereference", "--", p.agent.php.user, p.host.keyFile()); err != nil {
		return err
	}
	// A strict umask may have made the site's new folder private.
	if err := p.host.checkAgentReadable(); err != nil || !p.agent.reload {
		return err
	}
	return p.testAgentUnits(ctx)
}

// runningAgentUnits returns the members of r.AgentUnits that are running. The others may belong
// to a PHP version that has been uninstalled.
func (r record) runningAgentUnits(ctx context.Context) []string {
	return slices.DeleteFunc(slices.Clone(r.AgentUnits), func(unit string) bool { return run(ctx, "systemctl", "is-active", unit) != nil })
}

// testAgentUnits validates the configuration of each PHP server that loads the agent.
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

// confirmAgent asks a newly loaded agent to create its table, which shows that the agent works.
// It retries, because nginx and PHP reload asynchronously.
func (p *Plan) confirmAgent(ctx context.Context) (err error) {
	i := slices.IndexFunc(p.Config.Routes, func(r *config.Route) bool { return r.Transaction })
	if !p.reloadsAgent() || i < 0 {
		return nil
	}
	works := waitFor(ctx, 10*time.Second, func() bool {
		err = engine.AskAgent(ctx, p.Config, p.Config.Routes[i], transaction.Install)
		return err == nil
	})
	if !works {
		return fmt.Errorf("cannot use transactions: %w", err)
	}
	return nil
}

// keeping returns cs without any change that would remove path.
func (cs changes) keeping(path string) changes {
	return slices.DeleteFunc(slices.Clone(cs), func(c change) bool { return c.path == path && !c.to.exists() })
}
