package signing

import (
	"context"
	"strings"

	"oncegate/delivery"
	"oncegate/verify"
)

// Transfer returns a copy of changed that v accepts. changed is the verified delivery original
// with another body. Each valid signature of original is replaced by one with the same secret,
// URL and timestamp. Tokens and the signatures of single items need no change.
//
// Transfer returns ErrCannotSign if the result would not be valid, for example because the
// provider signs with a private key. It makes no network requests.
func Transfer(v *verify.Verifier, original, changed *delivery.Delivery) (*delivery.Delivery, error) {
	if v == nil {
		return nil, ErrCannotSign
	}
	var pairs []string
	for _, scheme := range flatten(v.Schemes()) {
		if scheme.Spec.Keys != nil || scheme.Spec.HTTP != "" {
			return nil, ErrCannotSign // Recognizes cannot check these schemes
		}
		if hashesBody(scheme.Spec) {
			pairs = append(pairs, replacements(scheme, original, changed)...)
		}
	}
	replacer := strings.NewReplacer(pairs...)
	signed := *changed
	signed.Target = replacer.Replace(changed.Target)
	signed.Header = changed.Header.Clone()
	for _, lines := range signed.Header {
		for i := range lines {
			lines[i] = replacer.Replace(lines[i])
		}
	}
	if ok, _ := v.Recognizes(&signed); !ok {
		return nil, ErrCannotSign
	}
	return &signed, nil
}

// flatten replaces each "any" scheme by its alternatives.
func flatten(schemes []verify.Scheme) (all []verify.Scheme) {
	for _, scheme := range schemes {
		if len(scheme.Spec.Any) > 0 {
			all = append(all, flatten(scheme.Alternatives())...)
		} else {
			all = append(all, scheme)
		}
	}
	return all
}

// hashesBody reports whether a shared secret signs the whole body or form. If it signs only
// selected values, removing an item could move a forged one into the signed position.
func hashesBody(spec *verify.Spec) bool {
	coversBody := spec.Signed == "" || strings.Contains(spec.Signed, "{body}") || strings.Contains(spec.Signed, "{fields}")
	return coversBody && spec.HMAC+spec.Hash != ""
}

// replacements returns each signature of original that is valid under scheme, followed by the
// corresponding signature of changed.
func replacements(scheme verify.Scheme, original, changed *delivery.Delivery) (pairs []string) {
	// A provider may send an older signature beside the one that oncegate requires, as HubSpot
	// does. The app may check either.
	d := clone(original)
	for _, name := range scheme.Spec.ForbiddenHeaders {
		d.Header.Del(name)
	}
	_ = scheme.Watch(context.Background(), d, func(c verify.Comparison) { // ignore the error: the timestamp may be stale
		for old, secret := range signersOf(&c) {
			if sum, err := Sum(scheme, secret, c.Message.Of(changed).Write); err == nil {
				pairs = append(pairs, old, Encode(scheme.Spec, sum))
			}
		}
	})
	return pairs
}
