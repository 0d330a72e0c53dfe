package demoshop

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"strconv"
	"strings"
	"time"
)

// tolerance is the maximum difference between a signature's timestamp and the clock.
// Stripe's libraries use the same value.
const tolerance = 5 * time.Minute

var (
	errUnsigned = errors.New("missing Stripe-Signature header with t and v1 values")
	errStale    = errors.New("signed too long ago, or in the future")
	errWrong    = errors.New("signature does not match")
)

// check verifies a Stripe-Signature header of the form "t=TIME,v1=SIGNATURE". The header may
// have several v1 values, and one must be the hex HMAC-SHA256 of "TIME.BODY" under secret.
// See "verify manually" at docs.stripe.com/webhooks.
func check(header string, body []byte, secret string, now time.Time) error {
	var at string
	var given []string
	for item := range strings.SplitSeq(header, ",") {
		switch name, value, _ := strings.Cut(strings.TrimSpace(item), "="); name {
		case "t":
			at = value
		case "v1":
			given = append(given, value)
		}
	}
	seconds, err := strconv.ParseInt(at, 10, 64)
	if err != nil || len(given) == 0 {
		return errUnsigned
	}
	if age := now.Sub(time.Unix(seconds, 0)); age > tolerance || age < -tolerance {
		return errStale
	}
	want := sum(at, body, secret)
	for _, v := range given {
		got, err := hex.DecodeString(v)
		if err == nil && hmac.Equal(got, want) {
			return nil
		}
	}
	return errWrong
}

func sum(at string, body []byte, secret string) []byte {
	h := hmac.New(sha256.New, []byte(secret))
	h.Write([]byte(at))
	h.Write([]byte("."))
	h.Write(body)
	return h.Sum(nil)
}
