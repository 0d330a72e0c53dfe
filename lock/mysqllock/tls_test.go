//go:build integration

package mysqllock_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"oncegate/internal/testenv"
	"oncegate/lock/mysqllock"
)

// The server's certificate must be verified against the URL's host. The URL parameter
// tls=test selects the configuration registered below, which is like tls=true but trusts the
// test's certificate.
func TestTLS(t *testing.T) {
	file, roots := certificate(t, "localhost")
	if err := mysql.RegisterTLSConfig("test", &tls.Config{RootCAs: roots}); err != nil {
		t.Fatal(err)
	}
	server := testenv.MariaDB(t, "--ssl-cert="+file, "--ssl-key="+file)
	url := server.URL(server.Database(t)) + "?tls=test"
	if _, err := openWithCleanup(t, mysqllock.Options{URL: strings.Replace(url, "127.0.0.1", "localhost", 1)}).Now(t.Context()); err != nil {
		t.Errorf("connecting with the certificate's host name: %v", err)
	}
	if _, err := openWithCleanup(t, mysqllock.Options{URL: url}).Now(t.Context()); !errors.As(err, new(x509.HostnameError)) {
		t.Errorf("connecting with another host name: got %v, want a HostnameError", err)
	}
}

// certificate writes a private key and a self-signed certificate to one file.
func certificate(t *testing.T, name string) (file string, roots *x509.CertPool) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	c := &x509.Certificate{Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}, NotAfter: time.Now().Add(time.Hour)}
	public, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	text := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: public}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})...)
	file, roots = testenv.Dir(t)+"/server.pem", x509.NewCertPool()
	roots.AppendCertsFromPEM(text)
	if err := errors.Join(os.WriteFile(file, text, 0o600), testenv.Own(file)); err != nil {
		t.Fatal(err)
	}
	return file, roots
}
