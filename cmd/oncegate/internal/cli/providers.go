package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"oncegate/admin/display"
	"oncegate/admin/providercheck"
	"oncegate/config/configfile"
	"oncegate/provider"
)

func (p *program) providersCommand() *cobra.Command {
	var flags configFlags
	var asYAML bool
	cmd := &cobra.Command{
		Use:   "providers [NAME]",
		Short: "List the supported providers, or show how to set one up",
		Long: `List the built-in providers and those from your own provider files.

With a name, show where to find the provider's secret, what it signs, common
mistakes, and a route that you can paste into your configuration.`,
		Example: `  oncegate providers
  oncegate providers stripe`,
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
	cmd.Flags().BoolVar(&asYAML, "yaml", false, "with NAME: print the built-in provider file, as a starting point for your own")
	cmd.AddCommand(p.providersCheckCommand())
	return cmd
}

func (p *program) listProviders(catalog provider.Catalog) error {
	presets, err := catalog.All()
	if err != nil {
		return err
	}
	rows := [][]string{{"NAME", "PROVIDER", "MODE", "RETRIES FOR", "EVENT KEY"}}
	for _, preset := range presets {
		key := strings.Join(preset.KeyLabels(), " + ")
		mode := preset.Mode
		if preset.SignatureUntested() {
			mode += "*"
		}
		rows = append(rows, []string{preset.Name, display.Shortened(preset.Title, 30), mode, orDash(preset.RetriesFor()), orDash(key)})
	}
	if err := writeTable(p.stdout, rows); err != nil {
		return err
	}
	footnote := strings.Replace(provider.UntestedAdvice, ", ", ",\n  ", 1) // too wide for one line
	_, err = fmt.Fprintf(p.stdout, "\n* %s\n", footnote)
	return err
}

func (p *program) showProvider(catalog provider.Catalog, name string) error {
	preset, err := findProvider(catalog, name)
	if err != nil {
		return err
	}
	table := newProseTable(p.stdout)
	lines := preset.Describe()
	for i, line := range lines {
		if i > 0 && line.Label == lines[i-1].Label {
			line.Label = ""
		}
		fmt.Fprintf(table, "%s\t%s\n", line.Label, printable(line.Text))
	}
	fmt.Fprintf(table, "\n# a route to paste into %s\n%s", configfile.DefaultPath, configfile.ExampleRoute(preset))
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
		Short: "Test a provider file",
		Long: `Test a provider file offline, with a generated secret. Each sample is signed and
verified, and its event key is extracted. Then each field and header is changed,
removed and duplicated in turn. A modified request may pass only if its signed
content and event key are unchanged. The file's test vectors must also verify.

You can pass a provider's name instead of a file. The exit status is 0 if all tests pass.`,
		Example: `  oncegate providers check providers/acme.yaml`,
		Args:    cobra.MinimumNArgs(1),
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
	table := newProseTable(p.stdout)
	for _, f := range report {
		fmt.Fprintf(table, "%s\t%s\t%s\n", f.Level, f.Field, printable(f.Text))
	}
	if failures := report.Count(providercheck.Error); failures > 0 {
		return errors.Join(table.Flush(), fmt.Errorf("%s failed the check: %s", file, count(failures, "error")))
	}
	by := "only its own samples"
	if len(preset.Vectors) > 0 {
		by = "its samples and " + count(len(preset.Vectors), "vector")
	}
	fmt.Fprintf(table, "%s passed using %s, with %s\n", preset.Name, by, count(report.Count(providercheck.Warning), "warning"))
	return table.Flush()
}

func (p *program) fileOrProvider(flags *configFlags, name string) (*provider.Preset, error) {
	info, err := os.Stat(name)
	isFile := err == nil && !info.IsDir()
	if isFile || !provider.ValidName(name) {
		return configfile.ReadProvider(name)
	}
	c, err := configfile.Load(p.find(flags.options(p.env)), configfile.SectionProviders)
	if err != nil {
		return nil, err
	}
	return findProvider(c.Sources.Providers, name)
}

// catalog returns the providers that could be loaded. Configuration errors are only warnings
// here, so that users can still look up a provider.
func (p *program) catalog(flags *configFlags) provider.Catalog {
	o := p.find(flags.options(p.env))
	c, err := configfile.Load(o, configfile.SectionProviders)
	if err != nil {
		fmt.Fprintf(p.stderr, "warning: some of your own providers may be missing:\n%v\n", err)
		c, _ = configfile.Load(o, configfile.SectionFile) // an error was printed above
	}
	if c == nil {
		return nil
	}
	return c.Sources.Providers
}

// findProvider looks up a provider. It also accepts names such as "Stripe" and
// "checkout.com".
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
	return nil, fmt.Errorf("provider %q: %w; list providers with `oncegate providers`, or see docs/reference/provider-files.md to add one", name, errNotFound)
}
