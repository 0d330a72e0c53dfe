package outcome

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"oncegate/transport/routing"
)

// An Address is the host and path to which a delivery was sent. The zero value means that they
// are not known.
type Address struct {
	// Host is in lower case, and has no port.
	Host string `json:"host,omitempty"`
	// URLID is a hash of the host and path, because a path may contain a token. Spellings of one URL
	// have the same ID, so compare addresses by it.
	URLID string `json:"url_id,omitempty"`
}

// AddressOf returns the Address of a request with the given Host header and target. The address
// does not depend on letter case, or on anything that [URLID] ignores.
func AddressOf(host, target string) Address {
	return Address{Host: Cut(routing.Hostname(host)), URLID: URLID(host, strings.ToLower(target))}
}

// URLID returns a hash of a request's host and path. It ignores "www.", the port, a final slash, and
// the query, which some providers change with each retry. IDs are stored, so they must not change.
func URLID(host, target string) string {
	path, _, _ := strings.Cut(target, "?")
	sum := sha256.Sum256([]byte(strings.TrimPrefix(routing.Hostname(host), "www.") + strings.TrimSuffix(path, "/")))
	return hex.EncodeToString(sum[:8])
}

// String returns text such as "shop.example (URL 5d41402abc4b2a76)".
func (a Address) String() string {
	if a.Host == "" {
		return "URL " + a.URLID
	}
	return a.Host + " (URL " + a.URLID + ")"
}
