package probe

import (
	"context"
	"net/http"
)

// PingPath is where oncegate responds to a probe that is not for a route. No webhook handler
// uses this path, so a ping is harmless even if it reaches the app.
const PingPath = "/oncegate-ping"

// IsPing reports whether a request is a ping.
func IsPing(req *http.Request) bool {
	return req.Method == http.MethodOptions && req.URL.Path == PingPath && Is(req)
}

// Pong responds to a ping.
func Pong(w http.ResponseWriter) {
	w.Header().Set(resultHeader, result)
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Content-Length", "0")
	w.WriteHeader(http.StatusUnprocessableEntity)
}

// Ping reports whether any oncegate responds at an origin (scheme and host).
func Ping(ctx context.Context, client *http.Client, origin string) bool {
	return IsPong(PingHeader(ctx, client, origin))
}

// IsPong reports whether the header of a ping's response came from oncegate.
func IsPong(h http.Header) bool { return h.Get(resultHeader) == result }

// PingHeader sends the request of [Ping], and returns the response's header, or nil if there is no response.
func PingHeader(ctx context.Context, client *http.Client, origin string) http.Header {
	req, err := http.NewRequestWithContext(ctx, http.MethodOptions, origin+PingPath, nil)
	if err != nil {
		return nil
	}
	req.Header.Set(header, "ping")
	req.Header.Set("User-Agent", userAgent)
	resp, err := client.Do(req)
	if err != nil {
		return nil
	}
	resp.Body.Close()
	return resp.Header
}
