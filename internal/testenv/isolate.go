package testenv

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// hostVariables are patterns for the variables that change how oncegate, its libraries or the
// test servers behave. Other variables remain, because the host's Go toolchain may need them.
var hostVariables = []string{
	// oncegate and the app
	"ONCEGATE_*", "*_WEBHOOK_*", "APP_*", "DB_*", "DATABASE_URL", "NGINX_CONF", "XDG_STATE_HOME",
	// Libraries and database clients
	"AWS_*", "GRPC_*", "MYSQL_*", "OTEL_*", "PG*", "REDIS*",
	// systemd
	"CREDENTIALS_DIRECTORY", "LISTEN_*", "NOTIFY_SOCKET", "STATE_DIRECTORY",
	// Hosting platforms
	"DYNO", "FLY_*", "GAE_*", "K_SERVICE", "KUBERNETES_*", "LARAVEL_CLOUD", "RAILWAY_*", "RENDER",
	// The locale
	"LANGUAGE", "LC_*",
}

// localHosts are the hosts that tests must reach without the machine's HTTP proxy. Downloads
// still need that proxy.
const localHosts = "localhost,127.0.0.1,127.0.0.0/8,::1,.example,.invalid,.test"

// Main runs a package's tests without the host's settings, and returns the exit code for
// TestMain. The tests and the programs that they start get umask 022, the time zone UTC, a
// temporary directory with a short path, and none of the variables that configure oncegate.
//
// A package needs Main if its code reads the environment, checks file modes or creates Unix
// sockets. It also needs Main if its parallel tests use httptest.Server and the default HTTP
// client. [Set.Run] calls it.
func Main(m *testing.M) int {
	syscall.Umask(0o022)
	protectDefaultTransport()
	if err := errors.Join(resetVariables(), shortenTempDir()); err != nil {
		fmt.Fprintln(os.Stderr, "testenv:", err)
		return 1
	}
	return m.Run()
}

// protectDefaultTransport hides the default transport's CloseIdleConnections method, which
// httptest.Server.Close calls. That call can fail a request in a parallel test: if a response has
// no body, its connection is idle before the client receives the response.
func protectDefaultTransport() {
	http.DefaultTransport = struct{ http.RoundTripper }{http.DefaultTransport}
}

func resetVariables() (err error) {
	for _, entry := range os.Environ() {
		name, _, _ := strings.Cut(entry, "=")
		for _, pattern := range hostVariables {
			if matches, _ := path.Match(pattern, name); matches { // the patterns are valid
				err = errors.Join(err, os.Unsetenv(name))
			}
		}
	}
	noProxy := localHosts
	if more := cmp.Or(os.Getenv("NO_PROXY"), os.Getenv("no_proxy")); more != "" {
		noProxy += "," + more
	}
	for name, value := range map[string]string{
		"TZ":       "UTC",
		"LANG":     "C.UTF-8",
		"NO_PROXY": noProxy,
		"no_proxy": noProxy,
		// By default, the AWS SDK reads the home folder and asks the cloud's metadata service.
		"AWS_CONFIG_FILE":             os.DevNull,
		"AWS_SHARED_CREDENTIALS_FILE": os.DevNull,
		"AWS_EC2_METADATA_DISABLED":   "true",
	} {
		err = errors.Join(err, os.Setenv(name, value))
	}
	return err
}

// shortenTempDir resolves the links in the temporary directory's path, and switches to /tmp if
// the result is long, as on macOS. The path of a Unix socket is limited to 103 bytes there.
func shortenTempDir() error {
	dir, err := filepath.EvalSymlinks(cmp.Or(os.Getenv("GOTMPDIR"), os.TempDir()))
	if err == nil && len(dir) > len("/private/tmp") {
		dir, err = filepath.EvalSymlinks("/tmp")
	}
	if err != nil {
		return err
	}
	return errors.Join(os.Setenv("TMPDIR", dir), os.Unsetenv("GOTMPDIR"))
}
