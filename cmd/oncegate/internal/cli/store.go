package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin"
	"oncegate/admin/display"
)

func (p *program) storeCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "store",
		Short: "Migrate, back up, copy and inspect the store",
		Long: `Maintain the database in which oncegate records events. A running oncegate normally
upgrades the tables by itself, and it always deletes expired records.`,
		Example: `  oncegate store migrate
  oncegate store locks`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(p.migrateCommand(), p.backupCommand(), p.copyCommand(), p.restoredCommand(), p.acceptKeyCommand(), p.locksCommand())
	return cmd
}

func (p *program) locksCommand() *cobra.Command {
	var flags adminFlags
	cmd := &cobra.Command{
		Use:   "locks",
		Short: "List object locks",
		Long: `List the current object locks, oldest first. An object lock makes the events for one
object, such as an order, run one at a time. If its holder crashes, the lock expires by
itself. See docs/guides/locks.md.

To list the events that wait for a lock, run oncegate events list --cause waiting.`,
		Example: `  oncegate store locks`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return p.withAdmin(cmd.Context(), &flags, func(ctx context.Context, a adminAPI) error {
				found, err := a.ObjectLocks(ctx)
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
