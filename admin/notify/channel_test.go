package notify

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/textproto"
	"strings"
	"testing"
	"time"

	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"

	"oncegate/admin/health"
	"oncegate/config"
)

// A mailSession accepts the password "hunter2", and sends each recipient and message to
// the received channel.
type mailSession struct{ received chan string }

func (mailSession) Reset()                               {}
func (mailSession) Logout() error                        { return nil }
func (mailSession) Mail(string, *smtp.MailOptions) error { return nil }
func (mailSession) AuthMechanisms() []string             { return []string{sasl.Plain} }

func (mailSession) Auth(string) (sasl.Server, error) {
	return sasl.NewPlainServer(func(_, _, password string) error {
		if password != "hunter2" {
			return &smtp.SMTPError{Code: 535, Message: "wrong password " + password}
		}
		return nil
	}), nil
}

func (s mailSession) Rcpt(to string, _ *smtp.RcptOptions) error {
	s.received <- to
	return nil
}

func (s mailSession) Data(r io.Reader) error {
	text, err := io.ReadAll(r)
	s.received <- string(text)
	return err
}

func listen(t *testing.T) net.Listener {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

func mailServer(t *testing.T) (address string, received chan string) {
	l, received := listen(t), make(chan string, 10)
	server := smtp.NewServer(smtp.BackendFunc(func(*smtp.Conn) (smtp.Session, error) { return mailSession{received}, nil }))
	server.AllowInsecureAuth = true
	go func() { _ = server.Serve(l) }()
	return l.Addr().String(), received
}

func webServer(t *testing.T, status int) (url string, received chan string) {
	received = make(chan string, 10)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		received <- string(body)
		w.Header().Set("Location", "/login")
		http.Error(w, r.URL.Path, status)
	}))
	t.Cleanup(server.Close)
	return server.URL, received
}

func wantReceived(t *testing.T, received chan string, texts ...string) {
	t.Helper()
	if len(received) != len(texts) {
		t.Fatalf("received %d items, want %q", len(received), texts)
	}
	for _, text := range texts {
		if got := <-received; !strings.Contains(got, text) {
			t.Errorf("received %q, want %q", got, text)
		}
	}
}

func TestEmail(t *testing.T) {
	address, received := mailServer(t)
	if err := Test(t.Context(), "smtp://ops:hunter2@"+address+"?from=a@shop.example&to=b+alerts@shop.example,c@shop.example", "shop"); err != nil {
		t.Fatal(err)
	}
	wantReceived(t, received, "b+alerts@shop.example", "c@shop.example", "Subject: [oncegate shop] test message")
}

// Zoho's mail servers do not offer the extension 8BITMIME.
func TestEmailNeedsNoSMTPExtension(t *testing.T) {
	l := listen(t)
	go func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		session := textproto.NewConn(conn)
		reply := "220 ready"
		for session.PrintfLine("%s", reply) == nil {
			switch command, err := session.ReadLine(); {
			case err != nil:
				return
			case command == "DATA":
				_ = session.PrintfLine("354 go on") // the client reports a broken connection
				_, _ = session.ReadDotBytes()
				reply = "250 queued"
			case command == "QUIT":
				reply = "221 bye"
			default:
				reply = "250 ok"
			}
		}
	}()
	if err := Test(t.Context(), "smtp://"+l.Addr().String()+"?from=a@shop.example&to=b@shop.example", "shop"); err != nil {
		t.Error(err)
	}
}

func TestSlackReceivesEscapedText(t *testing.T) {
	url, received := webServer(t, http.StatusOK)
	slack := channel(t, url)
	slack.Kind = config.ChannelSlack
	if err := send(t.Context(), slack, &message{Text: "<!channel>"}); err != nil {
		t.Fatal(err)
	}
	wantReceived(t, received, "lt;!channel")
}

func TestErrorsExplainWithoutRevealingURL(t *testing.T) {
	const addresses = "?from=a@shop.example&to=b@shop.example"
	mail, _ := mailServer(t)
	missing, _ := webServer(t, http.StatusNotFound)
	redirecting, _ := webServer(t, http.StatusFound)
	untrusted := httptest.NewTLSServer(nil)
	defer untrusted.Close()
	// 0.0.0.0 reaches this host but is not a loopback address, so oncegate requires TLS before
	// it sends the password.
	remoteMail := strings.Replace(mail, "127.0.0.1", "0.0.0.0", 1)
	for url, want := range map[string]string{
		missing + "/hunter2":                           "status 404",
		redirecting + "/hunter2":                       "status 302",
		"http://127.0.0.1:1/hunter2":                   "connection refused",
		"hunter2":                                      "must start with",
		"smtp://ops:hunter2@" + mail:                   "must have the form",
		"smtp://ops:hunter3@" + mail + addresses:       "code 535",
		"smtp://ops:hunter2@" + remoteMail + addresses: "required TLS",
		"smtps://ops:hunter2@" + untrusted.Listener.Addr().String() + addresses: "certificate",
	} {
		if got := fmt.Sprint(Test(t.Context(), url, "shop")); !strings.Contains(got, want) || strings.Contains(got, "hunter") {
			t.Errorf("%s: error = %q, want %q", url, got, want)
		}
	}
}

func TestSilentServerTimesOut(t *testing.T) {
	for _, scheme := range []string{"http", "smtp"} {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		err := Test(ctx, scheme+"://"+listen(t).Addr().String()+"?from=a@shop.example&to=b@shop.example", "shop")
		cancel()
		if !strings.Contains(fmt.Sprint(err), "in time") {
			t.Errorf("%s: error = %v, want a timeout", scheme, err)
		}
	}
}

func TestExternalCheckReportsStopAndRecoveryOnce(t *testing.T) {
	url, received := webServer(t, http.StatusOK)
	c := &config.Config{StateDir: t.TempDir(), Notify: []config.Channel{channel(t, url)}}
	stopped := health.Problem{Kind: health.KindStopped}
	for _, p := range []health.Problem{held, stopped, stopped, held, held} {
		if err := External(t.Context(), c, &health.Report{Problems: []health.Problem{p}}); err != nil {
			t.Fatal(err)
		}
	}
	wantReceived(t, received, `"problems":[{"kind":"stopped"`, `"resolved":[{"kind":"stopped"`)
}
