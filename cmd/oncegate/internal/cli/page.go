package cli

import (
	"context"
	"fmt"
	"os/exec"
	"runtime"
	"strings"

	"github.com/spf13/cobra"
)

func (p *program) pageCommand() *cobra.Command {
	var flags deskFlags
	var as string
	cmd := &cobra.Command{
		Use:   "page",
		Short: "Open the operators' page",
		Long: `page asks a running oncegate for a link that logs you in, prints it, and opens it: in
$BROWSER, else on a terminal in the desktop's browser. The link holds no token, and
works once, within two minutes. From a laptop, first bring the admin address there:

  ssh -N -L 9181:127.0.0.1:9181 SERVER       or: kubectl port-forward POD 9181
  oncegate page --admin http://127.0.0.1:9181 --token-file FILE`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := p.throughAPI(&flags); err != nil {
				return err
			}
			client, err := p.client(&flags)
			if err != nil {
				return err
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), commandTime)
			defer cancel()
			link, err := client.Login(ctx, whoIs(as))
			if err != nil {
				return err
			}
			if flags.asJSON {
				return printJSON(p, []map[string]string{{"url": link}})
			}
			fmt.Fprintln(p.stdout, link)
			if browser := p.browser(); browser != "" && exec.CommandContext(cmd.Context(), browser, link).Run() != nil {
				fmt.Fprintln(p.stderr, "no browser could be opened here; open the link in yours")
			}
			return nil
		},
	}
	flags.add(cmd)
	cmd.Flags().StringVar(&as, "as", "", "the `name` that stands beside your decisions")
	return cmd
}

// browser is the program that opens a link; empty where nobody is looking.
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
	}
	return "xdg-open"
}
