//go:build integration

package mysqlstore_test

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
	"oncegate/lock/store/mysqlstore"
)

// Like RDS, the server has a private authority and no doublewrite buffer.
func TestHostedServer(t *testing.T) {
	file := certificate(t, "localhost")
	server := testenv.MariaDB(t, "--ssl-cert="+file, "--ssl-key="+file, "--innodb-doublewrite=0")
	byAddress := server.URL(server.Database(t))
	byName := strings.Replace(byAddress, "127.0.0.1", "localhost", 1)
	trusted, other := "?ssl-ca="+file, "?ssl-ca="+certificate(t, "localhost")
	for name, c := range map[string]struct {
		url     string
		wantErr any // a pointer to the type of the error, or nil
	}{
		"the authority and the host match": {byName + trusted, nil},
		"with tls=true":                    {byName + trusted + "&tls=true", nil},
		"another host":                     {byAddress + trusted, new(x509.HostnameError)},
		"another host with VERIFY_CA":      {byAddress + trusted + "&ssl-mode=VERIFY_CA", nil},
		"another authority":                {byName + other, new(x509.UnknownAuthorityError)},
		"another authority with VERIFY_CA": {byName + other + "&ssl-mode=VERIFY_CA", new(x509.UnknownAuthorityError)},
		"another authority with REQUIRED":  {byName + other + "&ssl-mode=REQUIRED", new(x509.UnknownAuthorityError)},
		"the system's authorities":         {byName + "?tls=true", new(*tls.CertificateVerificationError)},
	} {
		found, err := openWithCleanup(t, mysqlstore.Options{URL: c.url}).Check(t.Context())
		switch {
		case c.wantErr == nil && (err != nil || len(found) > 0):
			t.Errorf("%s: got the error %v and the weaknesses %v, want neither", name, err, found)
		case c.wantErr != nil && !errors.As(err, c.wantErr):
			t.Errorf("%s: got the error %v, want %T", name, err, c.wantErr)
		}
	}
}

func TestAuthorityForbidsPlaintext(t *testing.T) {
	server := servers.MariaDB(t)
	url := server.URL(server.Database(t)) + "?ssl-ca=" + certificate(t, "localhost")
	for _, parameter := range []string{"tls=preferred", "tls=false", "ssl-mode=PREFERRED"} {
		_, err := openWithCleanup(t, mysqlstore.Options{URL: url + "&" + parameter}).Now(t.Context())
		// Recent servers generate a certificate if they have none.
		if !errors.Is(err, mysql.ErrNoTLS) && !errors.As(err, new(*tls.CertificateVerificationError)) {
			t.Errorf("%s: got %v, want a TLS error", parameter, err)
		}
	}
}

func TestUnusableAuthorityIsExplained(t *testing.T) {
	for file, want := range map[string]string{t.TempDir() + "/missing.pem": "no such file", os.DevNull: "no certificate"} {
		if _, err := mysqlstore.Open(mysqlstore.Options{URL: "mysql://db/shop?ssl-ca=" + file}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got the error %v, want %q", file, err, want)
		}
	}
}

// certificate writes a private key and a self-signed certificate to one file.
func certificate(t *testing.T, name string) (file string) {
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
	file = testenv.Dir(t) + "/server.pem"
	if err := errors.Join(os.WriteFile(file, text, 0o600), testenv.Own(file)); err != nil {
		t.Fatal(err)
	}
	return file
}
