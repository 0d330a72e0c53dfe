package config

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/fsnotify/fsnotify"
)

// A Watcher reloads the configuration when the YAML file, the .env file, a provider file or
// a secret file changes. It detects writes, renames, and changes to any symbolic link in a
// file's path, such as a ConfigMap's ..data link.
//
// File system notifications are only hints: the Watcher reloads if a file's content differs
// from the last load. It also polls, because some file systems send no notifications.
type Watcher struct {
	// Options are the options that were passed to Load.
	Options Options
	// Current is the configuration that Load returned.
	Current *Config
	// Changed receives the result of each reload. After an error, the caller should keep the
	// previous configuration. Calls are never concurrent.
	Changed func(*Config, error)
	// Degraded, if not nil, is called when a directory cannot be watched and is only polled.
	Degraded func(error)
	// Force triggers a reload even if no file has changed. It is meant for SIGHUP and may be
	// nil.
	Force <-chan os.Signal
	// Quiet is how long to wait after the last change before reloading, because a deploy
	// writes many files. If changes continue, the wait ends after 8 times Quiet. The default
	// is 250ms.
	Quiet time.Duration
	// Poll is the interval at which the files are compared regardless of notifications. The
	// default is 30s.
	Poll time.Duration
}

// Run watches the files until ctx is done. It releases all resources before it returns.
func (w *Watcher) Run(ctx context.Context) {
	run := watchRun{Watcher: w, Quiet: w.Quiet, Poll: w.Poll, sources: w.Current.sources, watched: map[string]bool{}}
	if run.Quiet <= 0 {
		run.Quiet = 250 * time.Millisecond
	}
	if run.Poll <= 0 {
		run.Poll = 30 * time.Second
	}
	notifier, err := fsnotify.NewWatcher()
	if err != nil {
		run.degraded(fmt.Errorf("cannot watch files, polling every %s instead: %w", run.Poll, err))
		run.loop(ctx, nil, nil)
		return
	}
	defer notifier.Close()
	run.notifier = notifier
	run.watch()
	run.loop(ctx, notifier.Events, notifier.Errors)
}

// watchRun is the state of one call to Run. Only that goroutine accesses it.
type watchRun struct {
	*Watcher
	Quiet, Poll time.Duration
	sources     []source // from the last load, even if it failed
	notifier    *fsnotify.Watcher
	points      map[point]bool  // the directory entries whose changes matter
	watched     map[string]bool // directories that are watched or whose failure was reported
}

func (r *watchRun) loop(ctx context.Context, events <-chan fsnotify.Event, failures <-chan error) {
	poll := time.NewTicker(r.Poll)
	defer poll.Stop()
	quiet := time.NewTimer(0) // files may have changed since the first Load
	defer quiet.Stop()
	var since time.Time // when the oldest unprocessed change occurred
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.Force:
			r.reload()
		case <-poll.C:
			r.check()
		case <-quiet.C:
			since = time.Time{}
			r.check()
		case event, ok := <-events:
			switch {
			case !ok:
				events = nil
			case r.points[pointOf(event.Name)]:
				if since.IsZero() {
					since = time.Now()
				}
				quiet.Reset(min(r.Quiet, max(0, 8*r.Quiet-time.Since(since))))
			}
		case err, ok := <-failures:
			switch {
			case !ok:
				failures = nil
			case errors.Is(err, fsnotify.ErrEventOverflow):
				quiet.Reset(r.Quiet)
			default:
				r.degraded(fmt.Errorf("watching files: %w", err))
			}
		}
	}
}

// check reloads the configuration if a file has changed.
func (r *watchRun) check() {
	if anyChanged(r.sources) {
		r.reload()
		return
	}
	r.watch() // a link may now point to another file with the same content
}

func (r *watchRun) reload() {
	config, sources, errs := load(r.Options)
	r.sources = sources
	r.watch()
	r.Changed(config, errs.Err())
}

func (r *watchRun) degraded(err error) {
	if r.Degraded != nil {
		r.Degraded(err)
	}
}

// watch updates the set of watched directories to those that contain a source file or a
// symbolic link in its path.
func (r *watchRun) watch() {
	r.points = map[point]bool{}
	folders := map[string]bool{}
	for _, s := range r.sources {
		for _, p := range pointsOf(s.name) {
			r.points[p] = true
			folders[p.folder] = true
		}
	}
	if r.notifier == nil {
		return
	}
	for folder := range folders {
		// Always add the directory again, because it may have been replaced.
		if err := r.notifier.Add(folder); err != nil && !r.watched[folder] {
			r.degraded(fmt.Errorf("cannot watch %s, polling every %s instead: %w", folder, r.Poll, err))
		}
		r.watched[folder] = true
	}
	for folder := range r.watched {
		if folders[folder] {
			continue
		}
		delete(r.watched, folder)
		// The kernel drops the watch of a deleted directory, and removing it again returns
		// EINVAL.
		err := r.notifier.Remove(folder)
		if err != nil && !errors.Is(err, fsnotify.ErrNonExistentWatch) && !errors.Is(err, syscall.EINVAL) {
			r.degraded(fmt.Errorf("cannot stop watching %s: %w", folder, err))
		}
	}
}
