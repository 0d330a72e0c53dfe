package cli

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"oncegate/admin"
	"oncegate/install/setup"
	"oncegate/queue/dispatch"
	"oncegate/telemetry/fleet"
)

func (p *program) undoCommand() *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use:   "undo",
		Short: "Revert the changes made by init --apply",
		Long: `Remove the files and lines that init wrote, reload nginx, and stop oncegate. Your own
changes to the nginx site are kept. The store is kept until you purge the package.
If the server has several sites, choose one with --site. The others keep working.

An edited oncegate.yaml is saved as oncegate.yaml.saved. If you have edited anything
else that init wrote, undo shows the edit and stops, unless you pass --force.
All inboxes must be drained first. If oncegate is stopped, --force keeps their events
in the store instead. If other servers share the store and still run, they deliver
those events, so nothing needs to be drained.`,
		Example: `  oncegate undo`,
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return p.undo(cmd.Context(), force) },
	}
	cmd.Flags().BoolVar(&force, "force", false, "also remove files and lines that you have edited, and proceed if a stopped oncegate has an inbox")
	return cmd
}

// undo reverts the changes of `oncegate init`. It fails if an inbox is not drained, because
// the providers will not resend the events in it. If the store cannot be read, or oncegate is
// stopped and force is true, undo warns and continues, so that a broken installation can be removed.
func (p *program) undo(ctx context.Context, force bool) error {
	if err := p.requireOneSite(); err != nil {
		return err
	}
	if _, err := os.Stat(p.systemDir + "/init.json"); os.IsNotExist(err) {
		_, err = fmt.Fprintln(p.stdout, "Nothing to undo: this server has no changes from init.")
		return err
	}
	// If the inboxes cannot be checked or drained, we create this marker file. It tells the Debian
	// package's purge script to keep the store, which may contain undelivered events. The
	// script cannot check for itself, because undo removes the configuration.
	marker := p.systemDir + "/inbox-left"
	keepStore := true
	storeCtx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	err := p.withLocalAdmin(storeCtx, p.siteConfig(), func(storeCtx context.Context, svc *admin.Service) error {
		if others := remainingServers(storeCtx, svc); others != nil {
			keepStore = false
			return p.leaveServers(ctx, force, marker, others)
		}
		inboxes, err := svc.Inboxes(storeCtx)
		if err != nil {
			return err
		}
		undrained := firstUndrained(inboxes)
		if undrained != nil && force && isStopped(storeCtx, svc) {
			return fmt.Errorf("oncegate is stopped, and the inbox of %s is not drained (events: %d)", undrained.Scope, undrained.Events)
		}
		keepStore = false
		if undrained != nil {
			return fmt.Errorf("the inbox of %s is not drained (events: %d); nothing was changed. First run `oncegate inbox drain %[1]s --reason TEXT`.\n"+
				"If oncegate cannot start, add --force. The events then wait in the store until you restore oncegate.\n"+
				"To discard the events of a removed route or a queue, run `oncegate events discard --scope %[1]s --reason TEXT`", undrained.Scope, undrained.Events)
		}
		if err := os.RemoveAll(marker); err != nil {
			return err
		}
		if err := p.revert(ctx, force, " To remove the program and its claims too: dpkg --purge oncegate"); err != nil {
			return err
		}
		p.printUnprotected(ctx, svc, "")
		return endDrains(ctx, svc)
	})
	if !keepStore {
		return err
	}
	fmt.Fprintf(p.stderr, "warning: the store may have undelivered events; purging the package keeps the store while %s exists: %v\n", marker, err)
	if err := os.WriteFile(marker, nil, 0o600); err != nil {
		return err
	}
	return p.revert(ctx, force, "")
}

// remainingServers returns the replicas that will serve the site after this server has stopped, or nil.
func remainingServers(ctx context.Context, svc *admin.Service) []fleet.Replica {
	if svc.Config().Store.IsFile() {
		return nil
	}
	return otherServers(svc.Status(ctx).Up())
}

// leaveServers reverts the setup of one of a site's servers. The others keep using the store, so its
// inboxes, drains and held events are left to them.
func (p *program) leaveServers(ctx context.Context, force bool, marker string, others []fleet.Replica) error {
	if err := os.RemoveAll(marker); err != nil {
		return err
	}
	if err := p.revert(ctx, force, " To remove the program too: dpkg --purge oncegate"); err != nil {
		return err
	}
	_, err := fmt.Fprintf(p.stdout, "oncegate still runs on %s. Keep this server out of the load balancer, because duplicates that reach it run again.\n",
		strings.Join(hostNames(others), ", "))
	return err
}

// firstUndrained returns the first inbox that has events or would accept one, or nil.
func firstUndrained(inboxes []admin.Inbox) *admin.Inbox {
	for i := range inboxes {
		if in := &inboxes[i]; in.Events > 0 || in.Draining == nil {
			return in
		}
	}
	return nil
}

// isStopped reports whether the store shows that no replica is running.
func isStopped(ctx context.Context, svc *admin.Service) bool {
	status := svc.Status(ctx)
	return status.StoreError == "" && len(status.Up()) == 0
}

// endDrains resumes every route on which an operator ran `oncegate inbox drain`, even if the
// route no longer uses an inbox. A drain is saved in the store, so it would otherwise still
// apply after oncegate is installed again.
func endDrains(ctx context.Context, svc *admin.Service) error {
	for _, r := range svc.Settings().Routes {
		on, err := dispatch.Switches(ctx, svc.Shared(), r.Scope)
		if on[dispatch.Drain] != nil {
			_, err = svc.Control(ctx, admin.Control{Name: r.Name, Action: admin.ControlResume, Who: "undo"})
		}
		if err != nil {
			return fmt.Errorf("the changes were reverted, but a drain could not be ended; run oncegate inbox resume if you use this store again: %w", err)
		}
	}
	return nil
}

func (p *program) revert(ctx context.Context, force bool, advice string) error {
	host := setup.Host{ConfigDir: p.systemDir, UnitDir: SystemRoot + setup.SystemUnitDir}
	diff, err := host.Undo(ctx, force)
	if left, _ := host.Sites(); left != nil { // the list only affects the advice, so ignore an error
		advice = " These sites still use oncegate: " + siteNames(left)
	}
	if err == nil {
		_, err = fmt.Fprintln(p.stdout, diff+"\nWebhooks go straight to the app again."+advice)
	}
	return err
}
