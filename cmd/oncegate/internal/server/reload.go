package server

import (
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"

	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/telemetry"
)

// watch starts a goroutine that reloads the configuration when its files change or force
// receives a signal.
func (s *service) watch(o configfile.Options, force <-chan os.Signal) {
	o.NoFileHint = "" // a running server cannot switch to flags, so omit that hint
	w := &configfile.Watcher{Options: o, Current: s.current.Load, Force: force, Changed: s.reload}
	s.work.Go(func() { w.Run(s.shutdown) })
}

// reload applies a new configuration completely or not at all. Requests in progress keep the
// configuration that they started with.
func (s *service) reload(c *config.Config, err error) {
	if err == nil {
		err = s.applyReload(c)
	}
	s.tel.Reloaded(err == nil)
	s.reloadFailed.Store(err != nil) // the error stays out of the store, because it may quote a misplaced secret
	if err != nil {
		s.log.Error("configuration reload failed; keeping the previous one", "error", err)
		return
	}
	for _, w := range c.Warnings {
		s.log.Warn("configuration", "warning", w)
	}
	s.log.Info("configuration reloaded", "config", c)
}

func (s *service) applyReload(c *config.Config) error {
	err := errors.Join(checkClaimsKept(s.current.Load(), c, s.inbox.Status()), s.guard.CheckReload(s.shutdown, c.GuardedScopes()))
	if err := errors.Join(needsRestart(s.current.Load(), c), s.checkInboxRoutesKept(c), err); err != nil {
		return err
	}
	level, err := telemetry.ParseLevel(c.LogLevel)
	if err != nil {
		return err
	}
	if err := s.checkRole(c); err != nil {
		return err
	}
	if err := s.engine.Reload(c); err != nil {
		return err
	}
	s.current.Store(c)
	s.trackConfig(c)
	s.fleet.Reloaded()
	s.claims.Reload(c)
	s.reloadQueues()
	s.level.Set(level)
	s.stopBackground()
	s.startBackground(c)
	return nil
}

// needsRestart returns an error if next changes a setting that cannot be reloaded. If a
// restart with next would no longer see the existing claims, the error warns that events
// would run again. The restarted process could not give this warning, because it does not
// know the old configuration.
func needsRestart(before, next *config.Config) error {
	fixed := before.NeedsRestart(next)
	if len(fixed) == 0 {
		return nil
	}
	text := "changing " + strings.Join(fixed, ", ") + " requires a restart; nothing was changed"
	if !before.SharesClaims(next) {
		text += "\nunless you also move the data, events that are done or held will run again " +
			"and the inbox will be left behind; "
		if before.Store.IsFile() {
			text += "stop oncegate, keep the namespace, and run: oncegate store copy --from " + before.Store.Path
		} else {
			text += "drain it first"
		}
	}
	return errors.New(text)
}

// checkClaimsKept returns an error if a reload would change a route's scope. Claims are
// looked up by scope, so the route's done and held events would run again.
func checkClaimsKept(before, next *config.Config, inbox map[string]telemetry.Inbox) (err error) {
	for _, r := range next.Routes {
		// As an exception, allow the change if the new scope has undelivered inbox events
		// and no route, so that those events get delivered.
		status := inbox[r.Scope]
		rescues := !status.Routed && status.Events > status.Dead
		for _, old := range before.Routes {
			enforced := r.Enforced() && old.Enforced()
			renamed := reflect.DeepEqual(r.Pattern, old.Pattern) && !hasEndpoint(before, r) && !hasEndpoint(next, old)
			replaces := r.Name == old.Name || renamed
			if enforced && replaces && r.Scope != old.Scope && !rescues {
				err = errors.Join(err, fmt.Errorf("events that are done or held under scope %s would run again under scope %s; set "+
					"scope: %[1]s on route %[3]s, or restart if you intend this", old.Scope, r.Scope, r.Name))
			}
		}
	}
	return err
}

// hasEndpoint reports whether c has a route with the URL and scope of r.
func hasEndpoint(c *config.Config, r *config.Route) bool {
	return slices.ContainsFunc(c.Endpoints(r), func(other *config.Route) bool { return other.Scope == r.Scope })
}
