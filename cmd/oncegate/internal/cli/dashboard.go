package cli

import (
	"context"
	"fmt"
	"os/exec"
	"runtime"
	"strings"

	"github.com/spf13/cobra"
)

func (p *program) dashboardCommand() *cobra.Command {
	var flags adminFlags
	cmd := &cobra.Command{
		Use:   "dashboard",
		Short: "Open the dashboard in a browser",
		Long: `Get a login link from a running oncegate, print it, and open it in $BROWSER or the
desktop's browser. The link works once, expires after two minutes, and does not
contain the admin token. During a store outage, it works only on the replica that
issued it.

To reach a remote oncegate, first forward its admin port with one of these:
  ssh -N -L 9181:127.0.0.1:9181 SERVER
  kubectl port-forward POD 9181

Then run this command on that server or in that pod, and open the link locally.`,
		Example: `  oncegate dashboard
  kubectl exec POD -c oncegate -- oncegate dashboard
  oncegate dashboard --admin http://127.0.0.1:9181 --token-file admin.token`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := p.throughAPI(&flags); err != nil {
				return err
			}
			client, err := p.client(&flags)
			if err != nil {
				return err
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), commandTimeout)
			defer cancel()
			link, err := client.Login(ctx, operatorName())
			if err != nil {
				return err
			}
			fmt.Fprintln(p.stdout, link)
			if browser := p.browser(); browser != "" && exec.CommandContext(cmd.Context(), browser, link).Run() != nil {
				fmt.Fprintln(p.stderr, "could not start a browser; open the link yourself")
			}
			return nil
		},
	}
	flags.addConnection(cmd)
	return cmd
}

// browser returns the program that opens links. Unless $BROWSER is set, it returns "" if standard
// output is not a terminal or there is no desktop. On a server, other users could read the link in
// the program's arguments.
func (p *program) browser() string {
	for _, variable := range p.env {
		if name, ok := strings.CutPrefix(variable, "BROWSER="); ok {
			return name
		}
	}
	switch {
	case !isTerminal(p.stdout):
		return ""
	case runtime.GOOS == "darwin":
		return "open"
	case p.getenv("DISPLAY") == "" && p.getenv("WAYLAND_DISPLAY") == "":
		return ""
	}
	return "xdg-open"
}
