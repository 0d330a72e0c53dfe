// Package provider describes webhook providers: their signature schemes, event keys,
// timeouts and retry behaviour. Each provider is one YAML file, called a preset. [Decode]
// parses a file, and a [Catalog] looks up built-in and custom presets by name.
//
//	preset, err := provider.Get("stripe")
//	...
//	verifier, err := verify.Compile(preset.Verify, options)
//	rules, err := keyextract.Compile(preset.KeySpec())
//
// [Preset] documents the fields, schema.json is the JSON Schema for built-in presets, and
// docs/reference/provider-files.md shows how to write a file.
//
// # Default mode
//
// A preset is enforced by default only if its deliveries can be verified and different
// events never share a key. Notifications that need no key use "run: latest". Other presets
// default to observe mode, because losing an event is worse than running it twice.
//
// # Unsigned keys
//
// Preset.KeySigned reports whether the signature covers the whole event key. If it does not,
// an attacker who captures a delivery can resend it under a different ID.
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

// ErrUnknown is returned when no preset has the requested name.
var ErrUnknown = errors.New("no such provider")

// All returns every built-in preset, sorted by name.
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

// Get returns the named built-in preset, or an error that wraps ErrUnknown. Each call parses
// the file again, so the caller owns the result.
func Get(name string) (*Preset, error) {
	data, err := Source(name)
	if err != nil {
		return nil, err
	}
	var p *Preset
	root, errs := strictyaml.ParseAliased(data)
	if errs == nil {
		p, errs = Decode(root, name)
	}
	if errs != nil {
		return nil, fmt.Errorf("preset %s: %w", name, errs.Err())
	}
	return p, nil
}
