package main

import (
	"fmt"
	"strings"

	"oncegate/config"
	"oncegate/provider"
)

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
	return nil, fmt.Errorf("provider %q: %w; `oncegate providers` lists them, docs/provider-files.md says how to add one", name, errNotFound)
}
