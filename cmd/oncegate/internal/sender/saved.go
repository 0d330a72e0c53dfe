package sender

import (
	"maps"
	"net/url"
	"slices"
	"strings"

	"oncegate/config"
	"oncegate/delivery"
)

// NewSavedSampler returns a Sampler that sends a saved request to target, changing only its
// signature. The fields of the saved query are added to those of target. Headers that describe the
// request's original way to the app are left out.
func NewSavedSampler(route *config.Route, target *url.URL, saved *delivery.Delivery) (*Sampler, error) {
	at := *target
	own := target.Query()
	for field := range strings.SplitSeq(saved.RawQuery(), "&") {
		name, _, _ := strings.Cut(field, "=")
		if name, _ = url.QueryUnescape(name); field != "" && !own.Has(name) {
			at.RawQuery = strings.TrimPrefix(at.RawQuery+"&"+field, "&")
		}
	}
	d := deliveryOf(route, saved.Method, &at, nil, string(saved.Body))
	maps.Copy(d.Header, saved.Header)
	maps.DeleteFunc(d.Header, func(name string, _ []string) bool { return describesPath(name) })
	return newUnchangedSampler(route, d)
}

// describesPath reports whether a header, given by its canonical name, belongs to a connection or
// was added by a proxy.
func describesPath(name string) bool {
	names := []string{"Connection", "Content-Length", "Expect", "Forwarded", "Via", "X-Original-Url", "X-Real-Ip", "X-Rewrite-Url"}
	return strings.HasPrefix(name, "X-Forwarded-") || slices.Contains(names, name)
}
