// Package explain says why a delivery is refused, for a person: what verification
// saw, and what would have made it pass. Nothing of it holds a secret.
package explain

import (
	"bytes"
	"context"
	"time"

	"oncegate/delivery"
	"oncegate/verify"
	"oncegate/verify/signing"
)

// A Trace is what verification saw of a delivery.
type Trace struct {
	// Checks are the schemes and alternatives that got as far as comparing, or as
	// asking for the key to compare with.
	Checks []Check
	// Err is what Verify returns.
	Err error
}

// A Check is one comparison.
type Check struct {
	// Item is the number, from 1 on, of the item that is signed; 0: the delivery.
	Item int
	// Place is where the signatures were found.
	Place string
	// Signed is the signed text; a secret in it is written as ***.
	Signed []byte
	// Given are the signatures of the delivery, as written there.
	Given []string
	// Computed are the first 8 characters of what each secret gives.
	Computed []string
	// URL is the URL that went into the signed text, if one did.
	URL string
	// Time is the time of signing, as written; At the same, read.
	Time string
	At   time.Time
	// Requests says that the key was not at hand, so that nothing was compared.
	Requests bool
	Fits     bool
}

// Verify verifies a delivery and says what was seen on the way.
func Verify(ctx context.Context, v *verify.Verifier, d *delivery.Delivery) Trace {
	var t Trace
	t.Err = v.Watch(ctx, d, func(c verify.Comparison) { t.Checks = append(t.Checks, checkOf(&c)) })
	return t
}

func checkOf(c *verify.Comparison) Check {
	check := Check{
		Item: c.Item, Place: c.Place, Given: c.Given, URL: c.URL, Time: c.Time, At: c.At,
		Fits: c.Fits, Requests: c.Err != nil, Computed: computed(c),
	}
	var text bytes.Buffer
	if err := c.Message.Write(&text, []byte("***")); err == nil {
		check.Signed = text.Bytes()
	}
	return check
}

// computed is what begins the signatures that would fit; nil where a provider's
// private key alone makes them.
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
