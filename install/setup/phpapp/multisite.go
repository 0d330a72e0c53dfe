package phpapp

import (
	"context"
	_ "embed"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"oncegate/internal/untrusted"
)

// A Site is a WordPress site, which may be part of a multisite network.
type Site struct {
	ID           int
	Domain, Path string
	Plugins      []string // the folders of the active plugins
	PluginFolder string   // the absolute path of the folder that contains those
	// Stripe contains the signing secrets from the settings of WooCommerce's Stripe plugin. Each
	// is "" if it is missing or is not a signing secret. Agentic signs the checkouts of AI agents.
	Stripe struct{ Live, Test, Agentic string }
	// PayPalWebhookID is the ID of the webhook that WooCommerce's PayPal plugin has registered, or "".
	PayPalWebhookID string
}

var multisiteConstant = regexp.MustCompile(`(?m)^[^#/*\n]*(?:define\s*\(\s*['"]MULTISITE['"]\s*,|const\s+MULTISITE\s*=)\s*(\w*)`)

// IsMultisite reports whether the WordPress under root is configured as a network of sites. It
// supports the standard layout and Bedrock's.
func IsMultisite(root string) bool {
	if resolved, err := filepath.EvalSymlinks(root); err == nil {
		root = resolved
	}
	return slices.ContainsFunc([]string{"wp-config.php", "../wp-config.php", "../config/application.php"}, func(name string) bool {
		text, _ := untrusted.ReadFile(filepath.Join(root, name), maxSource) // most of these files do not exist
		m := multisiteConstant.FindStringSubmatch(string(text))
		return m != nil && !strings.EqualFold(m[1], "false") && m[1] != "0"
	})
}

//go:embed sites.php
var sitesScript string

// Sites loads the WordPress under root to list its sites. host is one of their host names.
// Without a network, it returns one site, whose Domain and Path are empty.
func Sites(ctx context.Context, php PHP, root, host string) (sites []Site, err error) {
	loader := filepath.Join(root, "wp-load.php")
	if _, err := os.Stat(loader); err != nil {
		loader = filepath.Join(root, "wp", "wp-load.php")
	}
	err = php.decode(ctx, &sites, sitesScript, "--", loader, host)
	if err == nil && len(sites) == 0 {
		err = errors.New("its database contains no sites")
	}
	if err != nil {
		return nil, err
	}
	return sites, nil
}

// PerSite returns a copy of each webhook for every site of a WordPress network, except sites
// where the webhook's plugin is inactive. Each site needs its own route, because a provider
// may send one event to several sites, and a shared route would block all but the first as
// duplicates.
func PerSite(hooks []Webhook, sites []Site) (all []Webhook) {
	for _, site := range sites {
		for _, w := range hooks {
			if w.Plugin == "" || slices.Contains(site.Plugins, w.Plugin) {
				w.Site = site.ID
				w.Hosts = site.hosts(sites)
				w.Path = strings.TrimSuffix(site.Path, "/") + w.Path
				all = append(all, w)
			}
		}
	}
	return all
}

// hosts returns the site's host names. WordPress also serves a site with the prefix "www.",
// unless that name belongs to another site.
func (s Site) hosts(network []Site) []string {
	host, _, _ := strings.Cut(s.Domain, ":")
	taken := slices.ContainsFunc(network, func(other Site) bool { return other.Domain == "www."+s.Domain })
	if taken || strings.HasPrefix(host, "www.") {
		return []string{host}
	}
	return []string{host, "www." + host}
}
