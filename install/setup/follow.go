package setup

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"oncegate/internal/sleep"
	"oncegate/internal/untrusted"
)

const (
	// followPoll is how often a Follower checks whether its files have changed.
	followPoll = 500 * time.Millisecond
	// followRecheck is how often it reads them even if they seem unchanged, and renews its status.
	followRecheck = 30 * time.Second
)

// A Follower keeps the signing secrets that init has copied from the app's .env equal to the app's.
// The running oncegate then reloads them; see [configfile.FollowedSecrets].
//
// A Follower runs as root, and the app may be hacked. It therefore never starts the app, reads the
// app's files only with the rights of the user that init has recorded, and takes nothing from them
// but new values for the secrets that init has copied.
type Follower struct {
	Host
	// RunDir contains the Follower's status file, and the runtime folder of oncegate's service.
	RunDir string
	Log    *slog.Logger
}

// serviceDir returns the runtime folder of oncegate's service, which that service owns.
func (f *Follower) serviceDir() string { return filepath.Join(f.RunDir, "service") }

// Run follows the secrets until ctx is done. It returns at once if init has copied none, because init
// starts it again after each change. A failure to follow is logged and retried, and [Site.Check]
// reports it.
func (f *Follower) Run(ctx context.Context) error {
	r, _, err := f.readRecord()
	if err != nil || r.copiedFromApp() == nil {
		return err
	}
	if err := writeFollowerStatus(f.RunDir, ""); err != nil {
		return err
	}
	p := &Plan{record: r}
	files := append(r.copiedFromApp(), p.appEnvFile(), p.cachedConfigFile(), f.configFile(), f.serviceDir())
	var handled []fs.FileInfo
	var checked time.Time
	var lastFailure string
	for polled := statAll(files); sleep.For(ctx, followPoll); {
		previous := polled
		polled = statAll(files)
		// Wait until two polls agree, because a file may be half written.
		settled := func() bool { return slices.EqualFunc(previous, statAll(files), unchanged) }
		due := !slices.EqualFunc(polled, handled, unchanged) || time.Since(checked) >= followRecheck
		if !due || !settled() {
			continue
		}
		var failure string
		switch err := f.followOnce(ctx, settled); {
		case errors.Is(err, errUnsettled), ctx.Err() != nil:
			continue
		case err != nil:
			failure = err.Error()
		}
		if failure != "" && failure != lastFailure {
			f.Log.Warn("cannot follow the app's secrets; will try again", "error", failure)
		}
		if err := writeFollowerStatus(f.RunDir, failure); err != nil {
			return err
		}
		handled = polled
		checked = time.Now()
		lastFailure = failure
	}
	return nil
}

// errUnsettled means that a file has changed while it was being read.
var errUnsettled = errors.New("the app's files are being changed")

// followOnce reads the app's files, and makes oncegate accept the secrets in them. It changes nothing
// unless settled reports that the files are still the same afterwards. One unusable secret does not
// stop the others.
func (f *Follower) followOnce(ctx context.Context, settled func() bool) error {
	r, _, err := f.readRecord()
	if err != nil {
		return err
	}
	p := &Plan{host: f.Host, record: r}
	p.host.Nginx = r.Nginx
	before := p.acceptedSecrets()
	after, failure := p.nextSecrets(ctx, before)
	if !settled() {
		return errUnsettled
	}
	// Save first, so that a restart cannot take a secret away from the running oncegate.
	if err := p.saveAccepted(after); err != nil {
		return err
	}
	for name, secrets := range after {
		if !slices.Equal(secrets, before[name]) {
			f.Log.Info("the app's secret has changed", "variable", variableIn(name), "accepted_values", len(secrets))
		}
	}
	return errors.Join(failure, publishAccepted(f.serviceDir(), after, p.isAsCopied(before) && p.isAsCopied(after)))
}

// statAll describes each file, following links. The entry of a missing file is nil.
func statAll(files []string) (infos []fs.FileInfo) {
	for _, file := range files {
		info, _ := os.Stat(file) // reading the file reports any error
		infos = append(infos, info)
	}
	return infos
}

func unchanged(a, b fs.FileInfo) bool {
	if a == nil || b == nil {
		return a == b
	}
	uidA, gidA := untrusted.OwnerOf(a)
	uidB, gidB := untrusted.OwnerOf(b)
	sameAccess := a.Mode() == b.Mode() && uidA == uidB && gidA == gidB
	return os.SameFile(a, b) && sameAccess && a.ModTime().Equal(b.ModTime()) && a.Size() == b.Size()
}
