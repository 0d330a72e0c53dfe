package probe

import (
	"context"
	"fmt"
	"net/http"
	"slices"
)

// PingPath is where oncegate responds to a probe that is not for a route. No webhook handler
// uses this path, so a ping is harmless even if it reaches the app.
const PingPath = "/oncegate-ping"

// IsPing reports whether a request is a ping.
func IsPing(req *http.Request) bool {
	return req.Method == http.MethodOptions && req.URL.Path == PingPath && Is(req)
}

// Pong responds to a ping. replica is this replica's ID.
func Pong(w http.ResponseWriter, replica string) { respond(w, replica) }

// respond writes the response to a ping or a probe. seen is the value of seenHeader.
func respond(w http.ResponseWriter, seen string) {
	w.Header().Set(seenHeader, seen)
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
	_, h := ping(ctx, client, origin)
	return h
}

func ping(ctx context.Context, client *http.Client, origin string) (status int, _ http.Header) {
	req, err := http.NewRequestWithContext(ctx, http.MethodOptions, origin+PingPath, nil)
	if err != nil {
		return 0, nil
	}
	req.Header.Set(header, "ping")
	req.Header.Set("User-Agent", userAgent)
	resp, err := client.Do(req)
	if err != nil {
		return 0, nil
	}
	resp.Body.Close()
	return resp.StatusCode, resp.Header
}

// Servers describes what responds at an origin, which may be a load balancer.
type Servers struct {
	// Replicas has the ID of each oncegate: untrusted text of at most 40 characters. The ID is
	// empty if that oncegate's release does not send it.
	Replicas []string
	// Plain is true if a server without oncegate responded.
	Plain bool
}

// samplePings is the number of pings that [FindServers] sends. A load balancer that chooses between
// two servers at random hides a given one once in 4,096 times.
const samplePings = 12

// FindServers pings an origin several times. It stops at the first ping without a response.
func FindServers(ctx context.Context, client *http.Client, origin string) (found Servers) {
	for range samplePings {
		status, h := ping(ctx, client, origin)
		switch id := fmt.Sprintf("%.40s", h.Get(seenHeader)); {
		case h == nil:
			return found
		case !IsPong(h):
			// A firewall, a rate limit or a gateway shows nothing about the server behind it.
			stopped := isDenial(status) || status >= http.StatusInternalServerError
			found.Plain = found.Plain || !stopped
		case !slices.Contains(found.Replicas, id):
			found.Replicas = append(found.Replicas, id)
		}
	}
	return found
}
