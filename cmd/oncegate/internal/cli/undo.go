package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"oncegate/admin"
	"oncegate/cmd/oncegate/internal/setup"
	"oncegate/config"
	"oncegate/queue/inbox"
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
		RunE: func(cmd *cobra.Command, _ []string) error { return p.undo(cmd.Context(), force) },
	}
	cmd.Flags().BoolVar(&force, "force", false, "take out what was edited too")
	return cmd
}

// undo does not take away the configuration, and the way to the app, from events of which
// the store has the only copy. An oncegate that is broken can be taken out.
func (p *program) undo(ctx context.Context, force bool) error {
	if _, err := os.Stat(p.systemDir + "/init.json"); os.IsNotExist(err) {
		_, err = fmt.Fprintln(p.stdout, "Nothing that init wrote is on this server.")
		return err
	}
	// By this file a purge spares the store: without a configuration the package can't look.
	spare, looked := p.systemDir+"/inbox-left", false
	flags := configFlags{path: filepath.Join(p.systemDir, config.DefaultPath)}
	look, cancel := context.WithTimeout(ctx, commandTime)
	defer cancel()
	err := p.withOwnDesk(look, &flags, func(look context.Context, d *admin.Service) error {
		inboxes, err := d.Inboxes(look)
		looked = err == nil
		if !looked {
			return err
		}
		for i := range inboxes {
			if in := &inboxes[i]; in.Events > 0 || in.Draining == nil {
				return fmt.Errorf("the inbox of %s is not drained (events: %d); nothing was changed. First: oncegate inbox drain %[1]s --reason TEXT\n"+
					"To give up a removed route's events, or a queue's: oncegate claims discard --scope %[1]s --reason TEXT", in.Scope, in.Events)
			}
		}
		if err := os.RemoveAll(spare); err != nil {
			return err
		}
		if err := p.takeOut(ctx, force, " To remove the program and its claims too: dpkg --purge oncegate"); err != nil {
			return err
		}
		return endDrains(ctx, d)
	})
	if looked {
		return err
	}
	fmt.Fprintf(p.stderr, "warning: the store could not be looked at; a purge spares it while %s exists: %v\n", spare, err)
	if err := os.WriteFile(spare, nil, 0o600); err != nil {
		return err
	}
	return p.takeOut(ctx, force, "")
}

// endDrains spares the next oncegate on this store those of this one, also of routes that are no
// inboxes any more.
func endDrains(ctx context.Context, d *admin.Service) error {
	for _, r := range d.Settings().Routes {
		on, err := inbox.Switches(ctx, d.Shared(), r.Scope)
		if on[inbox.Drain] != nil {
			_, err = d.Control(ctx, admin.Control{Name: r.Name, Verb: admin.VerbResume, Who: "undo"})
		}
		if err != nil {
			return fmt.Errorf("it is taken out, but on this store a drain lasts until oncegate inbox resume: %w", err)
		}
	}
	return nil
}

func (p *program) takeOut(ctx context.Context, force bool, advice string) error {
	diff, err := setup.Host{ConfigDir: p.systemDir, UnitDir: setup.SystemUnitDir}.Undo(ctx, force)
	if err == nil {
		_, err = fmt.Fprintln(p.stdout, diff+"\nWebhooks go straight to the app again."+advice)
	}
	return err
}
