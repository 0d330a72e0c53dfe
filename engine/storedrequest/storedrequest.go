// Package storedrequest defines how a delivery is stored with its claim, for the inbox or a
// manual retry. Until the claim is done, the complete request is stored so that
// it can be sent. It is redacted afterwards, and whenever it is shown to an operator.
package storedrequest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"
	"unicode/utf8"

	"oncegate/delivery"
)

// ErrUnsendable means that a stored request cannot be sent with the current configuration.
var ErrUnsendable = errors.New("cannot send the stored request")

// An envelope is the JSON part of a stored request. A line feed and the body follow it.
type envelope struct {
	Method string      `json:"method"`
	Target string      `json:"target"`
	Host   string      `json:"host"`
	Header http.Header `json:"header"`
	// Peer is stored for apps that check the sender's address.
	Peer string `json:"peer,omitempty"`
	// Unverified, Resign and Batch are copied from the delivery.
	Unverified time.Time `json:"unverified,omitzero"`
	Resign     bool      `json:"resign,omitempty"`
	Batch      bool      `json:"batch,omitempty"`
	// Bytes is true if some string is not valid UTF-8, which JSON cannot represent. Every byte
	// of the target, host and headers is then stored as the code point with the same number.
	Bytes bool `json:"bytes,omitempty"`
	// Partial is true if the body was not stored.
	Partial bool `json:"partial,omitempty"`
}

// Marshal encodes a delivery for storage.
func Marshal(d *delivery.Delivery) []byte {
	k := envelope{Method: d.Method, Target: d.Target, Host: d.Host, Header: d.Header, Peer: d.Peer, Unverified: d.Unverified, Resign: d.Resign, Batch: d.Batch}
	return k.write(d.Body)
}

// write is the inverse of decode.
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

// isUTF8 reports whether the target, host and headers are valid UTF-8.
func (k envelope) isUTF8() bool {
	valid := utf8.ValidString(k.Target) && utf8.ValidString(k.Host)
	for _, values := range k.Header {
		for _, v := range values {
			valid = valid && utf8.ValidString(v)
		}
	}
	return valid
}

// decode splits a stored request into its envelope and body.
func decode(stored []byte) (k envelope, body []byte, err error) {
	head, body, ok := bytes.Cut(stored, []byte("\n"))
	if !ok || json.Unmarshal(head, &k) != nil {
		return k, nil, fmt.Errorf("%w: it cannot be decoded", ErrUnsendable)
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

// each returns a copy with f applied to the target, the host and every header value.
func (k envelope) each(f func(string) string) envelope {
	k.Target = f(k.Target)
	k.Host = f(k.Host)
	header := make(http.Header, len(k.Header))
	for name, values := range k.Header {
		for _, v := range values {
			header[name] = append(header[name], f(v))
		}
	}
	k.Header = header
	return k
}

// Parse decodes the output of Marshal, and sets the arrival time to now. The body shares
// memory with stored. Every error wraps ErrUnsendable.
func Parse(stored []byte) (*delivery.Delivery, error) {
	k, body, err := decode(stored)
	switch {
	case err != nil:
		return nil, err
	case k.Method == "" || k.Target == "":
		return nil, fmt.Errorf("%w: it cannot be decoded", ErrUnsendable)
	case k.Partial:
		return nil, fmt.Errorf("%w: its body was not stored (store_requests: headers)", ErrUnsendable)
	}
	if k.Header == nil {
		k.Header = http.Header{}
	}
	return &delivery.Delivery{
		Method: k.Method, Target: k.Target, Host: k.Host, Header: k.Header, Body: body, Peer: k.Peer,
		Arrived: time.Now(), Unverified: k.Unverified, Resign: k.Resign, Batch: k.Batch, Stored: true,
	}, nil
}
