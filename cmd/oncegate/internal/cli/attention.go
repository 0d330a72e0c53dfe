package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin"
	"oncegate/admin/display"
)

func (p *program) attentionCommand() *cobra.Command {
	var flags deskFlags
	var notify string
	cmd := &cobra.Command{
		Use:   "attention",
		Short: "Say whether anything waits for a person",
		Long: `attention prints nothing and ends with 0 where no event waits for a person. Else it
says what waits, by route and deadline, and ends with 1. It is for cron and for the
package's oncegate-attention.timer. It also speaks of an inbox that is 15 minutes behind
or 80 % full, of an open breaker, and of a queue that is not consumed.

--exec runs a shell command with that text on its standard input, its first line in
$SUBJECT, and the text as {"text": ...} in $JSON, as chats' webhooks take it. The
command also runs where it can't be found out what waits.

  oncegate attention --exec 'mail -s "$SUBJECT" ops@shop.example'`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			message, err := p.attention(cmd.Context(), &flags)
			if err != nil {
				message = fmt.Sprintf("oncegate can't say whether anything waits\n%v\n", err)
			}
			if message != "" && notify != "" {
				err = errors.Join(err, p.notify(cmd.Context(), notify, message))
			}
			if message != "" && err == nil {
				return errReported
			}
			return err
		},
	}
	flags.add(cmd)
	cmd.Flags().StringVar(&notify, "exec", "", "a shell `command` that passes the text on")
	return cmd
}

// attention prints what waits, and returns it as a message; empty where nothing does.
func (p *program) attention(ctx context.Context, flags *deskFlags) (message string, err error) {
	err = p.withDesk(ctx, flags, func(ctx context.Context, d desk) error {
		ctx, cancel := context.WithTimeout(ctx, commandTime) // an oncegate that hangs is news too
		defer cancel()
		pageURL, err := d.PageURL(ctx)
		if err != nil {
			return err
		}
		held, err := d.Find(ctx, admin.Query{Held: true, Limit: 1})
		if err != nil {
			return err
		}
		inboxes, inboxesErr := d.Inboxes(ctx)
		queues, queuesErr := d.Queues(ctx)
		if err := cmp.Or(inboxesErr, queuesErr); err != nil {
			return err
		}
		message = display.Attention(held.Totals, display.Troubles(inboxes, queues), pageURL)
		if flags.asJSON {
			return json.NewEncoder(p.stdout).Encode(struct {
				*admin.Totals
				Inboxes []admin.Inbox       `json:"inboxes,omitempty"`
				Queues  []admin.QueueStatus `json:"queues,omitempty"`
			}{held.Totals, inboxes, queues})
		}
		_, err = fmt.Fprint(p.stdout, message)
		return err
	})
	return message, err
}

func (p *program) notify(ctx context.Context, command, message string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	subject, _, _ := strings.Cut(message, "\n")
	asJSON, _ := json.Marshal(map[string]string{"text": display.Shortened(message, 4000)}) // a string always marshals
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", command)
	cmd.Env = slices.Concat(p.env, []string{"SUBJECT=" + subject, "JSON=" + string(asJSON)})
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = strings.NewReader(message), p.stderr, p.stderr, time.Second
	if err := cmd.Run(); err != nil && !errors.Is(err, exec.ErrWaitDelay) { // mail leaves a child behind
		return fmt.Errorf("--exec: %w; nobody may have been notified", err)
	}
	return nil
}
