package cli

import (
	"encoding/json"
	"fmt"
	"strings"
	"text/tabwriter"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/telemetry/outcome"
)

// printJSON prints one object a line.
func printJSON[T any](p *program, list []T) error {
	out := json.NewEncoder(p.stdout)
	for i := range list {
		if err := out.Encode(&list[i]); err != nil {
			return err
		}
	}
	return nil
}

func (p *program) printClaims(claims []admin.Claim) error {
	if len(claims) == 0 {
		_, err := fmt.Fprintln(p.stdout, "no claims")
		return err
	}
	table := tabwriter.NewWriter(p.stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "SCOPE\tEVENT KEY\tSTATE\tWHY\tWAITS FOR\tSENDER TRIES\tATTEMPT\tDELIVERIES\tAPP MAY RUN\tANSWER\tREQUEST\tAMOUNT\tLAST CHANGE\tTAGS")
	for i := range claims {
		c := &claims[i]
		row := display.RowOf(c)
		if display.EarlierDoubt(c) {
			row.Why = strings.TrimPrefix(row.Why+"+doubt", "-+")
		}
		fmt.Fprintln(table, strings.Join([]string{
			c.Scope, printable(row.Key), c.State, printable(row.Why), row.WaitsFor, row.SenderTries, fmt.Sprint(c.Attempt), fmt.Sprint(c.Deliveries),
			row.MayRunFor, row.Answer, row.Request, row.Amount, since(c.Changed), orDash(shortened(printable(otherTags(c)), 80)),
		}, "\t"))
	}
	return table.Flush()
}

// otherTags are those that have no column, the order first.
func otherTags(c *admin.Claim) string {
	var tags []string
	for _, tag := range c.Tags {
		switch name, _, _ := strings.Cut(tag, "="); {
		case name == outcome.TagOrder:
			tags = append([]string{tag}, tags...)
		case c.Amount == "" || name != outcome.TagAmount && name != outcome.TagAmountMinor && name != outcome.TagCurrency:
			tags = append(tags, tag)
		}
	}
	return strings.Join(tags, " ")
}
