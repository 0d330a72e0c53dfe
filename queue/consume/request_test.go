package consume

import (
	"bufio"
	"bytes"
	"net/http"
	"net/textproto"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/transport/forward"
)

var enrol = &config.Queue{Route: &config.Route{Name: "enrol"}}

func TestHeadersOfAMessage(t *testing.T) {
	got := requestOf(enrol, &Message{ID: "payments/0/7", Key: []byte{0, 1}, Tombstone: true, Headers: []Header{
		{"ce_id", "1"}, {"hostname", "web-1"}, {"note", "a\r\nHost: b"}, {"note", "two"},
		{"host", "admin"}, {"Content_Length", "0"}, {"oncegate.message", "other"}, {"X-Forwarded-For", "10.0.0.1"},
		{"Proxy", "http://elsewhere"}, {"a b", "c"}, {"trace", strings.Repeat("x", maxHeaderLine)},
	}}).Delivery.Header
	want := http.Header{
		"Ce-Id": {"1"}, "Hostname": {"web-1"}, "Note": {":YQ0KSG9zdDogYg==:", "two"},
		"Oncegate-Queue": {"enrol"}, "Oncegate-Message": {"payments/0/7"}, "Oncegate-Message-Key": {":AAE=:"},
		"Oncegate-Tombstone": {"true"}, "Oncegate-Dropped-Headers": {"6"}, "Message-Content_length": {"0"},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf(" got %v\nwant %v", got, want)
	}
}

func TestOversizedKeyCountsAsDroppedHeader(t *testing.T) {
	q := &config.Queue{Route: new(config.Route)}
	header := requestOf(q, &Message{Key: []byte(strings.Repeat("k", maxHeaderLine+1))}).Delivery.Header
	if got := header.Get(delivery.DroppedHeader); got != "1" {
		t.Errorf("%s = %q, want 1", delivery.DroppedHeader, got)
	}
}

// Web frameworks reject a Content-Encoding that they cannot apply to the body.
func TestContentHeadersOfAMessage(t *testing.T) {
	for _, c := range []struct{ declared, body, want string }{
		{"gzip", "\x1f\x8b", "gzip"},
		{"gzip:UTF-8", "\x1f\x8b", "gzip"},
		{"deflate", "\x78\x9c", "deflate"},
		{"gzip", "{}", ""},
		{"utf-8", "{}", ""},
	} {
		m := &Message{Body: []byte(c.body), Headers: []Header{{"content-encoding", c.declared}, {"content-type", "text/xml"}}}
		h := requestOf(enrol, m).Delivery.Header
		for name, want := range map[string]string{
			"Content-Encoding":         c.want,
			"Message-Content-Encoding": c.declared,
			"Content-Type":             "",
			"Message-Content-Type":     "text/xml",
		} {
			if got := h.Get(name); got != want {
				t.Errorf("%q: %s = %q, want %q", c, name, got, want)
			}
		}
	}
}

// Headers must survive HTTP encoding unchanged and stay within the size limit. Any header
// that PHP would read as a reserved one must be dropped.
func FuzzHeaders(f *testing.F) {
	f.Add("AUTHORIZATION", "Bearer x", uint8(1))
	f.Add("a", " \x00\n", uint8(200))
	f.Add("a", strings.Repeat("x", 900), uint8(60))
	f.Fuzz(func(t *testing.T, name, value string, n uint8) {
		header := requestOf(enrol, &Message{Key: []byte(value), Headers: slices.Repeat([]Header{{name, value}}, int(n))}).Delivery.Header
		var head bytes.Buffer
		header.Write(&head)
		read, err := textproto.NewReader(bufio.NewReader(strings.NewReader(head.String() + "\r\n"))).ReadMIMEHeader()
		if err != nil {
			t.Fatalf("read the header %q: %v", header, err)
		}
		if diff := cmp.Diff(header, http.Header(read)); diff != "" {
			t.Fatalf("header (-written +read):\n%s", diff)
		}
		if head.Len() > 7<<10 {
			t.Fatalf("the header has %d bytes, want at most 7 KiB", head.Len())
		}
		same := func(own string) bool { return delivery.SameHeader(name, own) }
		if (forward.Reserved(name) || slices.ContainsFunc([]string{"Host", "Authorization"}, same)) && n > 0 && header.Get("Oncegate-Dropped-Headers") == "" {
			t.Fatalf("reserved header %q was not dropped", name)
		}
	})
}
