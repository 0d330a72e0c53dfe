package config

import (
	"oncegate/transport/routing"
)

// Expected lists the URLs, query fields and content types that a route's genuine deliveries
// use. Signatures rarely cover these. Unless they are checked, an attacker could resend a
// captured delivery with other values, so that the app ignores it but returns a 2xx, which
// marks the event done.
type Expected struct {
	URLs []routing.URLForm
	// AcceptURLs is the text of the accept_urls setting, which URLs includes.
	AcceptURLs []string
	// URLSigned is true if the signature covers the URL. The URL of a verified delivery is
	// then known to come from the provider.
	URLSigned bool
	// QueryFields names the query parameters that are allowed with any entry of URLs.
	// AuthFields is the subset that is read to verify a delivery.
	QueryFields, AuthFields []string
	// ContentTypes are accepted in addition to the usual type for the body's format. They
	// are patterns for path.Match, or NoContentType.
	ContentTypes []string
}

// NoContentType stands for a missing Content-Type header.
const NoContentType = "none"
