package configfile

import (
	"context"
	"crypto/sha256"
	"os"
	"slices"
	"time"

	"oncegate/config"
	"oncegate/internal/untrusted"
)

// pollInterval is how often a Watcher reads the configuration's files.
const pollInterval = 500 * time.Millisecond

// A Watcher reloads the configuration when the YAML file, the .env file, a provider file or
// a secret file changes.
//
// It reads the files by name and compares their content. It therefore detects an edit that
// keeps a file's size and time, and a change to a symbolic link in a file's path, such as a
// ConfigMap's ..data link.
//
// If the current configuration was loaded with [ForPages], a reload may keep its invalid settings.
// Otherwise one broken route would block the rotation of another route's secret.
type Watcher struct {
	// Options are the options that were passed to Load.
	Options Options
	// Current returns the configuration that is in use.
	Current func() *config.Config
	// Changed receives the result of each reload. After an error, the caller should keep the
	// previous configuration. Calls are never concurrent.
	Changed func(*config.Config, error)
	// Force triggers a reload even if no file has changed. It is meant for SIGHUP and may be
	// nil.
	Force <-chan os.Signal
}

// Run watches the files until ctx is done.
func (w *Watcher) Run(ctx context.Context) {
	loaded := w.Current().Sources.Files // from the last load, even if it failed
	polled := loaded
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.Force:
			loaded = w.reload()
			polled = loaded
		case <-time.After(pollInterval):
			previous := polled
			polled = reread(loaded)
			// Wait until two polls agree, because a file may be half written, and a deploy
			// writes several files.
			stable := slices.Equal(polled, previous)
			if stable && !slices.Equal(polled, loaded) {
				loaded = w.reload()
			}
		}
	}
}

// reload passes a new configuration to w.Changed, and returns the files that it read.
func (w *Watcher) reload() []config.SourceFile {
	l := newLoader(w.Options, ForPages)
	next, err := l.load()
	if err != nil || isWorse(next, w.Current()) {
		w.Changed(nil, l.errs)
	} else {
		w.Changed(next, nil)
	}
	return l.sources
}

// readAndRecord returns the file's content, and records its state in s.
func readAndRecord(s *config.SourceFile) ([]byte, error) {
	read := untrusted.ReadFile
	if s.Found {
		read = untrusted.ReadOwnFile
	}
	data, err := read(s.Name, s.Limit)
	s.Sum = sha256.Sum256(data)
	s.Readable = err == nil
	return data, err
}

// reread returns the current state of the given files.
func reread(sources []config.SourceFile) []config.SourceFile {
	current := slices.Clone(sources)
	for i := range current {
		_, _ = readAndRecord(&current[i]) // a reload reports the error
	}
	return current
}
