package notify

import (
	"cmp"
	"net/http"
	"net/textproto"
	"strings"
	"testing"
)

// scriptedMailServer returns the address of a server that gives the listed replies to the
// commands, and otherwise agrees. The command "." is the end of the message.
func scriptedMailServer(t *testing.T, replies map[string]string) string {
	l := listen(t)
	usual := map[string]string{"EHLO": "250-hi\r\n250 8BITMIME", "DATA": "354 go on", "QUIT": "221 bye"}
	go func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		session := textproto.NewConn(conn)
		reply := "220 ready"
		for session.PrintfLine("%s", reply) == nil {
			command := "."
			if reply == usual["DATA"] {
				_, err = session.ReadDotBytes()
			} else {
				command, err = session.ReadLine()
			}
			if err != nil {
				return
			}
			verb, _, _ := strings.Cut(command, " ")
			reply = cmp.Or(replies[command], replies[verb], usual[verb], "250 ok")
		}
	}()
	return l.Addr().String()
}

func TestUnusualMailServers(t *testing.T) {
	const offers = "250-hi\r\n250-8BITMIME\r\n250 AUTH "
	for _, tc := range []struct {
		name, login string
		replies     map[string]string
		rejected    bool
	}{
		{name: "rejects RSET", replies: map[string]string{"RSET": "500 unknown command"}},
		{name: "rejects the message", replies: map[string]string{".": "554 spam"}, rejected: true},
		{name: "offers only LOGIN", login: "ops:hunter2@", replies: map[string]string{"EHLO": offers + "LOGIN", "AUTH": "235 ok"}},
		{name: "offers only CRAM-MD5", login: "ops:hunter2@", replies: map[string]string{"EHLO": offers + "CRAM-MD5", "AUTH": "235 ok"}},
		{name: "cannot verify CRAM-MD5", login: "ops:hunter2@", replies: map[string]string{
			"EHLO": offers + "CRAM-MD5 PLAIN", "AUTH CRAM-MD5": "535 no", "AUTH": "235 ok",
		}},
	} {
		url := "smtp://" + tc.login + scriptedMailServer(t, tc.replies) + "?from=a@shop.example&to=b@shop.example"
		if err := Test(t.Context(), url, "shop"); (err != nil) != tc.rejected {
			t.Errorf("%s: error = %v", tc.name, err)
		}
	}
}

func TestWebhookTextIsShortened(t *testing.T) {
	url, received := webServer(t, http.StatusOK)
	if err := send(t.Context(), channel(t, url), &message{Text: strings.Repeat("é", 2001)}); err != nil {
		t.Fatal(err)
	}
	wantReceived(t, received, `"text":"`+strings.Repeat("é", 1999)+`…"`)
}
