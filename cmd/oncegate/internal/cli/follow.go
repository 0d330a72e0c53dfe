package cli

import (
	"log/slog"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"oncegate/install/setup"
)

func (p *program) followSecretsCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "follow-secrets CONFIG_DIR RUNTIME_DIR",
		Hidden: true,
		Short:  "Pass new signing secrets from the app's .env to oncegate",
		Long: `Watch the .env of the site that init has set up in CONFIG_DIR, and pass new values of
its signing secrets to the running oncegate. oncegate-secrets.service runs this command.`,
		Example: `  oncegate follow-secrets /etc/oncegate /run/oncegate-secrets`,
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			pools, err := globs("PHP-FPM's pools", []string{SystemRoot + fpmPools})
			if err != nil {
				return err
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGINT, syscall.SIGTERM)
			defer stop()
			host := setup.Host{ConfigDir: args[0], Apache: SystemRoot + apacheDir, Pools: pools}
			follower := setup.Follower{Host: host, RunDir: args[1], Log: slog.New(slog.NewTextHandler(p.stderr, nil))}
			return follower.Run(ctx)
		},
	}
}
