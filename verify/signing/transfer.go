package signing

import (
	"context"
	"slices"
	"strings"

	"oncegate/delivery"
	"oncegate/verify"
)

// Transfer signs changed, which is the verified batch original without some of its items. Each
// valid signature of original is replaced by one with the same secret, URL and timestamp. Tokens
// and the signatures of single items need no change. Transfer modifies neither delivery.
//
// Transfer returns ErrCannotSign if the result would not be valid, for example because the
// provider signs with a private key. It makes no network requests.
func Transfer(v *verify.Verifier, original, changed *delivery.Delivery) (*delivery.Delivery, error) {
	if v == nil {
		return nil, ErrCannotSign
	}
	schemes := slices.DeleteFunc(flatten(v.Schemes()), survivesSplit)
	if len(schemes) == 0 {
		return changed, nil
	}
	var pairs []string
	for _, scheme := range schemes {
		if scheme.Spec.Keys != nil || scheme.Spec.HTTP != "" {
			return nil, ErrCannotSign // Recognizes cannot check these schemes
		}
		if scheme.Spec.HMAC+scheme.Spec.Hash != "" && coversBody(scheme.Spec) {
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

// survivesSplit reports whether a batch passes scheme equally with and without some of its items.
func survivesSplit(scheme verify.Scheme) bool {
	spec := scheme.Spec
	signsEachItem := spec.Each != "" && !coversBody(spec)
	return spec.Token || spec.Basic || signsEachItem
}

// coversBody reports whether the signed text contains the whole body or form. If it contains only
// selected values, removing an item could move a forged one into the signed position.
func coversBody(spec *verify.Spec) bool {
	uses := func(placeholders ...string) bool {
		return slices.ContainsFunc(placeholders, func(p string) bool { return strings.Contains(spec.Signed, p) })
	}
	if spec.Signed == "" || uses("{body}", "{sha256}", "{sorted_json}") {
		return true
	}
	selectsJSON := uses("{json:", "{amount:") || spec.Fields != nil && spec.Fields.JSON != ""
	return uses("{fields}") && !selectsJSON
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
