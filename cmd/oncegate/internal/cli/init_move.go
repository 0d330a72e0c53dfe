package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"oncegate/cmd/oncegate/internal/stores"
	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/install/setup"
	"oncegate/lock"
	"oncegate/lock/journal"
	"oncegate/lock/store/continuity"
)

// onSQLite returns a copy of c that uses the default SQLite store.
func onSQLite(c *config.Config) *config.Config {
	old := *c
	old.Store = config.Store{Kind: "sqlite", Path: configfile.DefaultStorePath(c.StateDir)}
	return &old
}

// movesStore reports whether this run of init moves the site from SQLite to the store of c.
func (f *initFlags) movesStore(c *config.Config) bool {
	_, err := os.Stat(onSQLite(c).Store.Path)
	return f.Store != "" && err == nil
}

// merges reports whether this server's events must join those of other servers.
func (s storeState) merges() bool { return !s.resumes && (s.hasEvents || s.inUse) }

// checkMove returns an error if the events in SQLite cannot be moved to a store in the given state.
func checkMove(ctx context.Context, c *config.Config, target storeState) error {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	source, err := stores.OpenSource(onSQLite(c).Store.Path)
	if err != nil {
		return err
	}
	defer source.Close()
	switch namespace, err := stores.UsedNamespace(ctx, c, source); {
	case err != nil:
		return err
	case namespace != "" && namespace != c.Namespace:
		return otherNamespaceError(namespace)
	case !target.merges():
		return nil
	}
	// A kill may have left the file behind after the move.
	var isCopied bool
	err = stores.WithExisting(ctx, c, func(ctx context.Context, store stores.Backend) (err error) {
		isCopied, err = continuity.Succeeds(ctx, store, source, c.Namespace)
		return err
	})
	if err != nil || isCopied {
		return err
	}
	return explainMerge(continuity.CheckMerge(ctx, source, c.Namespace))
}

// explainMerge adds advice to an error from [continuity.Merge].
func explainMerge(err error) error {
	switch {
	case errors.Is(err, continuity.ErrInbox):
		return fmt.Errorf("other servers already use the new store, and on this server %w; "+
			"take this server out of the load balancer, wait until `oncegate inbox status` shows no events, and resolve any held or dead ones", err)
	case errors.Is(err, continuity.ErrConflicts):
		return errors.New("the events above are unfinished in one store, and known to both; " +
			"check them in your app, and use `oncegate events retry` or `mark-done` on this server")
	}
	return err
}

// outageNotice tells the user what a move does to the site's webhooks.
func outageNotice(plan *setup.Plan) string {
	if plan.IsFirst() {
		return "Webhooks go straight to the app meanwhile."
	}
	var lost []string
	for _, route := range plan.Config.Routes {
		if route.NeverRetries {
			lost = append(lost, route.Name)
		}
	}
	if lost == nil {
		return "Webhooks fail on this server during the copy, and their providers retry them."
	}
	return "Webhooks fail on this server during the copy. Redeliver those for " + strings.Join(lost, ", ") + " afterwards, because their provider never retries."
}

// moveStore moves the site's events from SQLite to the plan's store, and switches oncegate to it.
func (p *program) moveStore(ctx context.Context, plan *setup.Plan) error {
	c := plan.Config
	old := onSQLite(c).Store.Path
	fmt.Fprintf(p.stdout, "Moving the events from SQLite to %s. %s\n"+
		"If this command is interrupted, oncegate may stay stopped. The events are safe; run the same command again.\n", c.Store, outageNotice(plan))
	committed, err := plan.MoveStore(ctx, func(commit func() error) error { return p.copySQLite(ctx, c, commit) })
	switch {
	case err != nil && committed:
		return fmt.Errorf("the events were copied, and the site now uses the new store, but: %w\nFix the cause, and run the same command again", err)
	case err != nil:
		return fmt.Errorf("the move did not finish: %w\nThe site keeps its SQLite store, which has every event. Fix the cause, and run the same command again", err)
	}
	folder, err := retireSQLite(old)
	if err != nil {
		return fmt.Errorf("the events were moved, but the old store could not be set aside: %w\nFix the cause, and run the same command again", err)
	}
	fmt.Fprintf(p.stdout, "Moved the events. The old store still contains customers' requests. To delete it, run: rm -r %s\n\n", folder)
	return nil
}

// copySQLite copies the site's SQLite store to the store of c, and calls commit when that has every event.
//
// The journal stays as it is. Copies keep their versions, so oncegate applies any unsaved writes to the
// new store when it starts.
func (p *program) copySQLite(ctx context.Context, c *config.Config, commit func() error) error {
	if _, err := journal.Unsaved(c.JournalDir); errors.Is(err, journal.ErrBusy) {
		return errors.New("another oncegate process is using the SQLite store; stop it")
	}
	state, err := inspectStore(ctx, c)
	if err != nil {
		return err
	}
	path := onSQLite(c).Store.Path
	source, err := stores.OpenSource(path)
	if err != nil {
		return err
	}
	defer source.Close()
	target, err := stores.Open(c)
	if err != nil {
		return err
	}
	defer target.Close()

	ranTwice := 0
	err = p.copyEvents(c, path, func(o continuity.CopyOptions) error {
		o.Commit = commit
		if state.merges() {
			return explainMerge(continuity.Merge(ctx, source, target, o))
		}
		return continuity.Copy(ctx, source, target, o)
	}, func(old, existing *lock.Record) bool {
		if old.State == lock.StateDone && existing.State == lock.StateDone {
			ranTwice++
		}
		return !state.merges() || !continuity.Mergeable(old, existing)
	})
	if ranTwice > 0 {
		fmt.Fprintf(p.stderr, "warning: %s ran both on this server and on another one while their stores were separate\n", count(ranTwice, "event"))
	}
	switch {
	case errors.Is(err, continuity.ErrCopied):
		return commit()
	case errors.Is(err, continuity.ErrConflicts):
		return fmt.Errorf("%w; use an empty database", err)
	}
	return err
}

// retireSQLite moves the files of a SQLite store into a new folder beside them, and returns that folder.
// The store is outdated, so neither oncegate nor a later copy may find it.
func retireSQLite(path string) (folder string, err error) {
	if folder, err = os.MkdirTemp(filepath.Dir(path), "old-sqlite-"); err != nil {
		return "", err
	}
	for _, database := range []string{path, stores.LogPath(path)} {
		for _, file := range []string{database, database + "-wal", database + "-shm"} {
			if err := os.Rename(file, filepath.Join(folder, filepath.Base(file))); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return "", err
			}
		}
	}
	return folder, nil
}
