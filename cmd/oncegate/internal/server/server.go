// Package server assembles a running oncegate from its configuration: the store, the
// listeners, the queue consumers and the background workers.
//
// [Run] is the entry point. Startup is in service.go, reloading in reload.go and shutdown
// in stop.go. Each of the other files connects one component.
package server

import (
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"oncegate/cmd/oncegate/internal/systemd"
	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/telemetry"
	"oncegate/verify"
)

// ErrForcedStop is returned by [Run] if a second signal interrupts a graceful shutdown.
var ErrForcedStop = errors.New("stopped immediately by a second signal; running attempts will become unknown when their leases expire")

// Options configure [Run].
type Options struct {
	Config  configfile.Options // where the configuration is loaded and reloaded from
	Role    Role
	Version string
	Env     []string // the process environment, as returned by os.Environ

	Log           io.Writer
	LogIsTerminal bool // selects text logs instead of JSON

	// Started is called once the server is listening. An error is only logged.
	Started func(c *config.Config, at Addresses, storeReady bool) error
}

// Addresses are the host:port pairs on which a server listens.
type Addresses struct{ Public, Health, Admin string }

func (s *service) addresses() Addresses {
	return Addresses{Public: s.publicAddr(), Health: s.healthAddr(), Admin: s.adminAddr()}
}

// Run serves until ctx is done or the process receives SIGTERM, SIGINT or SIGQUIT, and
// returns after draining. A further SIGINT or SIGQUIT makes it return [ErrForcedStop] without waiting.
// SIGHUP reloads the configuration.
//
// Run changes process-wide settings: the memory limit, GOMAXPROCS and the Redis logger.
func Run(ctx context.Context, opts Options) (err error) {
	// Register for signals first, so that one that arrives during startup does not kill the
	// process.
	stop, reload := make(chan os.Signal, 2), make(chan os.Signal, 1)
	// Images with nginx or PHP-FPM stop with SIGQUIT, which an init program may pass to every process.
	signal.Notify(stop, syscall.SIGTERM, syscall.SIGINT, syscall.SIGQUIT)
	defer signal.Stop(stop)
	signal.Notify(reload, syscall.SIGHUP)
	defer signal.Stop(reload)
	// Catch SIGPIPE so that a closed log pipe does not kill the server.
	broken := make(chan os.Signal, 1)
	signal.Notify(broken, syscall.SIGPIPE)
	defer signal.Stop(broken)

	// From here on, the sockets would close if a signal killed the process.
	sockets, inheritErr := systemd.Inherit()
	defer func() { err = errors.Join(err, sockets.Close()) }()

	o := opts.Config
	o.Keys = verify.NewKeyCache() // shared across reloads
	// An invalid configuration must stop a rollout, but not a pod that already serves pages.
	if opts.Role.Pod != NoPod {
		opts.Role.KeepServing = podWasReady(o)
	}
	need := configfile.AllSections
	if opts.Role.KeepServing {
		need = configfile.ForPages
	}
	c, err := configfile.Load(o, need)
	if err != nil {
		return err
	}
	level, err := telemetry.ParseLevel(c.LogLevel)
	if err != nil {
		return err
	}
	s := &service{version: opts.Version, Role: opts.Role, sockets: sockets}
	if s.NoSenders {
		s.publicListener = newIdleListener()
	}
	s.level.Set(level)
	out := telemetry.NewLogWriter(opts.Log)
	defer out.Close(logStopTimeout)
	newLogger := telemetry.NewLogger
	if opts.LogIsTerminal {
		newLogger = telemetry.NewTextLogger
	}
	s.log = newLogger(out, &s.level)
	if inheritErr != nil {
		s.log.Warn("could not take the listeners from systemd, so a port that has changed may stay open", "error", inheritErr)
	}
	for name, problem := range c.Disabled.Errors {
		s.log.Error("starting without an invalid part of the configuration", "route", name, "error", problem)
	}
	redis.SetLogger(redisLog{s.log})
	limitMemory(opts.Env, s.log)
	if minimum := minProcs(c); runtime.GOMAXPROCS(0) < minimum && !isSet(opts.Env, "GOMAXPROCS") {
		runtime.GOMAXPROCS(minimum)
	}
	if err := s.start(ctx, c); err != nil {
		return err
	}
	s.watch(o, reload)
	if err := opts.Started(c, s.addresses(), s.store.Usable()); err != nil {
		s.log.Warn("could not print the startup summary", "error", err)
	}
	return s.untilStopped(ctx, stop)
}

// minProcs returns the lowest useful GOMAXPROCS.
//
// With one thread, everything stalls while SQLite waits for the disk. This also affects
// Redis setups, whose delivery log is in SQLite. If claims are in SQLite, two threads are
// not enough either. SQLite's checkpoints and the delivery log can occupy both, which delays
// the goroutine that writes claims and thus every delivery.
func minProcs(c *config.Config) int {
	if c.Store.IsFile() {
		return 4
	}
	return 2
}

// untilStopped waits for a signal, cancellation or listener failure, and then stops the
// service.
func (s *service) untilStopped(ctx context.Context, signals <-chan os.Signal) error {
	var why error
	select {
	case got := <-signals:
		s.log.Info("stopping", "signal", got.String())
	case <-ctx.Done():
		s.log.Info("stopping", "reason", context.Cause(ctx).Error())
	case why = <-s.listenerErr:
		s.log.Error("stopping: a listener failed", "error", why)
	}
	stopped, began := make(chan error, 1), time.Now()
	go func() { stopped <- s.stop() }()
	for {
		select {
		case err := <-stopped:
			return errors.Join(why, err)
		case got := <-signals:
			// Heroku can repeat SIGTERM at any time while an instance stops.
			if got != syscall.SIGTERM && time.Since(began) >= repeatSignalWindow {
				return ErrForcedStop // the process exits, which also ends the goroutine above
			}
		}
	}
}

// repeatSignalWindow is how long further signals are ignored after the first. Ctrl-C and
// some supervisors signal a process twice, directly and through its group.
const repeatSignalWindow = time.Second
