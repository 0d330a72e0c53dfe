package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"oncegate/cmd/oncegate/internal/stores"
	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/lock"
	"oncegate/lock/inbox"
	"oncegate/lock/journal"
	"oncegate/lock/store/continuity"
	"oncegate/lock/store/storecheck"
	"oncegate/telemetry/fleet"
)

type copyFlags struct {
	configFlags
	from         string
	keepExisting bool
}

func (p *program) copyCommand() *cobra.Command {
	var flags copyFlags
	cmd := &cobra.Command{
		Use:   "copy",
		Short: "Copy the events from SQLite to the configured store",
		Long: `Copy everything that oncegate knows about events from a SQLite store to the store in
the configuration, including their history and the audit log. Stop oncegate, change
the store setting, run this command, and start oncegate again. See
docs/guides/stores.md.

The SQLite files are not changed, and no event in the new store is replaced. If the copy
is interrupted, run the command again. oncegate claims no events in the new store
until the copy has finished.

With Redis, each replica has its own delivery log, so only the replica on this host
receives the history and the audit log.`,
		Example: `  oncegate store copy
  oncegate store copy --from /srv/oncegate/claims.db`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return p.copyStore(cmd.Context(), &flags) },
	}
	flags.add(cmd)
	cmd.Flags().StringVar(&flags.from, "from", "", "the SQLite `file` (default: oncegate.db in state_dir)")
	cmd.Flags().BoolVar(&flags.keepExisting, "keep-existing", false, "finish despite conflicts, and keep the new store's version of those events")
	return cmd
}

func (p *program) copyStore(ctx context.Context, flags *copyFlags) error {
	c, err := p.loadForAdmin(&flags.configFlags)
	if err != nil {
		return err
	}
	path := cmp.Or(flags.from, configfile.DefaultStorePath(c.StateDir))
	if stores.IsStore(c, path) {
		return fmt.Errorf("%s is the configured store; first set store to the new store's URL", path)
	}
	source, err := stores.OpenSource(path)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w; name the SQLite file with --from", err)
	}
	if err != nil {
		return err
	}
	defer source.Close()
	target, err := stores.Open(c)
	if err != nil {
		return err
	}
	defer target.Close()
	if err := cmp.Or(checkJournals(c.JournalDir), checkJournals(filepath.Dir(path))); err != nil {
		return fmt.Errorf("nothing was copied: %w", err)
	}
	if err := checkCopy(ctx, c, source, target); err != nil {
		return fmt.Errorf("nothing was copied: %w", err)
	}

	conflicts := 0
	err = p.copyEvents(c, path, func(o continuity.CopyOptions) error {
		o.KeepExisting = flags.keepExisting
		return continuity.Copy(ctx, source, target, o)
	}, func(_, _ *lock.Record) bool {
		conflicts++
		return true
	})
	switch {
	case errors.Is(err, continuity.ErrCopied):
		_, err = fmt.Fprintf(p.stdout, "%s was already copied to %s; nothing was done\n", path, c.Store)
	case errors.Is(err, continuity.ErrConflicts):
		err = fmt.Errorf("the copy is not finished, because of %s; oncegate claims no events in the new store until it is\n"+
			"If oncegate has used SQLite since an earlier attempt, copy to an empty database, because outdated copies could run again.\n"+
			"Otherwise check those events in your app. To finish and keep the new store's version of them, add --keep-existing", count(conflicts, "conflict"))
	case err != nil:
		err = fmt.Errorf("the copy did not finish: %w\nFix the cause, and run this command again", err)
	default:
		_, err = fmt.Fprintf(p.stdout, "copied %s to %s; you can now start oncegate\n", path, c.Store)
	}
	return err
}

// copyEvents calls run with the options that copy the SQLite store at path to the store of c, and show
// the progress. It passes each conflict to shows, and prints the conflict if that returns true.
func (p *program) copyEvents(c *config.Config, path string, run func(continuity.CopyOptions) error, shows func(old, existing *lock.Record) bool) error {
	bar := &progressBar{out: unescaped(p.stderr), redraws: isTerminal(p.stderr)}
	defer bar.clear()
	var forgotten []lock.Key // by the new store
	return run(continuity.CopyOptions{
		Namespace: c.Namespace, Dir: c.StateDir, Skip: fleet.IsAboutReplicas, Progress: bar.set,
		Conflict: func(old, existing *lock.Record) {
			if shows(old, existing) {
				bar.clear()
				fmt.Fprintln(p.stdout, "conflict:", describeConflict(old, existing))
			}
			if continuity.IsForgotten(existing) {
				forgotten = append(forgotten, old.Key)
			}
		},
		CopyHistory: func(ctx context.Context) error {
			bar.clear()
			return p.copyDeliveryLog(ctx, c, path, forgotten)
		},
		DiscardHistory: func(ctx context.Context) error { return stores.DiscardDeliveryLog(ctx, c) },
		Commit:         func() error { return nil },
	})
}

// copyDeliveryLog copies the delivery log of the SQLite store at path, or reports why there is
// nothing to copy.
func (p *program) copyDeliveryLog(ctx context.Context, c *config.Config, path string, forgotten []lock.Key) error {
	bar := &progressBar{out: unescaped(p.stderr), redraws: isTerminal(p.stderr), unit: "log entries"}
	err := stores.CopyDeliveryLog(ctx, c, path, forgotten, bar.set)
	bar.clear()
	switch {
	case errors.Is(err, stores.ErrNoLog):
		fmt.Fprintf(p.stderr, "the events' history and the audit log were not copied, because %s is missing or empty\n", stores.LogPath(path))
	case errors.Is(err, stores.ErrLogOff):
		fmt.Fprintln(p.stderr, "the events' history and the audit log were not copied, because", stores.ErrLogOff)
	case err != nil:
		return fmt.Errorf("%w; to do without the history and the audit log, move %s away", err, stores.LogPath(path))
	case c.Store.Driver().LogPerReplica:
		fmt.Fprintln(p.stderr, "with Redis, only the replica that uses", c.StateDir, "on this host has the copied history and audit log")
	}
	return nil
}

// checkJournals returns an error if oncegate is using a journal in dir, or has left unsaved writes
// in one.
func checkJournals(dir string) error {
	unsaved, err := journal.Unsaved(dir)
	if errors.Is(err, journal.ErrBusy) {
		return errors.New("oncegate is running; stop it first")
	}
	if unsaved > 0 {
		return fmt.Errorf("the journal in %s has %s; start oncegate with the old store setting, wait until `oncegate status` "+
			"shows no waiting writes, and stop it again", dir, count(unsaved, "unsaved write"))
	}
	return err
}

// checkCopy returns an error if the source has no events for c, or the target is unsafe or in use.
func checkCopy(ctx context.Context, c *config.Config, source, target stores.Backend) error {
	ctx, cancel := context.WithTimeout(ctx, 2*commandTimeout)
	defer cancel()
	switch namespace, err := stores.UsedNamespace(ctx, c, source); {
	case err != nil:
		return err
	case namespace == "":
		return fmt.Errorf("the SQLite file has no events in the namespace %s; check the namespace setting and --from", c.Namespace)
	case namespace != c.Namespace:
		return otherNamespaceError(namespace)
	}
	if err := checkSettings(ctx, c, target); err != nil {
		return err
	}
	replicas, err := fleet.Registry{Store: target, Namespace: c.Namespace}.Replicas(ctx)
	if i := slices.IndexFunc(replicas, func(r fleet.Replica) bool { return r.State == fleet.ReplicaUp }); i >= 0 {
		return fmt.Errorf("oncegate is using the new store on %s; stop it, or wait 30 seconds if it was killed", printable(replicas[i].Host))
	}
	return err
}

func otherNamespaceError(namespace string) error {
	return fmt.Errorf("the events are in the namespace %[1]s, which cannot change, because encrypted data and the agent's "+
		"markers depend on it; set namespace: %[1]s", namespace)
}

// checkSettings returns an error if oncegate would refuse c's store. If the store's settings are the
// cause, the error is a [storecheck.WeakError].
func checkSettings(ctx context.Context, c *config.Config, store stores.Backend) error {
	weaknesses, err := store.Check(ctx)
	if err != nil {
		return fmt.Errorf("store %s: %w", c.Store, err)
	}
	if weak := storecheck.Unaccepted(weaknesses, c.Store.AcceptRisks); weak != nil {
		return weak
	}
	return nil
}

// describeConflict describes a record that was not copied, and the one that is in its place.
func describeConflict(old, existing *lock.Record) string {
	switch {
	case old.Role == lock.RoleEvent:
		key := cmp.Or(printable(old.Text), old.Digest.String()) // an erased event has no key
		return fmt.Sprintf("event %s:%s is %s in SQLite and %s in the new store", old.Scope, key, old.State, existing.State)
	case old.Role == lock.RoleAlias:
		return fmt.Sprintf("a secondary key in %s belongs to another event in the new store", old.Scope)
	case old.Scope == inbox.QueueScope:
		return "both stores have inbox events for the same object, so those from SQLite would lose their order"
	}
	return fmt.Sprintf("the key rule of %s is different in the new store", printable(old.Text))
}

// checkAbandoned returns an error if c would leave a used SQLite store behind. It only warns if
// that cannot be checked, so that an outage does not block other changes.
func (p *program) checkAbandoned(ctx context.Context, c *config.Config) error {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	noMigrate := *c
	noMigrate.Store.Migrate = "never"
	store, err := stores.Open(&noMigrate)
	if err != nil {
		return err
	}
	defer store.Close()
	found, err := stores.FindAbandoned(ctx, c, store)
	if err != nil {
		fmt.Fprintln(p.stderr, "warning: could not check whether a SQLite store was left behind:", err)
	}
	if found != nil {
		return errors.New(found.Reason + "\n" + found.NextStep)
	}
	return nil
}
