package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"regexp"
	"slices"

	"github.com/spf13/cobra"

	"oncegate/cmd/oncegate/internal/stores"
	"oncegate/config"
	"oncegate/lock/store/continuity"
)

func (p *program) restoredCommand() *cobra.Command {
	var flags configFlags
	cmd := &cobra.Command{
		Use:   "restored",
		Short: "Hold the inbox after restoring the store from a backup",
		Long: `Run this after you restore the store and before you start oncegate. Events that are
pending in the backup may have been delivered since. They are held until you
decide, even with on_unknown: retry. See docs/guides/stores.md.`,
		Example: `  oncegate store restored`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := p.loadForAdmin(&flags)
			if err != nil {
				return err
			}
			return stores.WithExisting(cmd.Context(), c, func(ctx context.Context, store stores.Backend) error {
				held, err := continuity.HoldRestored(ctx, store, c.Namespace)
				if err != nil {
					return fmt.Errorf("could not hold all events; run this command again: %w", err)
				}
				list := p.siteOf(p.searched).InCommand("oncegate events list --cause restored")
				_, err = fmt.Fprintf(p.stdout, "held %s; to list them, run: %s\n", count(held, "event"), list)
				return err
			})
		},
	}
	flags.add(cmd)
	return cmd
}

// checkKeyRules returns an error if oncegate would refuse deliveries with c, because an enforced
// scope's key rule differs from the one in the store. It only warns if the scope is observed or the
// store cannot be read, so that an outage does not block other changes.
func (p *program) checkKeyRules(ctx context.Context, c *config.Config) (refused error) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	scopes := c.GuardedScopes()
	var changed map[string]error
	err := stores.WithExisting(ctx, c, func(ctx context.Context, store stores.Backend) (err error) {
		changed, err = continuity.ChangedKeyRules(ctx, store, c.Namespace, scopes)
		return err
	})
	isNew := c.Store.IsFile() && errors.Is(err, fs.ErrNotExist)
	if err != nil && !isNew {
		fmt.Fprintln(p.stderr, "warning: could not check whether a key rule has changed:", err)
	}
	for _, name := range slices.Sorted(maps.Keys(changed)) {
		err := changed[name]
		if c.Site != "" {
			err = fmt.Errorf("%w --site %s", err, c.Site) // the message ends with a command
		}
		if scopes[name].Mode == continuity.Enforced {
			refused = errors.Join(refused, err)
		} else {
			fmt.Fprintln(p.stderr, "warning:", err)
		}
	}
	return refused
}

func (p *program) acceptKeyCommand() *cobra.Command {
	var flags configFlags
	cmd := &cobra.Command{
		Use:   "accept-key SCOPE FINGERPRINT",
		Short: "Confirm a change of a scope's key rule",
		Long: `Allow a scope to use a new key rule. Events that were recorded under the old rule are
no longer recognized, so they run again if they are redelivered.

Copy the arguments from the error with which oncegate rejected the new rule. You can
run this command with either the old or the new configuration.`,
		Example: `  oncegate store accept-key stripe 5d41402abc4b`,
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !regexp.MustCompile(`^[0-9a-f]{12}$`).MatchString(args[1]) {
				return &usageError{errors.New("the fingerprint must be 12 hexadecimal digits; copy it from the error about the changed key rule")}
			}
			c, err := p.loadForAdmin(&flags)
			if err != nil {
				return err
			}
			return stores.WithExisting(cmd.Context(), c, func(ctx context.Context, store stores.Backend) error {
				if err := continuity.AcceptKeyRule(ctx, store, c.Namespace, args[0], args[1]); err != nil {
					return err
				}
				_, err := fmt.Fprintln(p.stdout, "accepted; if oncegate still runs with the old rule, reload it")
				return err
			})
		},
	}
	flags.add(cmd)
	return cmd
}
