// Package provider holds what is known of each provider: how it signs, where
// its event key stands, how long it waits and retries, what it makes of an
// answer. It is data, one YAML file a provider, embedded or one's own; [Decode]
// reads both kinds, strictly, and a [Catalog] finds them by name.
//
//	preset, err := provider.Get("stripe")
//	...
//	verifier, err := verify.Compile(preset.Verify, options)
//	rules, err := keyextract.Compile(preset.KeySpec())
//
// # What a file says
//
// Preset describes the fields, schema.json is their JSON Schema, and
// docs/reference/provider-files.md shows how to write one. A preset names its sources and what
// is not confirmed. Oracle says whose SDK or published signature its scheme was
// held against; what has none says nothing there.
//
// # Enforced or observed
//
// A preset is enforced by default only where deliveries can be verified and
// there is a key of which it is known that two different events never share it.
// Notifications, which need none, say run: latest.
// Otherwise its mode is observe, and ObserveWhy says why: losing an event
// is worse than running one twice.
//
// # The key and the signature
//
// KeySigned says whether the key lies wholly among the signed bytes. Where it
// doesn't, a captured delivery can come again under another ID, and where the
// same ID comes with another body, on_mismatch may refuse it.
package provider

import (
	"embed"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"oncegate/internal/strictyaml"
)

//go:embed presets/*.yaml
var files embed.FS

// ErrUnknown says that there is no preset of that name.
var ErrUnknown = errors.New("no such provider")

// All returns every built-in preset, by name.
func All() ([]*Preset, error) { return Catalog(nil).All() }

// Names returns the names of the built-in presets, sorted.
func Names() ([]string, error) {
	entries, err := files.ReadDir("presets")
	if err != nil {
		return nil, fmt.Errorf("reading the presets: %w", err)
	}
	names := make([]string, 0, len(entries))
	for _, e := range entries {
		names = append(names, strings.TrimSuffix(e.Name(), ".yaml"))
	}
	slices.Sort(names)
	return names, nil
}

// Source returns the text of a built-in preset's file.
func Source(name string) ([]byte, error) {
	data, err := files.ReadFile(path.Join("presets", name+".yaml"))
	if err != nil || !ValidName(name) {
		return nil, fmt.Errorf("%w: %q", ErrUnknown, name)
	}
	return data, nil
}

// Get returns the built-in preset of that name. Its file, and no other, is parsed
// anew: the caller may keep it.
func Get(name string) (*Preset, error) {
	data, err := Source(name)
	if err != nil {
		return nil, err
	}
	var p *Preset
	root, faults := strictyaml.ParseAliased(data)
	if faults == nil {
		p, faults = Decode(root, name)
	}
	if faults != nil {
		return nil, fmt.Errorf("preset %s: %w", name, faults.Err())
	}
	return p, nil
}
