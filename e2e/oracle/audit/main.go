// Audit says which of the SDKs that presets are proven against have newer versions,
// and whether the presets still agree with those. It runs in the folder of package
// oracle and changes nothing there: the newer versions go into a copy.
//
//	go run ./audit [-list] [PRESET...]
//
// It ends with 1 where a preset and a newer SDK disagree, or could not be compared.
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
	list := flag.Bool("list", false, "list the newer versions, and run nothing")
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
		return errors.New("none of these is a preset that is proven against an SDK")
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

// report prints a line for each preset of each SDK, and then what the failed tests
// said. Without verdicts nothing was to be run.
func report(out io.Writer, newer []*sdk, verdicts map[string]verdict) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nPRESET\tLOOKED AT\tSDK\tPINNED\tNEWEST\tWITH THE NEWEST")
	var open []string
	for _, s := range newer {
		for _, p := range s.presets {
			word := cmp.Or(verdicts[p.Name].word, "not run")
			fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\n", p.Name, p.Checked.Date, s.name, s.pinned, s.newest, word)
			if verdicts != nil && word != agrees && !slices.Contains(open, p.Name) {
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
	return fmt.Errorf("look at %s", strings.Join(open, ", "))
}
