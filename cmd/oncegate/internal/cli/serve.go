package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"oncegate/cmd/oncegate/internal/server"
	"oncegate/config"
)

func (p *program) serveCommand() *cobra.Command {
	var flags serveFlags
	var role server.Role
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Stand in front of the app",
		Long: `serve listens, lets each webhook on a route take effect once, and passes all else
to the app as it is.

  oncegate serve                        reads oncegate.yaml
  oncegate serve --upstream http://127.0.0.1:8000 --route stripe=/stripe/webhook

Without a file, the secret of --route stripe=... is STRIPE_WEBHOOK_SECRET in the
environment, and claims are kept in SQLite in the state folder.

SIGTERM and SIGINT stop it: it is no longer ready, serves new connections for
drain_delay, and gives what is in flight drain_timeout to finish. Another one, more
than a second later, stops it at once. SIGHUP loads the configuration anew, as a whole or not at all; so does
a change of one of its files.

Logs are lines of JSON on standard output, or of text where that is a terminal
(log_format). Nobody waits for who reads them: what is
not read in time is lost, and counted (oncegate_log_lost_total).`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return p.serve(cmd.Context(), p.find(flags.options(p.env)), role)
		},
	}
	flags.add(cmd)
	addRoleFlags(cmd, &role)
	cmd.Flags().BoolVar(&role.NoQueues, "no-queues", false, "leave the queues to another process, which runs oncegate consume")
	return cmd
}

func addRoleFlags(cmd *cobra.Command, r *server.Role) {
	cmd.Flags().BoolVar(&r.DropRoutes, "drop-routes", false, "make dead what the inbox holds for routes that are gone, instead of refusing to start")
}

// serve runs the server until it is stopped.
func (p *program) serve(ctx context.Context, o config.Options, role server.Role) error {
	return server.Run(ctx, server.Options{
		Config:        o,
		Role:          role,
		Version:       thisBuild().Version,
		Env:           p.env,
		Log:           p.stdout,
		LogIsTerminal: isTerminal(p.stdout),
		Started:       p.announce,
	})
}

// announce tells a person how it was started.
func (p *program) announce(c *config.Config, at server.Addresses, storeFit bool) error {
	fmt.Fprintln(p.stderr, thisBuild())
	for _, w := range c.Warnings {
		fmt.Fprintln(p.stderr, "warning:", w)
	}
	if err := describe(p.stderr, c, at.Public, at.Health, at.Admin); err != nil {
		return err
	}
	if !storeFit {
		fmt.Fprintln(p.stderr, "warning: the store is out of reach; deliveries on routes are answered `unavailable` until it answers, all else passes")
	}
	return nil
}
