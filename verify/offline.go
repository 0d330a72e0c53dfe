package verify

import "net/http"

// ErrOffline is the underlying error when an offline Verifier needs the network.
var ErrOffline error = safeError("network requests are disabled")

// Offline returns a copy of v that makes no network requests. If verification needs one, it
// fails as Unavailable.
//
// If v was compiled with Options.Keys, the copy shares that cache and can still fetch
// public keys through it.
func (v *Verifier) Offline() (*Verifier, error) {
	if v == nil {
		return nil, nil
	}
	o := v.options
	o.Transport = offlineTransport{}
	return Compile(v.specs, o)
}

type offlineTransport struct{}

func (offlineTransport) RoundTrip(*http.Request) (*http.Response, error) { return nil, ErrOffline }
