package testenv

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

const apacheModules = "/usr/lib/apache2/modules"

// An ApacheServer is a running Apache HTTP Server. SIGUSR1 reloads it gracefully.
type ApacheServer struct {
	*Process
	// URL has the form http://host:port.
	URL string
}

// Apache starts Apache for one test, with the modules for rewriting URLs and for proxying
// to HTTP and FastCGI. site returns the rest of its configuration. Apache already listens
// on the given host:port, and the site may keep files in dir.
func Apache(t testing.TB, site func(listen, dir string) string) *ApacheServer {
	t.Helper()
	return forTest(t, func(dir string) (*ApacheServer, error) { return newApache(dir, "mpm_event", site) })
}

// ApacheModPHP is like Apache, but runs .php files with mod_php.
func ApacheModPHP(t testing.TB, site func(listen, dir string) string) *ApacheServer {
	t.Helper()
	return forTest(t, func(dir string) (*ApacheServer, error) {
		php, err := filepath.Glob(apacheModules + "/libphp*.so")
		if err != nil || len(php) == 0 {
			return nil, errors.New("mod_php is not installed; run apt-get install libapache2-mod-php, or run make test-servers as root")
		}
		return newApache(dir, "mpm_prefork", func(listen, dir string) string {
			return "LoadModule php_module " + php[len(php)-1] + "\nAddHandler application/x-httpd-php .php\n" + site(listen, dir)
		})
	})
}

// ApacheHandler returns the directives that make Apache run .php files in this pool.
func (s *PHPFPMServer) ApacheHandler() string {
	return fmt.Sprintf(`
<FilesMatch "\.php$">
	SetHandler "proxy:unix:%s|fcgi://localhost"
</FilesMatch>
`, s.Socket)
}

func newApache(dir, mpm string, site func(listen, dir string) string) (*ApacheServer, error) {
	path, err := program("apache2", "apache2")
	if err != nil {
		return nil, err
	}
	port, err := freePort()
	if err != nil {
		return nil, err
	}
	addr := "127.0.0.1:" + strconv.Itoa(port)
	var conf strings.Builder
	for _, name := range []string{
		mpm, "alias", "authz_core", "authz_host", "dir", "env", "headers", "mime",
		"proxy", "proxy_fcgi", "proxy_http", "remoteip", "rewrite", "setenvif",
	} {
		fmt.Fprintf(&conf, "LoadModule %[1]s_module %[2]s/mod_%[1]s.so\n", name, apacheModules)
	}
	// The log goes through cat because an unprivileged user cannot open /dev/stderr.
	fmt.Fprintf(&conf, `
ServerName localhost
Listen %[1]s
DefaultRuntimeDir %[2]s
PidFile %[2]s/apache.pid
ErrorLog "|/bin/cat"
TypesConfig /dev/null
%[3]s
`, addr, dir, site(addr, dir))
	file := dir + "/apache.conf"
	if err := os.WriteFile(file, []byte(conf.String()), 0o644); err != nil {
		return nil, err
	}
	return &ApacheServer{
		Process: NewProcess(Command{
			// Apache signals its whole process group when it stops, so it needs its own.
			Name: "apache", Path: "setsid", Args: []string{path, "-DFOREGROUND", "-d", dir, "-f", file}, Dir: dir, Unprivileged: true,
			// SIGKILL would leave the worker processes running.
			DeathSignal: syscall.SIGTERM,
			Ready: func() error {
				// Apache listens early, and writes this file when it has finished starting.
				if _, err := os.Stat(dir + "/apache.pid"); err != nil {
					return err
				}
				return pingTCP(addr)
			},
		}),
		URL: "http://" + addr,
	}, nil
}
