package cli

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"oncegate/cmd/oncegate/internal/stores"
	"oncegate/config"
	"oncegate/config/configfile"
)

func (p *program) migrateCommand() *cobra.Command {
	var flags configFlags
	var limit time.Duration
	cmd := &cobra.Command{
		Use:   "migrate",
		Short: "Create or upgrade the store's tables",
		Long: `Create or upgrade the tables that this version of oncegate needs. serve does this at
startup, unless the configuration sets store.migrate: never. It is safe to run this
command repeatedly, and while oncegate is running.

Only the store's settings are read. If ONCEGATE_STORE is set, no file is needed.`,
		Example: `  oncegate store migrate --config oncegate.yaml`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := configfile.Load(p.find(flags.options(p.env)), configfile.SectionState, configfile.SectionStore)
			if err != nil {
				return err
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), limit)
			defer cancel()
			if err := migrate(ctx, c); err != nil {
				return err
			}
			_, err = fmt.Fprintf(p.stdout, "%s is up to date\n", c.Store)
			return err
		},
	}
	flags.add(cmd)
	cmd.Flags().DurationVar(&limit, "timeout", 5*time.Minute, "the time limit for the migration")
	return cmd
}

func migrate(ctx context.Context, c *config.Config) error {
	store, err := stores.New(c.Store, 0)
	if err != nil {
		return err
	}
	if err := cmp.Or(store.Migrate(ctx), store.Close()); err != nil {
		return err
	}
	deliveryLog, err := stores.OpenDeliveryLog(c)
	if deliveryLog == nil || err != nil {
		return err
	}
	return cmp.Or(deliveryLog.Migrate(ctx), deliveryLog.Close())
}
