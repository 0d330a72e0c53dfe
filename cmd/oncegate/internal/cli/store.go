package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin"
	"oncegate/admin/display"
)

func (p *program) storeCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "store",
		Short: "Maintain the store's tables, old records and object locks",
		Long: `Maintain the database in which oncegate records events. A running oncegate normally
upgrades tables, deletes old records and releases object locks by itself.`,
		Example: `  oncegate store migrate
  oncegate store locks`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(p.migrateCommand(), p.copyCommand(), p.pruneCommand(), p.restoredCommand(), p.acceptKeyCommand(), p.locksCommand(), p.unlockCommand())
	return cmd
}

func (p *program) locksCommand() *cobra.Command {
	var flags adminFlags
	cmd := &cobra.Command{
		Use:   "locks",
		Short: "List object locks",
		Long: `List the current object locks, oldest first. An object lock makes the events for one
object, such as an order, run one at a time. See docs/guides/ordering.md.

To list the events that wait for a lock, run oncegate events list --cause waiting.`,
		Example: `  oncegate store locks`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return p.withAdmin(cmd.Context(), &flags, func(ctx context.Context, d adminAPI) error {
				found, err := d.ObjectLocks(ctx, "")
				if err != nil {
					return adminError(err)
				}
				return p.printLocks(found, flags.asJSON)
			})
		},
	}
	flags.add(cmd)
	return cmd
}

func (p *program) printLocks(found admin.ObjectLocks, asJSON bool) error {
	if found.More {
		fmt.Fprintln(p.stderr, "more locks exist than are shown")
	}
	if asJSON {
		return printJSON(p, found.Locks)
	}
	if len(found.Locks) == 0 {
		fmt.Fprintln(p.stderr, "no objects are locked")
		return nil
	}
	rows := [][]string{{"OBJECT", "KEY", "HOLDER", "LOCKED", "EXPIRES IN"}}
	for _, l := range found.Locks {
		rows = append(rows, []string{l.Kind, l.Key, l.Holder, since(l.Since), display.Span(max(0, time.Until(l.Until)))})
	}
	return writeTable(p.stdout, rows)
}

func (p *program) unlockCommand() *cobra.Command {
	var flags adminFlags
	var request admin.ObjectLockDecision
	cmd := &cobra.Command{
		Use:   "unlock OBJECT KEY",
		Short: "Release an object lock whose holder has crashed",
		Long: `Release an object lock before it expires. This does not stop the app or change any
event's status. If the app is still processing the event that held the lock, the
next event runs at the same time.`,
		Example: `  oncegate store unlock order 4471 --reason "php-fpm was restarted"`,
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			request.Kind = args[0]
			request.Key = args[1]
			request.Who = operatorName()
			return p.withAdmin(cmd.Context(), &flags, func(ctx context.Context, d adminAPI) error {
				return adminError(p.unlock(ctx, d, request, flags.asJSON))
			})
		},
	}
	flags.add(cmd)
	cmd.Flags().StringVar(&request.Reason, "reason", "", "the reason to record in the audit log (required)")
	return cmd
}

func (p *program) unlock(ctx context.Context, d adminAPI, request admin.ObjectLockDecision, asJSON bool) error {
	found, err := d.ObjectLocks(ctx, request.Key)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(found.Locks, func(l admin.ObjectLock) bool { return l.Kind == request.Kind && l.Key == request.Key })
	if i < 0 {
		return fmt.Errorf("%w: that object is not locked; list locks with `oncegate store locks`", errNotFound)
	}
	request.Version = found.Locks[i].Version
	switch o, err := d.ReleaseObjectLock(ctx, request); {
	case err != nil:
		return err
	case !o.Released:
		return errors.New("the lock expired or changed in the meantime, so nothing was done; check `oncegate store locks`")
	case asJSON:
		return printJSON(p, found.Locks[i:i+1])
	}
	fmt.Fprintf(p.stdout, "released the lock held by %s\n", printable(found.Locks[i].Holder))
	return nil
}
