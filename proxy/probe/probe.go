// Package probe finds out whether what senders send comes to oncegate.
//
// A probe is a request to a route's public address, without a body, that carries a
// random value in the header Oncegate-Probe. oncegate answers it itself, on enforced
// and observed routes alike: it is no delivery, is not counted as one, and never
// reaches the app. Any other answer is somebody else's.
//
// The answer is a digest of the random value, the namespace and the route's name, so
// that neither a cache, nor an app that echoes headers, nor another app's oncegate
// passes for this one. It holds no secret: probes find mistakes, not impostors.
//
// [Is] and [Answer] are the server's side. [Prober.Survey] probes every spelling of a
// route's path once, and a [Monitor] the common ones again and again. A [Ping] only
// asks whether an address leads to oncegate.
package probe

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"

	"oncegate/config"
)

const (
	header       = "Oncegate-Probe"
	resultHeader = "Oncegate-Result"
	result       = "probe"
	userAgent    = "oncegate-probe"
)

// Is reports whether a request on a route is a probe. A request with a body costs it
// one comparison.
func Is(req *http.Request) bool {
	return req.ContentLength == 0 && req.Header[header] != nil
}

// Answer answers a probe. The status is no 2xx, which would say that the app has taken
// an event, and none that web servers replace by a page or count as a failure.
func Answer(w http.ResponseWriter, req *http.Request, namespace string, route *config.Route) {
	w.Header().Set(header, proof(req.Header.Get(header), namespace, route.Name)+" "+string(route.Mode))
	Pong(w)
}

func proof(nonce, namespace, route string) string {
	sum := sha256.Sum256([]byte(nonce + "\x00" + namespace + "\x00" + route))
	return hex.EncodeToString(sum[:16])
}
