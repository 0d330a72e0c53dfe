// Package storedrequest is how a delivery is kept with its claim, for the inbox, a witness or a
// rerun. Until the claim is done it is kept whole, so that it can be sent; what stays after
// that, and what an operator is shown, is redacted.
package storedrequest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"
	"unicode/utf8"

	"oncegate/delivery"
	"oncegate/verify"
	"oncegate/verify/signing"
)

// ErrUnsendable says that a kept request can't be sent as the route stands now.
var ErrUnsendable = errors.New("the kept request can't be sent")

// An envelope is the head of a delivery that is kept; the body follows it
// after a line feed.
type envelope struct {
	Method string      `json:"method"`
	Target string      `json:"target"`
	Host   string      `json:"host"`
	Header http.Header `json:"header"`
	// Peer is kept for an app that looks at who sends.
	Peer string `json:"peer,omitempty"`
	// Unverified and Batch are the delivery's.
	Unverified time.Time `json:"unverified,omitzero"`
	Batch      bool      `json:"batch,omitempty"`
	// Bytes: some of these are no UTF-8, which JSON can't hold, so that each
	// byte of all of them is written as the character of that number.
	Bytes bool `json:"bytes,omitempty"`
	// Partial: the body was not kept.
	Partial bool `json:"partial,omitempty"`
}

// Marshal returns a delivery as it is kept for a later attempt.
func Marshal(d *delivery.Delivery) []byte {
	k := envelope{Method: d.Method, Target: d.Target, Host: d.Host, Header: d.Header, Peer: d.Peer, Unverified: d.Unverified, Batch: d.Batch}
	return k.write(d.Body)
}

// write returns what readKept reads.
func (k envelope) write(body []byte) []byte {
	k.Bytes = !k.isUTF8()
	if k.Bytes {
		k = k.each(func(s string) string {
			var b strings.Builder
			for i := range len(s) {
				b.WriteRune(rune(s[i]))
			}
			return b.String()
		})
	}
	// Strings and lists of them always marshal.
	head, _ := json.Marshal(k)
	return append(append(head, '\n'), body...)
}

// isUTF8 reports whether each text that a sender chose is.
func (k envelope) isUTF8() bool {
	valid := utf8.ValidString(k.Target) && utf8.ValidString(k.Host)
	for _, values := range k.Header {
		for _, v := range values {
			valid = valid && utf8.ValidString(v)
		}
	}
	return valid
}

// readKept takes a kept request apart.
func readKept(kept []byte) (k envelope, body []byte, err error) {
	head, body, ok := bytes.Cut(kept, []byte("\n"))
	if !ok || json.Unmarshal(head, &k) != nil {
		return k, nil, fmt.Errorf("%w: it can't be read", ErrUnsendable)
	}
	if k.Bytes {
		k = k.each(func(s string) string {
			b := make([]byte, 0, len(s))
			for _, r := range s {
				b = append(b, byte(r))
			}
			return string(b)
		})
	}
	return k, body, nil
}

// each returns a copy of which each text that a sender chose went through f.
func (k envelope) each(f func(string) string) envelope {
	k.Target, k.Host = f(k.Target), f(k.Host)
	header := make(http.Header, len(k.Header))
	for name, values := range k.Header {
		for _, v := range values {
			header[name] = append(header[name], f(v))
		}
	}
	k.Header = header
	return k
}

// Parse makes a delivery of what Marshal kept, arrived now. Its body is a part of kept;
// its error is ErrUnsendable.
func Parse(kept []byte) (*delivery.Delivery, error) {
	k, body, err := readKept(kept)
	switch {
	case err != nil:
		return nil, err
	case k.Method == "" || k.Target == "":
		return nil, fmt.Errorf("%w: it can't be read", ErrUnsendable)
	case k.Partial:
		return nil, fmt.Errorf("%w: its body was not kept (record: headers)", ErrUnsendable)
	}
	if k.Header == nil {
		k.Header = http.Header{}
	}
	return &delivery.Delivery{
		Method: k.Method, Target: k.Target, Host: k.Host, Header: k.Header, Body: body, Peer: k.Peer,
		Arrived: time.Now(), Unverified: k.Unverified, Batch: k.Batch,
	}, nil
}

// SignAnew signs a delivery that is sent later than it came. Where no key is
// held the signature stays: it has a time that the app may mind, or none. Its error is
// ErrUnsendable.
func SignAnew(v *verify.Verifier, d *delivery.Delivery) error {
	if v == nil {
		return nil
	}
	if came := *d; !d.Unverified.IsZero() { // else a forgery that the app has refused would be made genuine
		came.Arrived = d.Unverified
		if err := v.Verify(context.Background(), &came); err != nil {
			return fmt.Errorf("%w: it came when its route verified nothing: %w", ErrUnsendable, err)
		}
	}
	v.Restore(d)
	lines, err := signing.Sign(v, d, d.Arrived)
	switch {
	case errors.Is(err, signing.ErrCannotSign):
		return nil
	case err != nil:
		return fmt.Errorf("%w: %w", ErrUnsendable, err)
	}
	for name, values := range lines {
		d.Header[name] = values
	}
	return nil
}
