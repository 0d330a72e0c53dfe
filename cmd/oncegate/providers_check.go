package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"oncegate/cmd/oncegate/internal/providercheck"
	"oncegate/config"
	"oncegate/provider"
)

func (p *program) providersCheckCommand() *cobra.Command {
	var flags configFlags
	cmd := &cobra.Command{
		Use:   "check FILE...",
		Short: "Prove a provider file",
		Long: `check reads a provider file as serve does, and tries it with a secret that it makes
up: each sample is signed, verified and keyed; then each of its fields and headers
is altered, dropped and doubled, which may be accepted only where nothing signed
was changed, and under the same key. Its vectors, which others have signed, must
verify. Nothing is sent, and nobody is asked.

In place of a file it takes a name: of a built-in preset, or of one that stands in
the configuration. It ends with 0 where it found no fault.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, files []string) (err error) {
			for _, file := range files {
				err = errors.Join(err, p.checkProvider(cmd.Context(), &flags, file))
			}
			return err
		},
	}
	flags.add(cmd)
	return cmd
}

func (p *program) checkProvider(ctx context.Context, flags *configFlags, file string) error {
	preset, err := p.fileOrProvider(flags, file)
	if err != nil {
		return err
	}
	report, err := providercheck.Check(ctx, preset)
	if err != nil {
		return err
	}
	table := tabwriter.NewWriter(p.stdout, 0, 0, 2, ' ', 0)
	for _, f := range report {
		fmt.Fprintf(table, "%s\t%s\t%s\n", f.Level, f.Field, printable(f.Text))
	}
	if faults := report.Count(providercheck.Fault); faults > 0 {
		return errors.Join(table.Flush(), fmt.Errorf("%s is not proven: %s", file, count(faults, "fault")))
	}
	by := "its own samples alone"
	if len(preset.Vectors) > 0 {
		by = "its samples and " + count(len(preset.Vectors), "vector")
	}
	fmt.Fprintf(table, "%s is proven by %s, with %s\n", preset.Name, by, count(report.Count(providercheck.Warning), "warning"))
	return table.Flush()
}

func (p *program) fileOrProvider(flags *configFlags, name string) (*provider.Preset, error) {
	if info, err := os.Stat(name); err == nil && !info.IsDir() || !provider.ValidName(name) {
		return config.ReadProvider(name)
	}
	catalog, err := config.Providers(p.find(flags.options(p.env)))
	if err != nil {
		return nil, err
	}
	return findProvider(catalog, name)
}
