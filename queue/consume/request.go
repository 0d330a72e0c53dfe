package consume

import (
	"encoding/base64"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"

	"oncegate/config"
	"oncegate/delivery"
)

// Most servers take a head of 8 KiB and 100 lines.
const (
	maxHeaderLine  = 1 << 10
	maxHeaderBytes = 5 << 10
	maxHeaderLines = 64
)

// requestOf makes a request of a message. Whoever can publish chooses its headers, and must
// not get to choose who the app takes the caller for, or where the request goes.
func requestOf(q *config.Queue, m *Message) *Request {
	header := make(http.Header, min(len(m.Headers), maxHeaderLines)+4)
	lines, size := 0, 0
	for _, h := range m.Headers {
		name, value := cloudEventsName(h.Name), headerValue(h.Value)
		line := len(name) + len(value)
		if httpguts.ValidHeaderFieldName(name) && !reserved(name) && line <= maxHeaderLine && size+line <= maxHeaderBytes && lines < maxHeaderLines {
			header.Add(name, value)
			lines, size = lines+1, size+line
		}
	}
	own := func(name, value string) {
		value = headerValue(value)
		if value != "" && len(value) <= maxHeaderLine {
			header[name] = []string{value}
		}
	}
	own(delivery.QueueHeader, q.Name)
	own(delivery.MessageHeader, m.Place)
	own(delivery.KeyHeader, string(m.Key))
	own(delivery.SchemaHeader, m.SchemaID)
	if m.Tombstone {
		own(delivery.TombstoneHeader, "true")
	}
	if dropped := len(m.Headers) - lines; dropped > 0 {
		own(delivery.DroppedHeader, strconv.Itoa(dropped))
	}
	return &Request{
		Scope: q.Scope, Object: m.Object, Fault: m.Fault,
		Delivery: delivery.Delivery{Method: http.MethodPost, Header: header, Body: m.Body},
	}
}

// cloudEventsName turns the names of CloudEvents' bindings for Kafka and AMQP into HTTP's.
func cloudEventsName(name string) string {
	for _, prefix := range []string{"ce_", "cloudEvents_", "cloudEvents:"} {
		if attribute, ok := strings.CutPrefix(name, prefix); ok {
			return "ce-" + attribute
		}
	}
	return name
}

// headerValue returns what HTTP would not carry unchanged as a byte sequence of RFC 9651,
// and so what looks like one: different values stay different.
func headerValue(v string) string {
	if httpguts.ValidHeaderFieldValue(v) && strings.TrimSpace(v) == v && !strings.HasPrefix(v, ":") {
		return v
	}
	return ":" + base64.StdEncoding.EncodeToString([]byte(v)) + ":"
}

// reservedNames are never taken from a message, nor what begins with one and a hyphen.
var reservedNames = []string{
	"oncegate", "webhook", "host", "content", "authorization", "cookie", "proxy", "php-auth", "remote-user", "x-auth", "x-remote",
	"connection", "keep-alive", "te", "trailer", "transfer-encoding", "upgrade", "expect", "range", "if",
	"forwarded", "x-forwarded", "x-real-ip", "client-ip", "x-client-ip", "true-client-ip", "cf-connecting-ip",
	"x-http-method", "x-method-override", "x-original-url", "x-original-uri", "x-rewrite-url",
}

// reserved compares names as CGI does, to which all signs are one.
func reserved(name string) bool {
	folded := strings.Map(func(r rune) rune {
		if 'a' <= r && r <= 'z' || '0' <= r && r <= '9' {
			return r
		}
		return '-'
	}, strings.ToLower(name))
	return slices.ContainsFunc(reservedNames, func(own string) bool {
		rest, ok := strings.CutPrefix(folded, own)
		return ok && (rest == "" || rest[0] == '-')
	})
}
