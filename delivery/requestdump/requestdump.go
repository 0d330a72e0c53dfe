// Package requestdump parses a saved HTTP request. It accepts raw HTTP, a curl command, or a
// HAR file as written by browsers and webhook inspectors.
//
// A saved request often differs from the original, because editors add newlines and tools
// reformat bodies. Such changes break the signature of a genuine delivery, so [Request]
// lists any signs of them as warnings.
package requestdump

import (
	"bytes"
	"errors"
	"fmt"

	"oncegate/delivery"
)

// A Request is one saved request. Its Delivery has no arrival time.
type Request struct {
	Delivery *delivery.Delivery
	// Warnings lists reasons why the saved bytes may differ from the original.
	Warnings []string
}

// Options configures [Read].
type Options struct {
	// ReadFile reads a file named in a curl command, as in --data-binary @body.json. If it
	// is nil, such commands are rejected.
	ReadFile func(name string) ([]byte, error)
}

// ErrFormat is wrapped by the errors for input that is not a supported request format.
var ErrFormat = errors.New("cannot parse the saved request")

func formatError(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrFormat, fmt.Sprintf(format, args...))
}

// Read parses text and returns its requests. Only a HAR file can contain more than one.
func Read(text []byte, o Options) ([]Request, error) {
	trimmed := bytes.TrimLeft(bytes.TrimPrefix(text, []byte("\ufeff")), " \t\r\n")
	switch {
	case len(trimmed) == 0:
		return nil, formatError("the input is empty")
	case trimmed[0] == '{':
		return readHAR(trimmed)
	case isCurl(trimmed):
		r, err := readCurl(string(trimmed), o)
		return []Request{r}, err
	}
	r, err := readRaw(trimmed)
	return []Request{r}, err
}
