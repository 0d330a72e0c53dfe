package cli

import (
	"github.com/spf13/cobra"

	"oncegate/cmd/oncegate/internal/server"
)

func (p *program) consumeCommand() *cobra.Command {
	var flags serveFlags
	role := server.Role{NoSenders: true}
	cmd := &cobra.Command{
		Use:   "consume",
		Short: "Take queues' messages to the app, and acknowledge each with its effect",
		Long: `consume takes each message of the configuration's queues to a handler of the app's:
claim, POST, settle, and only then commit, acknowledge or delete. It is serve without
the public listener; serve consumes too, unless it is told --no-queues.

It supports Kafka, SQS, RabbitMQ and Redis Streams. See docs/guides/message-brokers.md.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return p.serve(cmd.Context(), p.find(flags.options(p.env)), role)
		},
	}
	flags.add(cmd)
	addRoleFlags(cmd, &role)
	cmd.Flag("listen").Hidden, cmd.Flag("route").Hidden = true, true
	return cmd
}
