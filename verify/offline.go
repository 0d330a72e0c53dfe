package verify

import "net/http"

// ErrOffline is the underlying error when an offline Verifier needs the network.
var ErrOffline error = safeError("network requests are disabled")

// Offline returns a copy of v that makes no network requests. If verification needs one, it
// fails as Unavailable.
func (v *Verifier) Offline() (*Verifier, error) {
	if v == nil {
		return nil, nil
	}
	o := v.options
	o.Transport = offlineTransport{}
	o.Keys = nil // the shared cache of public keys has its own transport, which would still use the network
	return Compile(v.specs, o)
}

type offlineTransport struct{}

func (offlineTransport) RoundTrip(*http.Request) (*http.Response, error) { return nil, ErrOffline }
