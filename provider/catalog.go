package provider

import (
	"maps"
	"slices"
	"strings"

	"oncegate/internal/strictyaml"
)

// A Catalog maps names to custom presets. Its methods also find the built-in presets, but a
// custom preset overrides a built-in one with the same name. A nil Catalog is valid.
type Catalog map[string]*Preset

// Get returns the preset of that name, or an error that wraps ErrUnknown.
func (c Catalog) Get(name string) (*Preset, error) {
	if p, ok := c[name]; ok {
		return p, nil
	}
	return Get(name)
}

// Names returns the names of all presets, sorted. It parses no file.
func (c Catalog) Names() ([]string, error) {
	names, err := Names()
	names = slices.AppendSeq(names, maps.Keys(c))
	slices.Sort(names)
	return slices.Compact(names), err
}

// All returns every preset, sorted by name.
func (c Catalog) All() ([]*Preset, error) {
	names, err := c.Names()
	if err != nil {
		return nil, err
	}
	all := make([]*Preset, len(names))
	for i, name := range names {
		if all[i], err = c.Get(name); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// Similar suggests names for the possibly misspelled text. If a name differs only in case
// and punctuation, Similar returns it and sets same. Otherwise it returns the names that
// contain text or, if none do, the closest name.
func Similar(text string, names []string) (similar []string, same bool) {
	plain := strings.NewReplacer("-", "", "_", "", ".", "", " ", "").Replace
	wanted := plain(strings.ToLower(text))
	for _, name := range names {
		if plain(name) == wanted {
			return []string{name}, true
		}
		if len(wanted) >= 3 && strings.Contains(plain(name), wanted) {
			similar = append(similar, name)
		}
	}
	if near := strictyaml.Nearest(text, names); similar == nil && near != "" {
		similar = []string{near}
	}
	return similar, false
}

// ValidName reports whether name is a valid preset name.
func ValidName(name string) bool {
	return name != "" && len(name) <= 64 && name[0] != '-' && name[0] != '_' &&
		strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-_") == ""
}
