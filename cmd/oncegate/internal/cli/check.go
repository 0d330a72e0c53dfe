package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"oncegate/cmd/oncegate/internal/server"
	"oncegate/config"
	"oncegate/queue/consume"
)

func (p *program) checkCommand() *cobra.Command {
	var flags serveFlags
	var askBrokers bool
	cmd := &cobra.Command{
		Use:   "check",
		Short: "Say everything that is wrong with the configuration",
		Long: `check reads the configuration exactly as serve does, and says everything that is
wrong with it at once, with file, line and field. It starts nothing and asks
nobody: neither the store nor the app, and brokers only with --brokers.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := config.Load(p.find(flags.options(p.env)))
			if err != nil {
				return err
			}
			warnings, unfit := checkQueues(cmd.Context(), c, askBrokers)
			warnings = slices.Concat(c.Warnings, warnings)
			for _, w := range warnings {
				fmt.Fprintln(p.stderr, "warning:", w)
			}
			if unfit != nil {
				return unfit
			}
			if err := describe(p.stdout, c, c.Listen, c.Health, c.Admin); err != nil {
				return err
			}
			served := count(len(c.Routes), "route")
			if len(c.Queues) > 0 {
				served += ", " + count(len(c.Queues), "queue")
			}
			_, err = fmt.Fprintf(p.stdout, "ok: %s, %s\n", served, count(len(warnings), "warning"))
			return err
		},
	}
	flags.add(cmd)
	cmd.Flags().BoolVar(&askBrokers, "brokers", false, "log in to the queues' brokers, and look at their retention and dead letters")
	return cmd
}

// checkQueues may ask each broker what a consumer asks it before it receives.
func checkQueues(ctx context.Context, c *config.Config, askBrokers bool) (warnings []string, unfit error) {
	if !askBrokers {
		return nil, nil
	}
	for _, q := range c.Queues {
		ctx, cancel := context.WithTimeout(ctx, consume.BrokerTimeout)
		found, err := server.Brokers()[q.Provider].Check(ctx, &q.Consumer)
		cancel()
		for _, warning := range found {
			warnings = append(warnings, "queue "+q.Name+": "+warning)
		}
		if err != nil {
			unfit = errors.Join(unfit, fmt.Errorf("queue %s: %w", q.Name, err))
		}
	}
	return warnings, unfit
}
