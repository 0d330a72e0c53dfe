// Audit checks the presets against the newest versions of the providers' SDKs. Run it in
// e2e/oracle. It installs the newer versions in a temporary copy.
//
//	go run ./audit [-list] [PRESET...]
//
// It exits with status 1 if a preset disagrees with a newer SDK or could not be tested.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"text/tabwriter"

	"oncegate/provider"
)

func main() {
	list := flag.Bool("list", false, "list newer versions without running tests")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, os.Stdout, flag.Args(), *list)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "audit:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, out io.Writer, names []string, list bool) error {
	presets, err := provider.All()
	if err != nil {
		return err
	}
	sdks := sdksOf(slices.DeleteFunc(presets, func(p *provider.Preset) bool { return len(names) > 0 && !slices.Contains(names, p.Name) }))
	if len(sdks) == 0 {
		return errors.New("none of the given presets is tested against an SDK")
	}
	var newer []*sdk
	for _, s := range sdks {
		if err := s.lookUp(ctx); err != nil {
			return err
		}
		if s.newest != s.pinned {
			newer = append(newer, s)
		}
	}
	fmt.Fprintf(out, "%d of %d SDKs have a newer version\n", len(newer), len(sdks))
	if len(newer) == 0 {
		return nil
	}
	if list {
		return report(out, newer, nil)
	}
	verdicts, err := compare(ctx, newer)
	return errors.Join(report(out, newer, verdicts), err)
}

// report prints a row for each preset and SDK, followed by the output of failed tests.
// verdicts is nil if no tests were requested.
func report(out io.Writer, newer []*sdk, verdicts map[string]verdict) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nPRESET\tLAST CHECKED\tSDK\tPINNED\tNEWEST\tRESULT")
	var open []string
	for _, s := range newer {
		for _, p := range s.presets {
			result := cmp.Or(verdicts[p.Name].result, "not run")
			fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\n", p.Name, p.Checked.Date, s.name, s.pinned, s.newest, result)
			if verdicts != nil && result != agrees && !slices.Contains(open, p.Name) {
				open = append(open, p.Name)
			}
		}
	}
	if err := table.Flush(); err != nil || open == nil {
		return err
	}
	for _, name := range open {
		fmt.Fprintf(out, "\n%s:\n%s", name, strings.Join(verdicts[name].output, ""))
	}
	return fmt.Errorf("these presets failed or could not be tested: %s", strings.Join(open, ", "))
}
