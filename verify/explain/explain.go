// Package explain helps users debug failed verification. It reports the signature
// comparisons and suggests fixes, without revealing secrets.
package explain

import (
	"bytes"
	"context"
	"time"

	"oncegate/delivery"
	"oncegate/verify"
	"oncegate/verify/signing"
)

// A Trace records the verification of a delivery.
type Trace struct {
	// Checks lists the attempted signature comparisons.
	Checks []Check
	// Err is the result of verification.
	Err error
}

// A Check describes one signature comparison.
type Check struct {
	// Item is the 1-based number of the signed item, or 0 for the whole delivery.
	Item int
	// Location is where the signatures were found.
	Location string
	// Signed is the signed text; a secret in it is written as ***.
	Signed []byte
	// Given lists the signatures as they were sent.
	Given []string
	// Computed has the first 8 characters of the expected signature for each secret.
	Computed []string
	// URL is the URL in the signed text, if any.
	URL string
	// Time is the timestamp as it was sent, and At is its parsed value.
	Time string
	At   time.Time
	// Skipped reports that no comparison was possible, usually because the key was
	// unavailable.
	Skipped bool
	Matches bool
}

// Verify verifies d and returns a trace of the comparisons.
func Verify(ctx context.Context, v *verify.Verifier, d *delivery.Delivery) Trace {
	var t Trace
	t.Err = v.Watch(ctx, d, func(c verify.Comparison) { t.Checks = append(t.Checks, checkOf(&c)) })
	return t
}

func checkOf(c *verify.Comparison) Check {
	check := Check{
		Item: c.Item, Location: c.Location, Given: c.Given, URL: c.URL, Time: c.Time, At: c.At,
		Matches: c.Matches, Skipped: c.Err != nil, Computed: computed(c),
	}
	var text bytes.Buffer
	if err := c.Message.Write(&text, []byte("***")); err == nil {
		check.Signed = text.Bytes()
	}
	return check
}

// computed returns the first 8 characters of the signature that each secret would produce.
// It returns nil for a public-key scheme.
func computed(c *verify.Comparison) (prefixes []string) {
	if c.Scheme.Spec.HMAC+c.Scheme.Spec.Hash == "" {
		return nil
	}
	secrets, err := c.Scheme.Secrets()
	if err != nil {
		return nil
	}
	for _, secret := range secrets {
		sum, err := signing.Sum(c.Scheme, secret, c.Message.Write)
		if err != nil {
			return nil
		}
		prefixes = append(prefixes, signing.Encode(c.Scheme.Spec, sum)[:8])
	}
	return prefixes
}
