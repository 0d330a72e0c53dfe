package routing

import "strings"

// WooCommerce runs a handler for /wc-api/X, and for ?wc-api=X in any case. Its Stripe plugin then
// compares the query itself with this value, and responds with 200 if they differ.
const stripePlugin = "wc_stripe"

// IsStripePlugin reports whether the pattern selects WooCommerce's Stripe plugin.
func (p *Pattern) IsStripePlugin() bool {
	path, query := cutTarget(p.Target())
	if strings.HasSuffix(strings.ToLower(path), "/wc-api/"+stripePlugin+"/") {
		return true
	}
	for name, value := range decodedFields(query) {
		if name == "wc-api" && strings.EqualFold(value, stripePlugin) {
			return true
		}
	}
	return false
}

// IgnoredByStripePlugin reports whether a raw target reaches WooCommerce's Stripe plugin in a form
// that the plugin ignores.
func IgnoredByStripePlugin(target string) bool {
	reached := strings.Contains(strings.ToLower(Canonical(target))+"/", "/wc-api/"+stripePlugin+"/")
	_, query := cutTarget(target)
	var last string // PHP uses the last value of a field
	for name, value := range decodedFields(query) {
		if name == "wc-api" {
			last = value
		}
	}
	reached = reached || strings.EqualFold(strings.TrimSuffix(last, "/"), stripePlugin)
	return reached && last != stripePlugin
}

// workingTarget returns target, unless it has the path that the Stripe plugin ignores. It then
// returns the equivalent query.
func workingTarget(target string) string {
	p, query := cutTarget(target)
	folder, ok := strings.CutSuffix(p, "/wc-api/"+stripePlugin)
	if !ok {
		return target
	}
	return strings.TrimSuffix(folder+"/?wc-api="+stripePlugin+"&"+query, "&")
}
