package consume

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
)

// FingerprintHeader is a dead letter's, and holds its [Fingerprint].
const FingerprintHeader = "oncegate-fingerprint"

// maxFingerprinted bounds a fingerprint's parts, which take 12 bytes each.
const maxFingerprinted = 128

// Fingerprint ties the first place that a dead letter names to the parts of its message: key,
// body, headers or fields. Services hand headers on, and a message that got its place that way
// would be taken for a duplicate. It is no signature: who can publish can compute one.
func Fingerprint(place string, parts []Header) string {
	sums := digests(place, parts)
	return strings.Join(sums[:min(len(sums), maxFingerprinted)], ".")
}

// HasFingerprint reports whether a message has the place and all the parts of which a fingerprint
// was taken. It may have more, from the tool that has put it back.
func HasFingerprint(fingerprint, place string, parts []Header) bool {
	sums := digests(place, parts)
	return !slices.ContainsFunc(strings.SplitN(fingerprint, ".", maxFingerprinted), func(sum string) bool { return !slices.Contains(sums, sum) })
}

func digests(place string, parts []Header) []string {
	sums := []string{digest(Header{FingerprintHeader, place})}
	for _, part := range parts {
		if !changesInTransit(strings.ToLower(part.Name)) {
			sums = append(sums, digest(part))
		}
	}
	return sums
}

func digest(part Header) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q%s", part.Name, part.Value))
	return base64.RawURLEncoding.EncodeToString(sum[:8])
}

// changesInTransit reports whether a name, in lower case, is one of dead letters or of tracers.
func changesInTransit(name string) bool {
	switch name {
	case "traceparent", "tracestate", "baggage", "b3", "uber-trace-id", "x-amzn-trace-id", "newrelic", "sentry-trace":
		return true
	}
	prefixes := []string{"oncegate-", "kafka_dlt-", "x-b3-", "x-datadog-", "dd-pathway-"}
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}
