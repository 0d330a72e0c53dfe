package mysqlstore

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/go-sql-driver/mysql"
)

// tlsModes maps the values of the MySQL client's ssl-mode to those of the driver's tls parameter.
var tlsModes = map[string]string{
	"DISABLED":        "false",
	"PREFERRED":       "preferred",
	"REQUIRED":        "skip-verify", // MySQL checks no certificate in this mode
	"VERIFY_CA":       "true",
	"VERIFY_IDENTITY": "true",
}

// configureTLS applies the MySQL client's parameters ssl-mode and ssl-ca. It removes them from
// config.Params, because the driver would set them as system variables.
//
// With ssl-ca, the server always needs a certificate from an authority in that file. The certificate
// must also name the host, unless ssl-mode is VERIFY_CA.
func configureTLS(config *mysql.Config) error {
	mode := strings.ToUpper(config.Params["ssl-mode"])
	if name, ok := tlsModes[mode]; ok {
		delete(config.Params, "ssl-mode")
		config.TLSConfig = cmp.Or(config.TLSConfig, name)
	}
	file, ok := config.Params["ssl-ca"]
	if !ok {
		return nil
	}
	delete(config.Params, "ssl-ca")
	roots, err := readAuthorities(file)
	if err != nil {
		return fmt.Errorf("mysql: cannot use the file in ssl-ca: %w; name a PEM file that oncegate's user can read", err)
	}
	config.AllowFallbackToPlaintext = false
	config.TLS = &tls.Config{RootCAs: roots}
	if mode == "VERIFY_CA" {
		config.TLS.InsecureSkipVerify = true // crypto/tls cannot skip only the host name
		config.TLS.VerifyConnection = func(state tls.ConnectionState) error { return verifyChain(state.PeerCertificates, roots) }
	}
	return nil
}

// readAuthorities reads the certificates in a PEM file. Its error omits the file's name, which is
// part of a URL with a password.
func readAuthorities(file string) (*x509.CertPool, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, cmp.Or(errors.Unwrap(err), err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(text) {
		return nil, errors.New("it contains no certificate")
	}
	return roots, nil
}

// verifyChain checks that a server's certificates lead to one of the roots. chain must not be empty.
func verifyChain(chain []*x509.Certificate, roots *x509.CertPool) error {
	intermediates := x509.NewCertPool()
	for _, c := range chain[1:] {
		intermediates.AddCert(c)
	}
	_, err := chain[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: intermediates})
	return err
}
