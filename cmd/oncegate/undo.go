package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"oncegate/internal/config"
	"oncegate/internal/operate"
	"oncegate/internal/setup"
)

func (p *program) undoCommand() *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use:   "undo",
		Short: "Take out what init --apply has written",
		Long: `undo removes the files and lines that init wrote, reloads nginx, and stops oncegate.
What you have changed elsewhere in the site's file stays. Where one of init's own
files or lines was edited, it shows that and changes nothing. Nor does it while an
inbox is not drained, even with --force.

The claims stay, until the package is purged.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := p.inboxesAreDrained(cmd.Context()); err != nil {
				return err
			}
			diff, err := setup.Host{ConfigDir: p.systemDir, UnitDir: setup.SystemUnitDir}.Undo(cmd.Context(), force)
			switch {
			case err != nil:
			case diff == "":
				_, err = fmt.Fprintln(p.stdout, "Nothing that init wrote is on this server.")
			default:
				_, err = fmt.Fprintln(p.stdout, diff+"\nWebhooks go straight to the app again. To remove the program and its claims too: dpkg --purge oncegate")
			}
			return err
		},
	}
	cmd.Flags().BoolVar(&force, "force", false, "take out what was edited too")
	return cmd
}

// inboxesAreDrained refuses to take away the configuration, and the way to the app, from
// events of which the store has the only copy. An oncegate that is broken can be taken out.
func (p *program) inboxesAreDrained(ctx context.Context) error {
	var flags deskFlags
	flags.path = filepath.Join(p.systemDir, config.DefaultPath)
	if _, err := os.Stat(flags.path); os.IsNotExist(err) {
		return nil
	}
	var inboxes []operate.Inbox
	if err := p.withDesk(ctx, &flags, func(ctx context.Context, d desk) (err error) {
		inboxes, err = d.Inboxes(ctx)
		return err
	}); err != nil {
		fmt.Fprintf(p.stderr, "warning: the store could not be looked at; if it has an inbox, don't purge the package: %v\n", err)
	}
	for i := range inboxes {
		if in := &inboxes[i]; in.Events > 0 || in.Draining == nil {
			return fmt.Errorf("the inbox of %s is not drained (events: %d); nothing was changed. First: oncegate inbox drain %[1]s --reason TEXT", in.Scope, in.Events)
		}
	}
	return nil
}
