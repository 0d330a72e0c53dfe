package main

import (
	"context"
	"errors"
	"fmt"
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

// errHurried says that a second signal came.
var errHurried = errors.New("stopped at once by a second signal; attempts that were in flight will be found lapsed")

// serve runs until ctx is over or a signal comes, and returns when everything
// is drained; or at once, when a second signal comes.
func (p *program) serve(ctx context.Context, o config.Options, role role) error {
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

	o.Keys = verify.NewKeyCache() // which reloads leave as it is
	o.Memory = availableMemory(p.env)
	c, err := config.Load(o)
	if err != nil {
		return err
	}
	level, err := telemetry.ParseLevel(c.LogLevel)
	if err != nil {
		return err
	}
	s := &service{version: thisBuild().Version, role: role}
	if role.noSenders {
		s.publicListener = newIdleListener()
	}
	s.level.Set(level)
	out := telemetry.NewLogWriter(p.stdout)
	defer out.Close(lastLog)
	newLogger := telemetry.NewLogger
	if c.LogFormat == "text" || c.LogFormat == "auto" && isTerminal(p.stdout) {
		newLogger = telemetry.NewTextLogger
	}
	s.log, s.logLost = newLogger(out, &s.level), out.Lost
	redis.SetLogger(redisLog{s.log})
	s.ownLimit = limitMemory(p.env, s.log)
	if least := leastThreads(c); runtime.GOMAXPROCS(0) < least && !isSet(p.env, "GOMAXPROCS") {
		runtime.GOMAXPROCS(least)
	}
	if err := s.start(ctx, c); err != nil {
		return err
	}
	s.watch(o, reload)
	if err := p.announce(s, c); err != nil {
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

// announce tells a person how it was started.
func (p *program) announce(s *service, c *config.Config) error {
	fmt.Fprintln(p.stderr, thisBuild())
	for _, w := range c.Warnings {
		fmt.Fprintln(p.stderr, "warning:", w)
	}
	if err := describe(p.stderr, c, s.publicAddr(), s.healthAddr(), s.adminAddr()); err != nil {
		return err
	}
	if !s.store.Fit() {
		fmt.Fprintln(p.stderr, "warning: the store is out of reach; deliveries on routes are answered `unavailable` until it answers, all else passes")
	}
	return nil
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
				return errHurried // main ends the process, and with it what was not waited for
			}
		}
	}
}

// oneWish is how long after the first signal further ones say nothing new: Ctrl-C
// and some supervisors reach a process twice, by itself and by its group.
const oneWish = time.Second
