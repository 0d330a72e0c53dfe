package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"oncegate/cmd/oncegate/internal/server"
	"oncegate/config"
	"oncegate/config/configfile"
)

func (p *program) serveCommand() *cobra.Command {
	var flags serveFlags
	var role server.Role
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run the proxy",
		Long: `Verify webhooks on the configured routes, stop duplicates, and pass all other
requests to the app unchanged.

You can use --upstream and --route instead of a configuration file. The secret for
--route stripe=... then comes from STRIPE_WEBHOOK_SECRET in the environment or in
./.env. While oncegate runs, the other commands use the same configuration.

SIGTERM, SIGINT or SIGQUIT starts a graceful shutdown. oncegate reports that it is
not ready, accepts connections for drain_delay, and gives running requests
drain_timeout to finish. While an inbox or a queue finishes its attempts, oncegate
also accepts connections for up to half of drain_timeout. A further SIGINT or SIGQUIT,
more than a second later, stops it immediately.

SIGHUP, or a change to a configuration file, reloads the configuration. If the new
one is invalid, the old one stays in use.

Logs go to standard output as JSON, or as text on a terminal. If the reader is too
slow, lines are dropped so that requests are not delayed.`,
		Example: `  oncegate serve --config oncegate.yaml
  oncegate serve --upstream http://127.0.0.1:8000 --route stripe=/stripe/webhook`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return p.serve(cmd.Context(), flags.options(p.env), role)
		},
	}
	flags.add(cmd)
	addRoleFlags(cmd, &role)
	cmd.Flags().BoolVar(&role.KeepServing, "keep-serving", false, "serve pages even if the store, a secret or a route is unusable; the affected webhooks get a 503")
	cmd.Flags().BoolVar(&role.EndsWithContainer, "ends-with-container", false, "do not report the end of this process as a crash (for with-oncegate)")
	cmd.Flag("ends-with-container").Hidden = true
	cmd.MarkFlagsMutuallyExclusive("keep-serving", "sidecar")
	return cmd
}

func addRoleFlags(cmd *cobra.Command, r *server.Role) {
	cmd.Flags().BoolVar(&r.DropRoutes, "drop-routes", false, "if the inbox has events for removed routes, mark them as dead instead of failing to start")
	cmd.Flags().Func("sidecar", "run as a Kubernetes sidecar in this `kind` of pod: web, whole-site if pages pass through it too, or worker if it has no web server", func(kind string) error {
		switch kind {
		case "web", "": // the manifests pass an empty value for a pod without the annotation
			r.Pod = server.WebPod
		case "whole-site":
			r.Pod = server.WholeSitePod
		case "worker":
			r.Pod = server.WorkerPod
		default:
			return errors.New("must be web, whole-site or worker")
		}
		return nil
	})
}

// serve runs the server until it is stopped.
func (p *program) serve(ctx context.Context, o configfile.Options, role server.Role) error {
	named := o.Path != ""
	o = p.findFile(o)
	stopOffering := func() {}
	defer func() { stopOffering() }()
	started := func(c *config.Config, at server.Addresses, storeReady bool) error {
		if !named {
			if stop, err := sourcesOf(o).offer(c.StateDir); err == nil {
				stopOffering = stop
			} else {
				fmt.Fprintf(p.stderr, "warning: other commands cannot find this oncegate (%v); give them --config or --admin\n", err)
			}
		}
		return p.announce(c, at, storeReady)
	}
	return server.Run(ctx, server.Options{
		Config:        o,
		Role:          role,
		Version:       thisBuild().Version,
		Env:           p.env,
		Log:           p.stdout,
		LogIsTerminal: isTerminal(p.stdout),
		Started:       started,
	})
}

// announce prints the version, warnings and configuration summary at startup.
func (p *program) announce(c *config.Config, at server.Addresses, storeReady bool) error {
	fmt.Fprintln(p.stderr, thisBuild())
	for _, w := range c.Warnings {
		fmt.Fprintln(p.stderr, "warning:", w)
	}
	if err := describe(p.stderr, c, at.Public, at.Health, at.Admin); err != nil {
		return err
	}
	if !storeReady {
		fmt.Fprintln(p.stderr, "warning: the store is unreachable; until it recovers, webhooks follow "+
			"on_store_outage (usually a 503) and other requests pass through")
	}
	return nil
}

func (p *program) consumeCommand() *cobra.Command {
	var flags serveFlags
	role := server.Role{NoSenders: true}
	cmd := &cobra.Command{
		Use:   "consume",
		Short: "Deliver messages from a broker to the app",
		Long: `Read messages from the configured queues and POST each one to the app. A message is
acknowledged only after its outcome, or the message itself, has been saved.

This is serve without the public listener. serve also consumes queues.
Kafka, SQS and RabbitMQ are supported.
See docs/guides/message-brokers.md.`,
		Example: `  oncegate consume --config oncegate.yaml`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return p.serve(cmd.Context(), flags.options(p.env), role)
		},
	}
	flags.add(cmd)
	addRoleFlags(cmd, &role)
	cmd.Flag("listen").Hidden, cmd.Flag("route").Hidden = true, true
	return cmd
}
