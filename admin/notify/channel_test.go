package notify

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"oncegate/admin/health"
	"oncegate/config"
)

func listen(t *testing.T) net.Listener {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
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

func TestSlackReceivesEscapedText(t *testing.T) {
	url, received := webServer(t, http.StatusOK)
	slack := channel(t, url)
	slack.Kind = config.ChannelSlack
	if err := send(t.Context(), slack, &message{Text: "<!channel>"}); err != nil {
		t.Fatal(err)
	}
	wantReceived(t, received, "lt;!channel")
}

func TestWebhookTextIsShortenedForDiscord(t *testing.T) {
	url, received := webServer(t, http.StatusOK)
	if err := send(t.Context(), channel(t, url), &message{Text: strings.Repeat("é", 2001)}); err != nil {
		t.Fatal(err)
	}
	wantReceived(t, received, `"text":"`+strings.Repeat("é", 1999)+`…"`)
}

func TestErrorsExplainWithoutRevealingURL(t *testing.T) {
	port, _ := mailServer{methods: "PLAIN"}.start(t)
	mail, remoteMail := "127.0.0.1:"+port, remoteHost+":"+port
	missing, _ := webServer(t, http.StatusNotFound)
	redirecting, _ := webServer(t, http.StatusFound)
	untrusted := httptest.NewTLSServer(nil)
	defer untrusted.Close()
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
		err := Test(ctx, scheme+"://"+listen(t).Addr().String()+addresses, "shop")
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
