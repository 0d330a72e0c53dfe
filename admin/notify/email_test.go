package notify

import (
	"fmt"
	"net"
	"strings"
	"testing"
)

// addresses is the query of an email channel's URL.
const addresses = "?from=a@shop.example&to=b@shop.example"

func TestEmail(t *testing.T) {
	port, received := mailServer{}.start(t)
	if err := Test(t.Context(), "smtp://127.0.0.1:"+port+"?from=a@shop.example&to=b+alerts@shop.example,c@shop.example", "shop"); err != nil {
		t.Fatal(err)
	}
	wantReceived(t, received, "b+alerts@shop.example", "c@shop.example", "Subject: [oncegate shop] test message")
}

func TestEmailThroughUnusualServers(t *testing.T) {
	for name, server := range map[string]mailServer{
		"without 8BITMIME, as at Zoho": {no8BitMIME: true},
		"hangs up after the message":   {hangsUp: true},
	} {
		t.Run(name, func(t *testing.T) {
			port, received := server.start(t)
			if err := Test(t.Context(), "smtp://127.0.0.1:"+port+addresses, "shop"); err != nil {
				t.Fatalf("error = %v, want none", err)
			}
			wantReceived(t, received, "b@shop.example", "test message")
		})
	}
}

func TestRejectedEmailIsAnError(t *testing.T) {
	port, _ := mailServer{rejectsMail: true}.start(t)
	err := Test(t.Context(), "smtp://127.0.0.1:"+port+addresses, "shop")
	if want := "SMTP code 554"; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("error = %v, want %q", err, want)
	}
}

func TestEmailLoginMethod(t *testing.T) {
	for name, c := range map[string]struct {
		scheme, host string
		server       mailServer
		want         string
	}{
		"implicit TLS":                 {"smtps", remoteHost, mailServer{implicitTLS: true, methods: "LOGIN PLAIN"}, "PLAIN"},
		"implicit TLS with only LOGIN": {"smtps", remoteHost, mailServer{implicitTLS: true, methods: "LOGIN"}, "LOGIN"},
		"STARTTLS with only LOGIN":     {"smtp", remoteHost, mailServer{startTLS: true, methods: "LOGIN"}, "LOGIN"},
		"STARTTLS with only CRAM-MD5":  {"smtp", remoteHost, mailServer{startTLS: true, methods: "CRAM-MD5"}, "CRAM-MD5"},
		"CRAM-MD5 is the last choice":  {"smtp", remoteHost, mailServer{startTLS: true, methods: "CRAM-MD5 PLAIN"}, "PLAIN"},
		"loopback with only LOGIN":     {"smtp", "127.0.0.1", mailServer{methods: "LOGIN"}, "LOGIN"},
		"another loopback address":     {"smtp", "::ffff:127.0.0.1", mailServer{methods: "PLAIN"}, "PLAIN"},
	} {
		t.Run(name, func(t *testing.T) {
			port, received := c.server.start(t)
			url := c.scheme + "://ops:hunter2@" + net.JoinHostPort(c.host, port) + addresses
			if err := Test(t.Context(), url, "shop"); err != nil {
				t.Fatalf("error = %v, want none", err)
			}
			wantReceived(t, received, c.want, "b@shop.example", "test message")
		})
	}
}

func TestNoLoginToARemoteServerWithoutTLS(t *testing.T) {
	for _, method := range []string{"PLAIN", "LOGIN", "CRAM-MD5"} {
		t.Run(method, func(t *testing.T) {
			port, received := mailServer{methods: method}.start(t)
			if err := Test(t.Context(), "smtp://ops:hunter2@"+remoteHost+":"+port+addresses, "shop"); err == nil {
				t.Error("got no error, want one about TLS")
			}
			if len(received) > 0 {
				t.Errorf("the server received %q, want nothing", <-received)
			}
		})
	}
}
