package harness

import (
	"crypto/rand"
	"database/sql"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

// Secret is the signing secret that the shop and its senders share.
const Secret = "whsec_end_to_end_secret_of_the_shop"

// WebhookPath is the path of the shop's Stripe webhook.
const WebhookPath = "/stripe/webhook"

// ShopOptions configures a Shop. All fields are optional.
type ShopOptions struct {
	// Work is how long the webhook's handler takes. Zero means 200 ms.
	Work time.Duration
	// Database stores the payments. The default is SQLite.
	Database Database
	// Overlay is a directory whose files add to or replace the app's files.
	Overlay string
	// Children is the number of PHP-FPM's workers. Zero means 8.
	Children int
	// INI lists further php.ini settings for PHP-FPM, as "name=value".
	INI []string
}

// A Shop is a Laravel app whose webhook handler is not idempotent: it records a new
// payment for every delivery.
type Shop struct {
	*testenv.NginxServer
	FPM *testenv.PHPFPMServer
	// Root is the app's folder.
	Root string
	// DatabaseURL is the URL of the shop's database.
	DatabaseURL string
	db          *sql.DB
	env         map[string]string
}

// NewShop starts a shop with an empty database and stops it when the test ends.
func NewShop(t testing.TB, o ShopOptions) *Shop {
	t.Helper()
	if o.Work == 0 {
		o.Work = 200 * time.Millisecond
	}
	if o.Children == 0 {
		o.Children = 8
	}
	s := &Shop{Root: testenv.Dir(t) + "/shop"}
	InstallApp(t, s.Root, o.Overlay)
	if o.Database.driver == "" {
		o.Database = OnSQLite(s.Root + "/storage/shop.sqlite")
	}
	env := map[string]string{
		"APP_KEY":               appKey(),
		"STRIPE_WEBHOOK_SECRET": Secret,
		"SHOP_WORK_MS":          strconv.FormatInt(o.Work.Milliseconds(), 10),
	}
	maps.Copy(env, o.Database.env)
	s.env = env
	s.Artisan(t, "migrate", "--force")
	s.DatabaseURL = o.Database.url
	s.db = o.Database.Open(t)
	s.FPM = testenv.PHPFPM(t, testenv.Pool{Children: o.Children, Env: env, INI: o.INI})
	s.NginxServer = testenv.Nginx(t, func(listen, _ string) string { return s.Site(listen) })
	return s
}

// Site returns the shop's nginx server block, with optional extra lines. As on a typical
// Laravel host, nginx runs any PHP script, hides dotfiles, and sends unknown paths and its
// own 404 errors to the app.
func (s *Shop) Site(listen string, more ...string) string {
	site := fmt.Sprintf(`
	server {
		listen %s;
		server_name _;
		root %s/public;
		index index.php;
		error_page 404 /index.php;
		charset utf-8;
		server_tokens off;
`, listen, s.Root)
	for _, line := range more {
		site += "\t\t" + line + "\n"
	}
	return site + fmt.Sprintf(`
		location ~ \.php$ {
			include /etc/nginx/fastcgi.conf;
			fastcgi_split_path_info ^(.+\.php)(/.+)$;
			fastcgi_pass unix:%s;
		}
		location ~ /\.(?!well-known) { deny all; }
		location / { try_files $uri $uri/ /index.php?$query_string; }
	}
`, s.FPM.Socket)
}

// Env returns the environment variables that the app needs.
func (s *Shop) Env() map[string]string { return maps.Clone(s.env) }

// FastCGI returns an upstream URL that connects directly to PHP-FPM.
func (s *Shop) FastCGI() string {
	return "fcgi+unix:" + s.FPM.Socket + "?root=" + s.Root + "/public"
}

// CurrentLaravel reports whether the tests run on a current Laravel release instead of
// Laravel 10 or earlier. scripts/with-laravel sets TESTENV_LARAVEL.
func CurrentLaravel() bool { return os.Getenv("TESTENV_LARAVEL") == "current" }

// HasModPHP reports whether Apache's mod_php runs the Laravel version under test. It runs only the
// machine's own.
func HasModPHP() bool { return os.Getenv("TESTENV_LARAVEL") == "" }

// useCurrentSkeleton replaces the Laravel 8 bootstrap files of the app in root with those
// for a current Laravel release.
func useCurrentSkeleton(t testing.TB, root string) {
	t.Helper()
	for _, name := range []string{"Console/Kernel", "Exceptions/Handler", "Http/Kernel", "Providers/RouteServiceProvider"} {
		if err := os.Remove(filepath.Join(root, "app", name+".php")); err != nil {
			t.Fatal(err)
		}
	}
	copyOverlay(t, root, filepath.Join(appDir, "../skeleton"))
}

// InstallApp copies the Laravel app and an optional overlay to root, and makes PHP's user
// their owner.
func InstallApp(t testing.TB, root, overlay string) {
	t.Helper()
	if err := os.CopyFS(root, os.DirFS(appDir)); err != nil {
		t.Fatal(err)
	}
	if overlay != "" {
		copyOverlay(t, root, overlay)
	}
	if CurrentLaravel() {
		useCurrentSkeleton(t, root)
	}
	for _, dir := range []string{"bootstrap/cache", "storage/logs", "storage/framework/cache", "storage/framework/sessions", "storage/framework/views"} {
		if err := os.MkdirAll(filepath.Join(root, dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(root+"/storage/shop.sqlite", nil, 0o644); err != nil {
		t.Fatal(err)
	}
	err := filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return testenv.Own(path)
	})
	if err != nil {
		t.Fatal(err)
	}
}

// copyOverlay copies the files in overlay to root, replacing existing files.
func copyOverlay(t testing.TB, root, overlay string) {
	t.Helper()
	files := os.DirFS(overlay)
	err := fs.WalkDir(files, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return errors.Join(err, os.MkdirAll(filepath.Join(root, path), 0o755))
		}
		text, err := fs.ReadFile(files, path)
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(root, path), text, 0o644)
	})
	if err != nil {
		t.Fatal(err)
	}
}

// appDir is the Laravel app, relative to the folder of a test package.
const appDir = "../testdata/app"

// Artisan runs "php artisan" with args.
func (s *Shop) Artisan(t testing.TB, args ...string) {
	t.Helper()
	php, err := exec.LookPath("php")
	if err != nil {
		t.Fatal("php is not installed; run apt-get install php-cli php-laravel-framework php-sqlite3, or run make test-servers as root")
	}
	cmd := testenv.UnprivilegedCommand(s.Root, php, append([]string{"artisan"}, args...)...)
	for name, value := range s.env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("artisan %v: %v\n%s", args, err, out)
	}
}

// appKey makes the key with which Laravel encrypts its cookies and signs its
// URLs.
func appKey() string {
	key := make([]byte, 32)
	rand.Read(key)
	return "base64:" + base64.StdEncoding.EncodeToString(key)
}
