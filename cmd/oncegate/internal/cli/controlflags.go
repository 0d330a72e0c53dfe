package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin"
	"oncegate/queue/inbox"
)

// controlFlags are those of the commands that say something to an inbox or a queue.
type controlFlags struct {
	deskFlags
	reason, as string
}

func (f *controlFlags) add(cmd *cobra.Command) {
	f.deskFlags.add(cmd)
	cmd.Flags().StringVar(&f.reason, "reason", "", "why; required for pause and drain")
	cmd.Flags().StringVar(&f.as, "as", "", "the `name` of who says it")
}

// control returns when replicas that reach the store follow, so that a script can go on.
func (p *program) control(ctx context.Context, f *controlFlags, verb, name, effect string) (scope string, err error) {
	err = p.withDesk(ctx, &f.deskFlags, func(ctx context.Context, d desk) (err error) {
		scope, err = d.Control(ctx, admin.Control{Name: name, Verb: verb, Who: whoIs(f.as), Reason: f.reason})
		return ofDesk(err)
	})
	if err != nil {
		return "", err
	}
	if verb == admin.VerbPause || verb == admin.VerbDrain {
		select {
		case <-time.After(inbox.SwitchDelay):
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}
	if f.asJSON {
		return scope, printJSON(p, []map[string]string{{"scope": scope}})
	}
	_, err = fmt.Fprintf(p.stdout, "%s: %s\n", name, effect)
	return scope, err
}
