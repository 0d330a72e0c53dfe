package consume

import (
	"bytes"
	"encoding/base64"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/engine"
)

// These limits keep requests within the 8 KiB and 100 header lines that most servers accept.
const (
	maxHeaderLine  = 1 << 10
	maxHeaderBytes = 5 << 10
	maxHeaderLines = 64
)

// requestOf converts a message to a request. Publishers control the message's headers, so it
// drops those that could affect authentication or routing.
func requestOf(q *config.Queue, m *Message) *Request {
	header := make(http.Header, min(len(m.Headers), maxHeaderLines)+4)
	lines, size := 0, 0
	for _, h := range m.Headers {
		name, value := headerName(h.Name), headerValue(h.Value)
		line := len(name) + len(value)
		if httpguts.ValidHeaderFieldName(name) && !reserved(name) && line <= maxHeaderLine && size+line <= maxHeaderBytes && lines < maxHeaderLines {
			header.Add(name, value)
			lines, size = lines+1, size+line
		}
	}
	dropped := len(m.Headers) - lines
	own := func(name, value string) {
		switch value = headerValue(value); {
		case len(value) > maxHeaderLine:
			dropped++
		case value != "":
			header[name] = []string{value}
		}
	}
	own(delivery.QueueHeader, q.Name)
	own(delivery.MessageHeader, m.ID)
	own(delivery.KeyHeader, string(m.Key))
	own(delivery.SchemaHeader, m.SchemaID)
	own("Content-Encoding", compression(header, m.Body))
	if m.Tombstone {
		own(delivery.TombstoneHeader, "true")
	}
	if dropped > 0 {
		own(delivery.DroppedHeader, strconv.Itoa(dropped))
	}
	return &Request{
		Scope: q.Scope, Object: m.Object, Err: m.Err,
		Delivery: delivery.Delivery{Method: http.MethodPost, Header: header, Body: m.Body},
	}
}

// compression returns the HTTP content coding of a body that the message declares as
// compressed. It also checks the body, because publishers often copy headers to new messages.
func compression(header http.Header, body []byte) string {
	declared := strings.ToLower(strings.Join(delivery.HeaderLines(header, "Message-Content-Encoding"), ","))
	switch {
	case strings.Contains(declared, "gzip") && bytes.HasPrefix(body, []byte{0x1f, 0x8b}): // RFC 1952
		return "gzip"
	case strings.Contains(declared, "deflate") && bytes.HasPrefix(body, []byte{0x78}): // RFC 1950
		return "deflate"
	}
	return ""
}

// headerName returns the HTTP name of a message header. Content-* headers get a prefix, so that
// they cannot change how the request is parsed. CloudEvents headers are converted from the Kafka
// or AMQP binding to the HTTP binding.
func headerName(name string) string {
	if strings.HasPrefix(engine.PortableHeader(name), "Content-") {
		return "Message-" + name
	}
	for _, prefix := range []string{"ce_", "cloudEvents_", "cloudEvents:"} {
		if attribute, ok := strings.CutPrefix(name, prefix); ok {
			return "ce-" + attribute
		}
	}
	return name
}

// headerValue encodes v as an RFC 9651 byte sequence if HTTP cannot carry it unchanged.
// Values that start with a colon are encoded too, so that the result is unambiguous.
func headerValue(v string) string {
	if httpguts.ValidHeaderFieldValue(v) && strings.TrimSpace(v) == v && !strings.HasPrefix(v, ":") {
		return v
	}
	return ":" + base64.StdEncoding.EncodeToString([]byte(v)) + ":"
}

// reservedNames lists headers that are never copied from a message. Each also matches as a
// prefix followed by a hyphen.
var reservedNames = []string{
	"oncegate", "webhook", "host", "content", "authorization", "cookie", "proxy", "php-auth", "remote-user", "x-auth", "x-remote",
	"connection", "keep-alive", "te", "trailer", "transfer-encoding", "upgrade", "expect", "range", "if",
	"forwarded", "x-forwarded", "x-real-ip", "client-ip", "x-client-ip", "true-client-ip", "cf-connecting-ip",
	"x-http-method", "x-method-override", "x-original-url", "x-original-uri", "x-rewrite-url",
}

// reserved reports whether name matches reservedNames. Like CGI, it treats all punctuation
// as equal.
func reserved(name string) bool {
	folded := strings.ToLower(engine.PortableHeader(name))
	return slices.ContainsFunc(reservedNames, func(own string) bool {
		return folded == own || strings.HasPrefix(folded, own+"-")
	})
}
