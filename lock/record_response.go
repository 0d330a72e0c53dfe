package lock

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// A Response is the app's response to an attempt, as stored for replay.
type Response struct {
	Status int
	Header []HeaderField
	Body   []byte
	// Stub is true if the body was omitted, usually because it was too large to store.
	Stub bool
}

// A HeaderField is one header line of a stored response.
type HeaderField struct{ Name, Value string }

// sealFormat is the format number in the first byte of a stored request, header list or
// response body. It is followed by the length of the encryption key's ID and the ID itself.
// A length of zero means that the data is not encrypted.
const sealFormat = 1

// Seal converts a request or response to its stored format, by adding a two-byte prefix that
// means "not encrypted". Package encryption may encrypt the result later. Seal returns nil
// if b is nil.
func Seal(b []byte) []byte {
	if b == nil {
		return nil
	}
	return append(append(make([]byte, 0, 2+len(b)), sealFormat, 0), b...)
}

// ErrUnreadable means that a stored request or response is corrupt, has an unsupported
// format or could not be decrypted.
var ErrUnreadable = errors.New("stored data is corrupt or its encryption key is not configured")

// Unseal reverses Seal, or returns ErrUnreadable. The result shares b's memory.
func Unseal(b []byte) ([]byte, error) {
	if b == nil {
		return nil, nil
	}
	if len(b) < 2 || b[0] != sealFormat || b[1] != 0 {
		return nil, ErrUnreadable
	}
	return b[2:], nil
}

// stubFlag is the bit for Response.Stub in the first byte of an encoded header list.
const stubFlag = 1

// Put encodes the response into r.
func (a *Response) Put(r *Record) {
	flags := byte(0)
	if a.Stub {
		flags = stubFlag
	}
	size := 3
	for _, l := range a.Header {
		size += len(l.Name) + len(l.Value) + 2
	}
	header := append(make([]byte, 0, size), sealFormat, 0, flags)
	for _, l := range a.Header {
		for _, s := range [2]string{l.Name, l.Value} {
			header = binary.AppendUvarint(header, uint64(len(s)))
			header = append(header, s...)
		}
	}
	r.ResponseStatus, r.ResponseHeader = a.Status, header
	r.ResponseBody = nil
	if len(a.Body) > 0 {
		r.ResponseBody = Seal(a.Body)
	}
}

// stubbed returns a copy of a response's encoded headers, flagged to show that the body was
// omitted. If the headers are encrypted, as they can be in the journal, it returns the flag
// without any headers.
func stubbed(header []byte) []byte {
	if plain, _ := Unseal(header); len(plain) == 0 {
		return Seal([]byte{stubFlag})
	}
	header = slices.Clone(header)
	header[2] |= stubFlag
	return header
}

// StoredResponse decodes the record's response. Errors wrap ErrUnreadable.
func (r *Record) StoredResponse() (*Response, error) {
	header, err := Unseal(r.ResponseHeader)
	if err != nil {
		return nil, fmt.Errorf("read the stored response headers of event %s: %w", r.Digest, err)
	}
	body, err := Unseal(r.ResponseBody)
	if err != nil {
		return nil, fmt.Errorf("read the stored response body of event %s: %w", r.Digest, err)
	}
	a := &Response{Status: r.ResponseStatus, Body: body}
	if len(header) > 0 {
		a.Stub = header[0]&stubFlag != 0
		header = header[1:]
	}
	for text := string(header); len(header) > 0; {
		var l HeaderField
		for _, s := range [2]*string{&l.Name, &l.Value} {
			n, w := binary.Uvarint(header)
			if w <= 0 || n > uint64(len(header)-w) {
				return nil, fmt.Errorf("read the stored response headers of event %s: %w", r.Digest, ErrUnreadable)
			}
			end := w + int(n)
			*s, text, header = text[w:end], text[end:], header[end:]
		}
		a.Header = append(a.Header, l)
	}
	return a, nil
}
