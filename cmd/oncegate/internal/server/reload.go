package server

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"oncegate/config"
	"oncegate/telemetry"
)

// watch loads the configuration anew when its files change, or a signal says so,
// until the service is stopped.
func (s *service) watch(o config.Options, force <-chan os.Signal) {
	o.Instead = "" // it runs by its file
	w := &config.Watcher{
		Options: o, Current: s.current.Load(), Force: force, Changed: s.reload,
		Degraded: func(err error) { s.log.Warn("changes of files are noticed late", "error", err) },
	}
	s.work.Go(func() { w.Run(s.shutdown) })
}

// reload takes a new configuration over, as a whole or not at all. Requests that
// have begun keep to theirs.
func (s *service) reload(c *config.Config, err error) {
	if err == nil {
		err = s.takeOver(c)
	}
	s.tel.Reloaded(err == nil)
	if err != nil {
		s.log.Error("the configuration was not reloaded; the one before stays", "error", err)
		return
	}
	for _, w := range c.Warnings {
		s.log.Warn("configuration", "warning", w)
	}
	s.log.Info("the configuration was reloaded", "config", c)
}

func (s *service) takeOver(c *config.Config) error {
	rekeyed, err := keepsClaims(s.current.Load(), c, s.inbox.Status())
	if err := errors.Join(needsRestart(s.current.Load(), c, rekeyed), s.strandsNothing(c), err); err != nil {
		return err
	}
	level, err := telemetry.ParseLevel(c.LogLevel)
	if err != nil {
		return err
	}
	queues, err := s.queuesOf(c)
	if err != nil {
		return err
	}
	if err := s.claims.Reload(c); err != nil {
		return err
	}
	if err := s.serveBy(c); err != nil {
		return errors.Join(err, s.claims.Reload(s.current.Load()))
	}
	s.queues.Reload(queues)
	s.level.Set(level)
	s.background.Close()
	s.startBackground(c)
	for _, name := range rekeyed {
		s.log.Warn("configuration", "warning", "route "+name+rekeyWarning)
	}
	return nil
}

const rekeyWarning = " makes its event keys in another way now: an event that is done or held under its old key runs again if it comes again"

// needsRestart refuses what only a restart can change. It says what that would do besides,
// since a start knows no configuration before its own.
func needsRestart(before, next *config.Config, rekeyed []string) error {
	fixed := before.NeedsRestart(next)
	if len(fixed) == 0 {
		return nil
	}
	text := "a change of " + strings.Join(fixed, ", ") + " takes a restart; nothing was changed"
	if !before.SharesClaims(next) {
		text += "\nunless the same claims are found there, events that are done or held run again, and the inbox is left behind: drain it first"
	}
	for _, name := range rekeyed {
		text += "\nroute " + name + rekeyWarning
	}
	return errors.New(text)
}

// keepsClaims refuses a reload after which a route would look for its claims under another
// scope, and names the routes that will look for them under other keys.
func keepsClaims(before, next *config.Config, inbox map[string]telemetry.Inbox) (rekeyed []string, err error) {
	for _, r := range next.Routes {
		// Events that no route has are rescued by a reload, since a start is refused.
		status := inbox[r.Scope]
		rescues := !status.Routed && status.Events > status.Dead
		for _, old := range before.Routes {
			switch {
			case !r.Follows(old):
			case r.Scope != old.Scope && !rescues:
				err = errors.Join(err, fmt.Errorf("events that are done or held under scope %s would run again under scope %s; "+
					"say scope: %[1]s on route %[3]s, or restart if that is meant", old.Scope, r.Scope, r.Name))
			case !r.KeysLike(old):
				rekeyed = append(rekeyed, r.Name)
			}
		}
	}
	return slices.Compact(rekeyed), err
}
