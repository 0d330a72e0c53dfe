package outcome

// An Address is the host and path to which a delivery was sent. The zero value means that they
// are not known.
type Address struct {
	// Host is in lower case, and has no port.
	Host string `json:"host,omitempty"`
	// URLID is a hash of the host and path, because a path may contain a token. Spellings of one URL
	// have the same ID, so compare addresses by it.
	URLID string `json:"url_id,omitempty"`
}

// String returns text such as "shop.example (URL 5d41402abc4b2a76)".
func (a Address) String() string {
	if a.Host == "" {
		return "URL " + a.URLID
	}
	return a.Host + " (URL " + a.URLID + ")"
}
