package configfile

import (
	"reflect"
	"slices"
	"strings"

	"oncegate/config"
)

// maxEndpoints is the maximum number of routes on one URL. It limits the number of signature
// checks that one request can cause.
const maxEndpoints = 32

// endpointConflict returns advice if two routes that match the same request cannot share a
// URL, and otherwise "".
func (l *loader) endpointConflict(a, b *config.Route) string {
	queriesDiffer := !reflect.DeepEqual(a.Pattern.Query, b.Pattern.Query)
	signedURLsDiffer := queriesDiffer && a.Expected.URLSigned && b.Expected.URLSigned
	switch {
	case !a.Pattern.SameURL(&b.Pattern):
		return "give both the same host, match and path_ignore_case, or make their hosts or match conditions exclude each other; " +
			"write a second endpoint's query in its path, such as path: /stripe/webhook?version=2"
	case l.hasError("routes." + a.Name), l.hasError("routes." + b.Name):
		return "" // a verifier may be missing only because of that error
	case a.Upstream != b.Upstream, a.AlsoPage != b.AlsoPage:
		return "routes on one URL must have the same upstream and also_page"
	case (a.Run == config.RunTurns) != (b.Run == config.RunTurns):
		return "either both or neither must have run: turns"
	case a.Verifier == nil && b.Verifier == nil:
		if !queriesDiffer {
			return "routes that verify nothing need different queries, such as path: /hook?shop=2"
		}
	case a.Verifier == nil, b.Verifier == nil:
		return "both must require a signature, because anyone could otherwise reach the handler through the one that does not"
	case a.Verifier.Overlaps(b.Verifier) && !signedURLsDiffer:
		return "both accept the same signatures, so a captured delivery could run again on the other route; give each endpoint its own secret"
	}
	return ""
}

// checkOneEndpoint warns if a route appears to serve several endpoints. Their copies of an
// event share a claim, so a copy that the app ignores would block the one that it handles.
func (l *loader) checkOneEndpoint(field string, spec routeSpec) {
	hasQuery := func(url string) bool { return strings.Contains(url, "?") }
	if len(spec.Secrets) > 1 && slices.ContainsFunc(spec.AcceptURLs, hasQuery) {
		l.warn(field+".accept_urls", "allows a query, and the route has several secrets; if they belong to different endpoints, "+
			"only the first copy of each event reaches the app; give each endpoint its own route (docs/guides/keys-and-secrets.md)")
	}
}

// checkOwnQuery rejects a credential in the query of a route's path, which appears in logs.
func (l *loader) checkOwnQuery(field string, r *config.Route) {
	for _, c := range slices.Concat(r.Pattern.Match, r.Pattern.Query) {
		if len(c.In) > 0 && slices.Contains(r.Expected.AuthFields, c.Query) {
			l.errorf(field+".path", "must not contain the query field %s, which is used for verification; remove it", c.Query)
		}
	}
}
