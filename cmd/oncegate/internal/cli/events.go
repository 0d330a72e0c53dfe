package cli

import (
	"github.com/spf13/cobra"

	"oncegate/admin"
)

func (p *program) eventsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "events",
		Short: "List, inspect, retry and resolve events",
		Long: `Find out what happened to events, and resolve those that need a person.

These commands open the store directly, so most of them also work while oncegate is
stopped. With --admin they use the API of a running oncegate instead.`,
		Example: `  oncegate events list --needs-attention
  oncegate events show evt_1NxV`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	addGroup(cmd, "Common commands:",
		p.eventsListCommand(), p.eventsShowCommand(), p.eventsRetryCommand(), p.eventsMarkDoneCommand())
	addGroup(cmd, "Other commands:",
		p.eventsAuditCommand(), p.eventsDiscardCommand(), p.eventsEraseCommand())
	return cmd
}

func (p *program) eventsMarkDoneCommand() *cobra.Command {
	var flags decideFlags
	cmd := &cobra.Command{
		Use:   "mark-done [KEY]",
		Short: "Record that an event has taken effect",
		Long: `Mark an event as done without sending it to the app. Use this after you have found
its effect in the app. Later deliveries receive the route's inbox_response, which is
an empty 200 unless the provider needs another response.` + decideHelp,
		Example: `  oncegate events mark-done evt_1NxV --reason "charge ch_123 exists"`,
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.decide(cmd.Context(), admin.ActionMarkDone, &flags, args)
		},
	}
	flags.add(cmd)
	return cmd
}

func (p *program) eventsDiscardCommand() *cobra.Command {
	var flags decideFlags
	cmd := &cobra.Command{
		Use:   "discard [KEY]",
		Short: "Remove an event from the inbox without delivering it",
		Long: `Remove an event from the inbox. This deletes the only copy of its request, and later
deliveries of the event do not reach the app. A running event cannot be discarded.` + decideHelp,
		Example: `  oncegate events discard evt_1NxV --reason "test order"`,
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.decide(cmd.Context(), admin.ActionDiscard, &flags, args)
		},
	}
	flags.add(cmd)
	return cmd
}

func (p *program) eventsEraseCommand() *cobra.Command {
	var flags decideFlags
	var forget bool
	cmd := &cobra.Command{
		Use:   "erase [KEY]",
		Short: "Delete an event's stored request and responses",
		Long: `Delete an event's stored request, the bodies and headers of its responses, and its
error messages, for example to remove personal data. The key, tags and status remain,
so duplicates are still stopped. An event in the inbox must be delivered or discarded
first.

With --forget, also delete the key, tags and delivery log of a done, failed or only
observed event. Its next delivery then reaches the app as if it were new. Decisions
about the event stay in the audit log, without its key.

With Redis, each replica has its own delivery log, so repeat the command with --admin
for every replica.` + decideHelp,
		Example: `  oncegate events erase --tag customer=cus_123 --reason "deletion request" --yes`,
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if forget {
				return p.decide(cmd.Context(), admin.ActionForget, &flags, args)
			}
			return p.decide(cmd.Context(), admin.ActionErase, &flags, args)
		},
	}
	flags.add(cmd)
	cmd.Flags().BoolVar(&forget, "forget", false, "also forget the event, so that its next delivery runs again")
	return cmd
}
