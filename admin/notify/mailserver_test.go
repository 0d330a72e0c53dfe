//go:debug x509usefallbackroots=1

package notify

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"
)

// remoteHost reaches this machine, but is not a loopback address.
const remoteHost = "0.0.0.0"

// A mailServer describes an SMTP server that accepts the password "hunter2".
type mailServer struct {
	methods     string // the login methods that it offers, separated by spaces
	implicitTLS bool   // as on port 465
	startTLS    bool
	no8BitMIME  bool
	rejectsMail bool
	hangsUp     bool // it closes the connection as soon as it has accepted a message
}

// start starts the server. received gets the method of each login, each recipient and each message.
func (m mailServer) start(t *testing.T) (port string, received chan string) {
	t.Helper()
	encryption, err := trustedTLS()
	if err != nil {
		t.Fatal(err)
	}
	received = make(chan string, 10)
	server := smtp.NewServer(smtp.BackendFunc(func(conn *smtp.Conn) (smtp.Session, error) {
		return mailSession{m, conn, received}, nil
	}))
	server.AllowInsecureAuth = true
	if m.startTLS {
		server.TLSConfig = encryption
	}
	l := listen(t)
	if m.implicitTLS {
		l = tls.NewListener(l, encryption)
	}
	if m.no8BitMIME {
		l = sevenBitListener{l}
	}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(l) }) // fails when l is closed
	t.Cleanup(func() {
		l.Close()
		serving.Wait()
	})
	return strconv.Itoa(l.Addr().(*net.TCPAddr).Port), received
}

// trustedTLS creates a certificate for remoteHost. With the go:debug line above, that certificate
// replaces the system's roots.
var trustedTLS = sync.OnceValues(func() (*tls.Config, error) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{IPAddresses: []net.IP{net.ParseIP(remoteHost)}, NotAfter: time.Now().Add(24 * time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		return nil, err
	}
	certificate, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	roots.AddCert(certificate)
	x509.SetFallbackRoots(roots)
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}}, nil
})

type mailSession struct {
	server   mailServer
	conn     *smtp.Conn
	received chan string
}

func (mailSession) Logout() error                        { return nil }
func (mailSession) Mail(string, *smtp.MailOptions) error { return nil }
func (s mailSession) AuthMechanisms() []string           { return strings.Fields(s.server.methods) }

func (s mailSession) Auth(method string) (sasl.Server, error) {
	s.received <- method
	switch method {
	case sasl.Plain:
		return sasl.NewPlainServer(func(_, _, password string) error { return checkPassword(password) }), nil
	case sasl.Login:
		return &login{challenges: []string{"Username:", "Password:"}, check: checkPassword}, nil
	}
	// Accept any response to CRAM-MD5.
	return &login{challenges: []string{"<1@shop.example>"}, check: func(string) error { return nil }}, nil
}

func (s mailSession) Rcpt(to string, _ *smtp.RcptOptions) error {
	s.received <- to
	return nil
}

func (s mailSession) Data(r io.Reader) error {
	if s.server.rejectsMail {
		return &smtp.SMTPError{Code: 554, Message: "spam"}
	}
	text, err := io.ReadAll(r)
	s.received <- string(text)
	return err
}

// Reset is called after the reply to each message.
func (s mailSession) Reset() {
	if s.server.hangsUp {
		s.conn.Conn().Close()
	}
}

// checkPassword quotes a wrong password, so that a test can check that no error reveals it.
func checkPassword(password string) error {
	if password != "hunter2" {
		return &smtp.SMTPError{Code: 535, Message: "wrong password " + password}
	}
	return nil
}

// A login sends its challenges in order, and checks the response to the last one.
type login struct {
	challenges []string
	check      func(response string) error
}

func (l *login) Next(response []byte) (challenge []byte, done bool, err error) {
	if len(l.challenges) == 0 {
		return nil, true, l.check(string(response))
	}
	challenge = []byte(l.challenges[0])
	l.challenges = l.challenges[1:]
	return challenge, false, nil
}

// A sevenBitListener hides the extension 8BITMIME, which go-smtp always offers.
type sevenBitListener struct{ net.Listener }

func (l sevenBitListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return sevenBitConn{conn}, err
}

type sevenBitConn struct{ net.Conn }

func (c sevenBitConn) Write(reply []byte) (int, error) {
	return c.Conn.Write(bytes.ReplaceAll(reply, []byte("8BITMIME"), []byte("X-HIDDEN")))
}
