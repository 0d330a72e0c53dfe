package setup

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"oncegate/admin/doctor"
	"oncegate/config/configfile"
	"oncegate/install/setup/phpapp"
	"oncegate/provider"
)

func (h Host) providersDir() string { return filepath.Join(h.ConfigDir, "providers") }

func isProviderFile(name string) bool {
	return slices.Contains([]string{".yaml", ".yml"}, filepath.Ext(name)) && !strings.HasPrefix(filepath.Base(name), ".")
}

// planProviders reads the provider files in the site's providers folder, and those that --route
// names. It plans to copy the latter into the folder, because the service cannot read home
// directories.
func (p *Plan) planProviders() error {
	p.providers = provider.Catalog{}
	files, err := filepath.Glob(filepath.Join(p.host.providersDir(), "*"))
	if err != nil {
		return err
	}
	for _, file := range files {
		if !isProviderFile(file) {
			continue
		}
		preset, err := configfile.ReadProvider(file)
		if err != nil {
			return err
		}
		p.providers[preset.Name] = preset
	}
	for i, route := range p.Routes {
		sender, _, ok := strings.Cut(route, "=")
		if file, _ := configfile.CutTurns(sender); ok && isProviderFile(file) {
			name, err := p.copyProvider(file)
			if err != nil {
				return err
			}
			// Replace the provider file's path with the provider's name, so that later runs of init
			// read the copy in the providers folder.
			p.Routes[i] = name + strings.TrimPrefix(route, file)
		}
	}
	return nil
}

// copyProvider plans to copy a provider file into the site's providers folder, and returns the
// provider's name.
func (p *Plan) copyProvider(file string) (name string, err error) {
	preset, err := configfile.ReadProvider(file)
	if err != nil {
		return "", err
	}
	if known := p.providers[preset.Name]; known != nil && sameFile(known.File, file) {
		return preset.Name, nil
	}
	p.providers[preset.Name] = preset
	text, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	return preset.Name, p.write(filepath.Join(p.host.providersDir(), preset.Name+".yaml"), string(text), 0o644)
}

// builtInPresets parses the built-in presets once, because that takes most of a plan's time.
var builtInPresets = sync.OnceValues(provider.All)

// presets returns the presets by which webhooks are recognized. The caller must not change them.
func (p *Plan) presets() ([]*provider.Preset, error) {
	if len(p.providers) == 0 {
		return builtInPresets()
	}
	return p.providers.All()
}

// sender returns the preset of a webhook's sender, and the route settings that describe the
// sender.
func (p *Plan) sender(w phpapp.Webhook) (_ *provider.Preset, settings string, err error) {
	if w.SignatureHeader != "" {
		if !w.TakesTurns { // see mustKeepKey
			settings = fmt.Sprintf("    verify: {hmac: sha256, header: %q, format: \"{hex}\"}\n", w.SignatureHeader) +
				setting("    key: {digest: body}", "equal bodies count as one event until the unfinished events are resolved")
		}
		return &provider.Preset{Title: "HMAC-SHA256 in the " + w.SignatureHeader + " header"}, settings, nil
	}
	preset, err := p.providers.Get(w.Provider)
	if err != nil && w.TakesTurns {
		p.note(doctor.Warning, "lock", w.Provider, "has no preset, so only identical requests take turns",
			"to make all requests about one order take turns, add a rule such as lock: {key: {form: order_id}} to the route")
		return &provider.Preset{Title: w.Provider}, "", nil
	}
	return preset, "    provider: " + w.Provider + "\n", err
}
