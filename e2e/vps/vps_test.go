package vps_test

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/e2e/vps"
)

// TestVPS builds a release and tests the package and the setup guides on a simulated server
// that runs systemd.
func TestVPS(t *testing.T) {
	first := dist(t, "../..", "1.0.0", unsignedRelease())
	next := dist(t, "../..", "1.1.0", []string{"SYSTEMS=linux", "ARCHES=" + runtime.GOARCH, "IMAGES=no", "SIGNING_KEY=" + throwawayKey(t)})
	t.Run("dist", func(t *testing.T) { checkDist(t, first) })
	t.Run("package", func(t *testing.T) { packageLifecycle(t, first, next) })
	t.Run("guide", func(t *testing.T) { followGuide(t, next) })
	t.Run("install", func(t *testing.T) { followInstall(t, first, next) })
	t.Run("init", func(t *testing.T) { followInit(t, next) })
	t.Run("hosts", func(t *testing.T) { tryHosts(t, next) })
	t.Run("agent", func(t *testing.T) { tryAgent(t, next) })
	t.Run("shops", func(t *testing.T) { followShopGuide(t, next) })
	t.Run("other apps", func(t *testing.T) { followOtherApps(t, next) })
	t.Run("README", func(t *testing.T) { followReadme(t, next) })
}

// A vpsFixture is a machine with a production and a staging shop, laid out as Laravel Forge
// does.
type vpsFixture struct {
	*vps.Machine
	sender *harness.Sender
	sent   int    // events so far
	pages  string // see recordPages
}

const shopSite = "/etc/nginx/sites-available/shop"

// newVPSShop boots a machine and sets up the users, the apps, PHP-FPM, nginx and a trusted
// TLS certificate.
func newVPSShop(t *testing.T) *vpsFixture {
	m := vps.Boot(t)
	f := &vpsFixture{Machine: m, sender: harness.NewSenderOver(m.Client())}
	certificate, key := selfSigned(t, "shop.example")
	m.Write(t, "/etc/ssl/shop.pem", certificate)
	m.Write(t, "/etc/ssl/shop.key", key)
	m.Run(t, `
cat /etc/ssl/shop.pem >> /etc/ssl/certs/ca-certificates.crt
echo '127.0.0.1 shop.example staging.shop.example' >> /etc/hosts
useradd --create-home forge
chmod 750 /home/forge
usermod --append --groups forge www-data
mkdir /home/forge/shop /home/forge/staging
rm /etc/nginx/sites-enabled/*
sed -i 's/^worker_processes .*/worker_processes 1;/' /etc/nginx/nginx.conf
`)
	for name, ports := range map[string]string{"shop": "listen 80;\n    listen 443 ssl;\n    ssl_certificate /etc/ssl/shop.pem;\n    ssl_certificate_key /etc/ssl/shop.key;", "staging": "listen 80;"} {
		root := "/home/forge/" + name
		harness.CopyApp(t, m.Path(root))
		m.Write(t, root+"/.env", dotenv(root))
		host := "shop.example"
		if name == "staging" {
			host = "staging.shop.example"
		}
		m.Write(t, "/etc/nginx/sites-available/"+name, forgeSite(host, ports, root))
		m.Run(t, `
cd /home/forge/`+name+`
touch storage/shop.sqlite
mkdir public/assets
echo "Route::get('moved', fn () => redirect('address'));" >> routes/web.php
chown -R forge:forge .
chmod 640 .env
chown -R www-data storage bootstrap/cache
ln -s /etc/nginx/sites-available/`+name+` /etc/nginx/sites-enabled/
runuser -u www-data -- php artisan migrate --force
`)
	}
	m.Run(t, `
for unit in /lib/systemd/system/php*-fpm.service; do systemctl start "$(basename "$unit")"; done
systemctl start nginx
`)
	return f
}

// dotenv returns a realistic .env file with quotes, comments and variable references.
func dotenv(root string) string {
	return `APP_NAME="The Shop"
APP_KEY=` + harness.AppKey() + `
export DB_CONNECTION=sqlite
DB_DATABASE=` + root + `/storage/shop.sqlite
DB_PASSWORD="p@ss/w#rd"   # not used by SQLite
REDIS_PASSWORD=null
SHOP_WORK_MS=300
STRIPE_SECRET_PART=` + strings.TrimPrefix(harness.Secret, "whsec_") + `
STRIPE_WEBHOOK_SECRET="whsec_${STRIPE_SECRET_PART}"
`
}

// forgeSite returns an nginx server block that routes requests as a site on Laravel Forge does.
// It runs any PHP script, hides dotfiles, and sends unknown paths and its own 404 errors to the app.
func forgeSite(host, ports, root string) string {
	return `server {
    ` + ports + `
    server_name ` + host + `;
    root ` + root + `/public;
    index index.php;
    error_page 404 /index.php;
    charset utf-8;
    server_tokens off;

    location ~ \.php$ {
        include fastcgi.conf;
        fastcgi_split_path_info ^(.+\.php)(/.+)$;
        fastcgi_pass unix:/run/php/php-fpm.sock;
    }
    location ~ /\.(?!well-known) { deny all; }
    location / { try_files $uri $uri/ /index.php?$query_string; }
}
`
}

// payments counts a shop's payments for event, or all its payments if event is "".
func (f *vpsFixture) payments(t *testing.T, shop, event string) int {
	t.Helper()
	out := f.Run(t, fmt.Sprintf(`php -r '$shop = new PDO("sqlite:/home/forge/%s/storage/shop.sqlite"); $shop->exec("PRAGMA busy_timeout = 60000");
$rows = $shop->prepare("SELECT COUNT(*) FROM payments WHERE ? IN (\"\", event)"); $rows->execute([$argv[1]]); echo $rows->fetchColumn();' -- '%s'`, shop, event))
	n, err := strconv.Atoi(strings.TrimSpace(out))
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// event makes an event that was not sent yet.
func (f *vpsFixture) event() harness.Event {
	f.sent++
	return harness.NewEvent(500_000 + f.sent)
}

// deliver sends a delivery as Stripe does: to the public address, by HTTPS.
func (f *vpsFixture) deliver(t *testing.T, e harness.Event) harness.Response {
	t.Helper()
	return f.sender.Send(t.Context(), "https://shop.example"+harness.WebhookPath, e.Delivery())
}

// deliverTwice sends a new event twice and checks both Oncegate-Result values and the number
// of runs. An empty result means that oncegate did not handle the delivery.
func (f *vpsFixture) deliverTwice(t *testing.T, first, second string, runs int) {
	t.Helper()
	e := f.event()
	one, two := f.deliver(t, e), f.deliver(t, e)
	if !one.OK() || !two.OK() || one.Result() != first || two.Result() != second {
		t.Errorf("an event delivered twice: %v, then %v; want 200 %q, then 200 %q", one, two, first, second)
	}
	if got := f.payments(t, "shop", e.ID); got != runs {
		t.Errorf("an event delivered twice made %d payments, want %d", got, runs)
	}
	if runs == 1 && !bytes.Equal(one.Body, two.Body) {
		t.Errorf("the duplicate got %q, and the first %q", two.Body, one.Body)
	}
}

// selfSigned makes a certificate for a host, and its key, in PEM.
func selfSigned(t *testing.T, host string) (certificate, key string) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: host}, DNSNames: []string{host}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
	}
	signed, err := x509.CreateCertificate(rand.Reader, template, template, &private.PublicKey, private)
	if err != nil {
		t.Fatal(err)
	}
	coded, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed})),
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: coded}))
}
