package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"oncegate/admin"
	"oncegate/admin/dashboard"
	"oncegate/admin/display"
)

const defaultReportPeriod = 7 * 24 * time.Hour

// statusReport implements `oncegate status --report`.
func (p *program) statusReport(ctx context.Context, flags *statusFlags, period time.Duration) error {
	return p.withAdmin(ctx, &flags.adminFlags, func(ctx context.Context, d adminAPI) error {
		report, err := d.Report(ctx, period, 0)
		switch {
		case err != nil:
			return adminError(err)
		case flags.asJSON:
			return json.NewEncoder(p.stdout).Encode(report)
		case flags.asHTML:
			return dashboard.WriteMail(p.stdout, report)
		}
		return printSummary(p.stdout, report)
	})
}

func printSummary(w io.Writer, r *admin.Report) error {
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
