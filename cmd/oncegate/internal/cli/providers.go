package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"oncegate/admin/providercheck"
	"oncegate/config"
	"oncegate/provider"
)

func (p *program) providersCommand() *cobra.Command {
	var flags configFlags
	var asYAML bool
	cmd := &cobra.Command{
		Use:   "providers [NAME]",
		Short: "List the providers that a route can name, or say all about one",
		Long: `providers lists the built-in presets, and the provider files of the configuration.
With a name it says which secret the provider wants and where that is found, what
to set there, what goes wrong most, what is signed, and gives a route to paste.`,
		Args: cobra.MaximumNArgs(1),
		ValidArgsFunction: func(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
			names, err := provider.Names()
			if err != nil || len(args) > 0 {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return names, cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return p.listProviders(p.catalog(&flags))
			}
			if asYAML {
				return p.printPreset(args[0])
			}
			return p.showProvider(p.catalog(&flags), args[0])
		},
	}
	flags.add(cmd)
	cmd.Flags().BoolVar(&asYAML, "yaml", false, "with a name: print the built-in preset's file, to begin one of your own with")
	cmd.AddCommand(p.providersCheckCommand())
	return cmd
}

func (p *program) listProviders(catalog provider.Catalog) error {
	presets, err := catalog.All()
	if err != nil {
		return err
	}
	table := tabwriter.NewWriter(p.stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "NAME\tPROVIDER\tMODE\tSIGNED BY\tEVENT KEY\tRETRIES FOR\tPROVEN AGAINST")
	for _, preset := range presets {
		key := orDash(strings.Join(preset.KeyPlaces(), " + "))
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", preset.Name, preset.Title, preset.Mode,
			shortened(preset.SignedBy(), 28), shortened(key, 40), orDash(preset.RetriesFor()), orDash(preset.Oracle))
	}
	return table.Flush()
}

func (p *program) showProvider(catalog provider.Catalog, name string) error {
	preset, err := findProvider(catalog, name)
	if err != nil {
		return err
	}
	table := tabwriter.NewWriter(p.stdout, 0, 0, 2, ' ', 0)
	lines := preset.Describe()
	for i, line := range lines {
		if i > 0 && line.Label == lines[i-1].Label {
			line.Label = ""
		}
		fmt.Fprintf(table, "%s\t%s\n", line.Label, printable(line.Text))
	}
	fmt.Fprintf(table, "\n# a route to paste into %s\n%s", config.DefaultPath, config.ExampleRoute(preset))
	return table.Flush()
}

func (p *program) printPreset(name string) error {
	preset, err := findProvider(nil, name)
	if err != nil {
		return err
	}
	text, err := provider.Source(preset.Name)
	if err == nil {
		_, err = p.stdout.Write(text)
	}
	return err
}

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

// catalog returns the providers that can be read: a broken configuration is no reason
// not to look one up.
func (p *program) catalog(flags *configFlags) provider.Catalog {
	catalog, err := config.Providers(p.find(flags.options(p.env)))
	if err != nil {
		fmt.Fprintf(p.stderr, "warning: providers of your own may be left out:\n%v\n", err)
	}
	return catalog
}

// findProvider takes a name as people write it: Stripe, checkout.com.
func findProvider(catalog provider.Catalog, name string) (*provider.Preset, error) {
	if own, ok := catalog[name]; ok {
		return own, nil
	}
	names, err := catalog.Names()
	if err != nil {
		return nil, err
	}
	switch similar, same := provider.Similar(name, names); {
	case same:
		return catalog.Get(similar[0])
	case similar != nil:
		return nil, fmt.Errorf("provider %q: %w; did you mean %s?", name, errNotFound, strings.Join(similar, " or "))
	}
	return nil, fmt.Errorf("provider %q: %w; `oncegate providers` lists them, docs/reference/provider-files.md says how to add one", name, errNotFound)
}
