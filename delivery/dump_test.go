package delivery_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"oncegate/delivery"
)

// show formats a request on one line.
func show(dump delivery.Dump) string {
	d := dump.Delivery
	text := fmt.Sprintf("%s %s @%s %q", d.Method, d.Target, d.Host, d.Body)
	for _, name := range slices.Sorted(maps.Keys(d.Header)) {
		text += fmt.Sprintf(" %s=%s", name, strings.Join(d.Header[name], "|"))
	}
	if len(dump.Warnings) > 0 {
		text += " (with warnings)"
	}
	return text
}

func TestRead(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{"unchanged", "POST /hook?a=1 HTTP/1.1\r\nHost: shop.example\r\nX-Sig: 1\r\nContent-Length: 2\r\n\r\n{}", `POST /hook?a=1 @shop.example "{}" Content-Length=2 X-Sig=1`},
		{"saved by an editor", "POST /hook HTTP/1.1\nHost: shop.example\nContent-Length: 2\n\n{}\n", `POST /hook @shop.example "{}" Content-Length=2`},
		{"a body with empty lines", "POST /hook HTTP/1.1\nHost: h\n\na\r\n\r\nb", `POST /hook @h "a\r\n\r\nb"`},
		{"trailing newline without Content-Length", "POST /hook HTTP/1.1\nHost: h\n\n{}\n", `POST /hook @h "{}\n" (with warnings)`},
		{"in chunks", "POST /hook HTTP/1.1\nHost: h\nTransfer-Encoding: chunked\n\n2\r\n{}\r\n0\r\n\r\n", `POST /hook @h "{}"`},
		{"chunks already decoded", "POST /hook HTTP/1.1\nHost: h\nTransfer-Encoding: chunked\n\n{}", `POST /hook @h "{}"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			d, err := delivery.ParseDump([]byte(c.text))
			if err != nil {
				t.Fatal(err)
			}
			if text := show(d); text != c.want {
				t.Errorf("got  %s\nwant %s", text, c.want)
			}
		})
	}
}

func TestReadFindsNoRequest(t *testing.T) {
	for name, text := range map[string]string{
		"nothing":     " \n",
		"prose":       "hello",
		"short":       "POST / HTTP/1.1\nHost: h\nContent-Length: 99\n\n{}",
		"only a body": `{"a":1}`,
	} {
		if d, err := delivery.ParseDump([]byte(text)); !errors.Is(err, delivery.ErrDumpFormat) {
			t.Errorf("%s: got %v and %v, want ErrFormat", name, d, err)
		}
	}
}

// FuzzRead checks that any input yields either a complete request or ErrFormat.
func FuzzRead(f *testing.F) {
	f.Add([]byte("POST / HTTP/1.1\nHost: h\nContent-Length: 2\n\n{}"))
	f.Add([]byte("POST / HTTP/1.1\nTransfer-Encoding: chunked\n\n1\r\na\r\n0\r\n\r\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		d, err := delivery.ParseDump(text)
		if errors.Is(err, delivery.ErrDumpFormat) {
			return
		}
		if err != nil {
			t.Fatalf("ParseDump: %v, want success or ErrDumpFormat", err)
		}
		if d.Delivery.Method == "" || d.Delivery.Target == "" {
			t.Fatalf("got %+v, want a request with a method and a target", d.Delivery)
		}
	})
}
