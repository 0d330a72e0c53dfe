package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"oncegate/admin"
	"oncegate/admin/dashboard"
	"oncegate/admin/display"
	"oncegate/internal/strictyaml"
)

func (p *program) reportCommand() *cobra.Command {
	var flags deskFlags
	var within string
	var asHTML bool
	cmd := &cobra.Command{
		Use:   "report",
		Short: "Say what was stopped, avoided and refused",
		Long: `report says, by route and for all replicas: duplicates stopped, second runs avoided and
possible, late duplicates and refusals; of observed routes, what enforcing would have
saved; and the money in them, where a route has the tags amount (or amount_minor) and
currency. It counts as the metrics do, from a full hour on, five seconds behind.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			age, err := strictyaml.ParseDuration(within)
			switch {
			case err != nil:
				return &usageError{fmt.Errorf("--within: %w", err)}
			case age == 0:
				return &usageError{fmt.Errorf("--within %w", errEmpty)}
			case asHTML && flags.asJSON:
				return &usageError{errors.New("--html and --json exclude each other")}
			}
			return p.withDesk(cmd.Context(), &flags, func(ctx context.Context, d desk) error {
				report, err := d.Report(ctx, age, 0)
				switch {
				case err != nil:
					return ofDesk(err)
				case flags.asJSON:
					return json.NewEncoder(p.stdout).Encode(report)
				case asHTML:
					return dashboard.WriteMail(p.stdout, report)
				}
				return printFigures(p.stdout, report)
			})
		},
	}
	flags.add(cmd)
	cmd.Flags().StringVar(&within, "within", "7d", "the last `time`, up to 35d")
	cmd.Flags().BoolVar(&asHTML, "html", false, "print HTML, for mail")
	return cmd
}

func printFigures(w io.Writer, r *admin.Report) error {
	text := display.Period(r) + "\n"
	for _, section := range display.Sections(r) {
		text += "\n" + section.Title + "\n"
		for _, l := range section.Lines {
			if l.Money != "" {
				l.Meaning += ": " + l.Money
			}
			text += fmt.Sprintf("  %-28s %11s  %s\n", l.Label, l.Count, l.Meaning)
		}
	}
	_, err := io.WriteString(w, text)
	return err
}
