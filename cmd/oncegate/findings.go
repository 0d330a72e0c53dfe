package main

import (
	"encoding/json"
	"fmt"
	"io"
	"text/tabwriter"

	"oncegate/admin/doctor"
)

func (p *program) printReport(report doctor.Report, asJSON bool) error {
	var err error
	if asJSON {
		err = json.NewEncoder(p.stdout).Encode(map[string]any{"findings": report, "faults": report.Faults()})
	} else {
		err = writeReport(p.stdout, report)
	}
	if err == nil && report.Faults() > 0 {
		return fmt.Errorf("%s: %w", count(report.Faults(), "fault"), errReported)
	}
	return err
}

// writeReport writes a table: one line a finding, and what to do about it below.
func writeReport(w io.Writer, report doctor.Report) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "VERDICT\tWHAT\tWHERE\tFOUND")
	warnings := 0
	for _, f := range report {
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", printable(string(f.Verdict)), printable(f.What), printable(f.Where), printable(f.Found))
		if f.Advice != "" {
			fmt.Fprintf(table, "\t\t\t-> %s\n", printable(f.Advice))
		}
		if f.Verdict == doctor.Warning {
			warnings++
		}
	}
	if err := table.Flush(); err != nil {
		return err
	}
	_, err := fmt.Fprintf(w, "\n%s, %s\n", count(report.Faults(), "fault"), count(warnings, "warning"))
	return err
}
