// Package probe checks that requests to a route's public address reach oncegate.
//
// A probe is a request without a body that has a random value in the Oncegate-Probe
// header. oncegate responds to it itself, on both enforced and observed routes. A probe
// is not counted as a delivery, and oncegate never forwards it to the app.
//
// The response contains a digest of the random value, the namespace and the route's
// name. A cache, an app that echoes headers or another app's oncegate therefore cannot
// be mistaken for this one. No secret is involved: probes find mistakes, not attackers.
//
// A probe also has the route's signature headers, with a placeholder as their value. The
// response names the replica and lists the placeholders that arrived. This reveals a proxy that
// removes signatures, and a replica that uses another store.
//
// [Is] and [Respond] implement the server side. [Prober.Survey] probes every URL variant
// of a route once, and a [Monitor] probes the common ones periodically. [Ping] checks
// only that an address leads to oncegate.
package probe

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"slices"
	"strings"

	"oncegate/config"
)

const (
	header       = "Oncegate-Probe"
	resultHeader = "Oncegate-Result"
	result       = "probe"
	userAgent    = "oncegate-probe"

	// seenHeader contains the ID of the responding replica, and then the names of up to
	// maxPlaceholders request headers whose value was placeholder, separated by spaces.
	seenHeader      = "Oncegate-Probe-Seen"
	placeholder     = "oncegate-placeholder"
	maxPlaceholders = 16
)

// Is reports whether a request on a route is a probe.
func Is(req *http.Request) bool {
	return req.ContentLength == 0 && req.Header[header] != nil
}

// Respond responds to a probe on behalf of all routes on its URL. replica is this replica's ID.
//
// The status is not a 2xx, which would acknowledge an event, and
// not one that web servers replace with an error page or count as a failure.
func Respond(w http.ResponseWriter, req *http.Request, namespace, replica string, routes ...*config.Route) {
	seen := []string{replica}
	for name, values := range req.Header {
		if len(seen) <= maxPlaceholders && slices.Contains(values, placeholder) {
			seen = append(seen, name)
		}
	}
	for _, route := range routes {
		w.Header().Add(header, proof(req.Header.Get(header), namespace, route.Name)+" "+string(route.Mode()))
	}
	respond(w, strings.Join(seen, " "))
}

func proof(nonce, namespace, route string) string {
	sum := sha256.Sum256([]byte(nonce + "\x00" + namespace + "\x00" + route))
	return hex.EncodeToString(sum[:16])
}
