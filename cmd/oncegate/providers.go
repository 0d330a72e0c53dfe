package main

import (
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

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
