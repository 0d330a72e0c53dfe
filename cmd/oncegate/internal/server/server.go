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

	"oncegate/config"
	"oncegate/telemetry"
	"oncegate/verify"
)

// ErrHurried says that a second signal came.
var ErrHurried = errors.New("stopped at once by a second signal; attempts that were in flight will be found lapsed")

// Options configure [Run].
type Options struct {
	Config  config.Options // where the configuration is loaded and reloaded from
	Role    Role
	Version string
	Env     []string // the process environment, as returned by os.Environ

	Log           io.Writer
	LogIsTerminal bool // selects text logs when log_format is auto

	// Started is called once the server is listening. An error is only logged.
	Started func(c *config.Config, at Addresses, storeFit bool) error
}

// Addresses are the host:port pairs on which a server listens.
type Addresses struct{ Public, Health, Admin string }

func (s *service) addresses() Addresses {
	return Addresses{Public: s.publicAddr(), Health: s.healthAddr(), Admin: s.adminAddr()}
}

// Run serves until ctx is done or the process receives SIGTERM or SIGINT, and returns
// after draining. A second signal makes it return [ErrHurried] without waiting.
// SIGHUP reloads the configuration.
//
// Run changes process-wide settings: the memory limit, GOMAXPROCS and the Redis logger.
func Run(ctx context.Context, opts Options) error {
	// Asked for before anything is begun, so that no signal finds nobody.
	stop, reload := make(chan os.Signal, 2), make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM, syscall.SIGINT)
	defer signal.Stop(stop)
	signal.Notify(reload, syscall.SIGHUP)
	defer signal.Stop(reload)
	// Where nobody reads the log any more, it is lost; that must not end what is served.
	broken := make(chan os.Signal, 1)
	signal.Notify(broken, syscall.SIGPIPE)
	defer signal.Stop(broken)

	o := opts.Config
	o.Keys = verify.NewKeyCache() // which reloads leave as it is
	o.Memory = availableMemory(opts.Env)
	c, err := config.Load(o)
	if err != nil {
		return err
	}
	level, err := telemetry.ParseLevel(c.LogLevel)
	if err != nil {
		return err
	}
	s := &service{version: opts.Version, Role: opts.Role}
	if s.NoSenders {
		s.publicListener = newIdleListener()
	}
	s.level.Set(level)
	out := telemetry.NewLogWriter(opts.Log)
	defer out.Close(lastLog)
	newLogger := telemetry.NewLogger
	if c.LogFormat == "text" || c.LogFormat == "auto" && opts.LogIsTerminal {
		newLogger = telemetry.NewTextLogger
	}
	s.log, s.logLost = newLogger(out, &s.level), out.Lost
	redis.SetLogger(redisLog{s.log})
	s.ownLimit = limitMemory(opts.Env, s.log)
	if least := leastThreads(c); runtime.GOMAXPROCS(0) < least && !isSet(opts.Env, "GOMAXPROCS") {
		runtime.GOMAXPROCS(least)
	}
	if err := s.start(ctx, c); err != nil {
		return err
	}
	s.watch(o, reload)
	if err := opts.Started(c, s.addresses(), s.store.Fit()); err != nil {
		s.log.Warn("could not print how it was started", "error", err)
	}
	return s.untilStopped(ctx, stop)
}

// leastThreads is the lowest GOMAXPROCS. With one thread all stands still while SQLite, which
// holds evidence beside Redis too, waits for the disk. With two, the writer of claims loses its
// thread in each sync and queues for it afterwards, while every delivery waits for that writer.
// Checkpoints and evidence hold another in their syncs.
func leastThreads(c *config.Config) int {
	if c.Store.Kind == "sqlite" {
		return 4
	}
	return 2
}

// untilStopped waits for the reason to stop, and stops.
func (s *service) untilStopped(ctx context.Context, signals <-chan os.Signal) error {
	var why error
	select {
	case got := <-signals:
		s.log.Info("stopping", "signal", got.String())
	case <-ctx.Done():
		s.log.Info("stopping", "reason", context.Cause(ctx).Error())
	case why = <-s.broken:
		s.log.Error("stopping: a listener ended", "error", why)
	}
	stopped, began := make(chan error, 1), time.Now()
	go func() { stopped <- s.stop() }()
	for {
		select {
		case err := <-stopped:
			return errors.Join(why, err)
		case <-signals:
			if time.Since(began) >= oneWish {
				return ErrHurried // main ends the process, and with it what was not waited for
			}
		}
	}
}

// oneWish is how long after the first signal further ones say nothing new: Ctrl-C
// and some supervisors reach a process twice, by itself and by its group.
const oneWish = time.Second
