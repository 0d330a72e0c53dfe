//go:build browsers

package dashboard

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

// A command is a WebDriver command (https://www.w3.org/TR/webdriver2/). Debian has no geckodriver, so
// Firefox receives the same commands through its own protocol, Marionette.
type command struct{ method, path, marionette string }

var (
	navigateTo    = command{http.MethodPost, "/url", "WebDriver:Navigate"}
	currentURL    = command{http.MethodGet, "/url", "WebDriver:GetCurrentURL"}
	executeScript = command{http.MethodPost, "/execute/sync", "WebDriver:ExecuteScript"}
	clickElement  = command{http.MethodPost, "/element/{id}/click", "WebDriver:ElementClick"}
	sendKeys      = command{http.MethodPost, "/element/{id}/value", "WebDriver:ElementSendKeys"}
)

// elementKey is the name under which WebDriver returns an element's ID.
const elementKey = "element-6066-11e4-a52e-4f735466cecf"

type params = map[string]any

// A driver sends a command to a browser, and returns the result's value.
type driver func(command, params) (json.RawMessage, error)

// runOnScreen starts an installed program with its own X server and home folder.
func runOnScreen(t *testing.T, home, name string, args ...string) {
	t.Helper()
	lookUp := func(name string) string {
		path, err := exec.LookPath(name)
		if err != nil {
			t.Fatalf("%s is not installed; run make long SUITE=browsers as root", name)
		}
		return path
	}
	screen := testenv.Run(t, testenv.Command{Name: "Xvfb", Path: lookUp("Xvfb"), Args: []string{"-displayfd", "1", "-nolisten", "tcp"}})
	var display string
	testenv.EventuallyWithin(t, waitLimit, "Xvfb to start", func() bool {
		display = string(regexp.MustCompile(`(?m)^\d+\n`).Find(screen.Output().Bytes()))
		return display != ""
	})
	testenv.Run(t, testenv.Command{Name: name, Path: lookUp(name), Args: args, Dir: home, Unprivileged: true, Env: []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + home, "DISPLAY=:" + strings.TrimSpace(display), "LANG=C.UTF-8",
		"DBUS_SESSION_BUS_ADDRESS=disabled:", "DBUS_SYSTEM_BUS_ADDRESS=disabled:", "NO_AT_BRIDGE=1",
		"MOZ_CRASHREPORTER_DISABLE=1", "MOZ_REMOTE_SETTINGS_DEVTOOLS=1",
	}})
}

// deadEnd starts the proxy for a browser's requests to other hosts. It refuses and logs them.
func deadEnd(t *testing.T) *net.TCPAddr {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t.Logf("refused the browser's request for %s", r.Host)
		w.WriteHeader(http.StatusForbidden)
	}))
	t.Cleanup(proxy.Close)
	return proxy.Listener.Addr().(*net.TCPAddr)
}

func startWebKit(t *testing.T) driver {
	proxy, port := deadEnd(t).String(), testenv.Port(t)
	runOnScreen(t, testenv.Dir(t), "WebKitWebDriver", "--host=127.0.0.1", fmt.Sprint("--port=", port))
	dial(t, port).Close()
	sessions := fmt.Sprintf("http://127.0.0.1:%d/session", port)
	created, err := callWebDriver(http.MethodPost, sessions, params{"capabilities": params{"alwaysMatch": params{
		"acceptInsecureCerts": true,
		"proxy":               params{"proxyType": "manual", "httpProxy": proxy, "sslProxy": proxy, "noProxy": []string{"127.0.0.1"}},
	}}})
	var session struct{ SessionID string }
	if err != nil || json.Unmarshal(created, &session) != nil {
		t.Fatalf("cannot start WebKit: %v %s", err, created)
	}
	url := sessions + "/" + session.SessionID
	t.Cleanup(func() {
		if _, err := callWebDriver(http.MethodDelete, url, params{}); err != nil {
			t.Errorf("cannot close WebKit: %v", err)
		}
	})
	return func(c command, p params) (json.RawMessage, error) {
		return callWebDriver(c.method, url+strings.ReplaceAll(c.path, "{id}", fmt.Sprint(p["id"])), p)
	}
}

func callWebDriver(method, url string, p params) (json.RawMessage, error) {
	body, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequest(method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	resp, err := (&http.Client{Timeout: waitLimit}).Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	var result struct{ Value json.RawMessage }
	if err := json.NewDecoder(resp.Body).Decode(&result); err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		return nil, errors.New(string(result.Value))
	}
	return result.Value, nil
}

func dial(t *testing.T, port int) (conn net.Conn) {
	t.Helper()
	testenv.EventuallyWithin(t, waitLimit, "the browser's driver to listen", func() bool {
		var err error
		conn, err = net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
		return err == nil
	})
	return conn
}

// writeFirefoxProfile turns off Firefox's own requests. Any others go to proxy, except those to loopback.
func writeFirefoxProfile(t *testing.T, dir string, port int, proxy *net.TCPAddr) {
	var text strings.Builder
	for name, value := range (params{
		"marionette.port": port,

		"network.proxy.type":            1,
		"network.proxy.http":            proxy.IP.String(),
		"network.proxy.http_port":       proxy.Port,
		"network.proxy.ssl":             proxy.IP.String(),
		"network.proxy.ssl_port":        proxy.Port,
		"network.proxy.allow_bypass":    false,
		"network.proxy.failover_direct": false,
		"network.dns.disabled":          true,
		"network.trr.mode":              5,

		"app.normandy.enabled":                       false,
		"app.update.disabledForTesting":              true,
		"browser.newtabpage.enabled":                 false,
		"browser.region.network.url":                 "",
		"browser.safebrowsing.malware.enabled":       false,
		"browser.safebrowsing.phishing.enabled":      false,
		"browser.startup.page":                       0,
		"datareporting.healthreport.uploadEnabled":   false,
		"datareporting.policy.dataSubmissionEnabled": false,
		"datareporting.usage.uploadEnabled":          false,
		"dom.push.connection.enabled":                false,
		"extensions.getAddons.cache.enabled":         false,
		"extensions.systemAddon.update.enabled":      false,
		"extensions.update.enabled":                  false,
		"media.gmp-manager.updateEnabled":            false,
		"network.captive-portal-service.enabled":     false,
		"network.connectivity-service.enabled":       false,
		"services.settings.server":                   "data:,#remote-settings-dummy/v1",
		"toolkit.telemetry.enabled":                  false,
	}) {
		fmt.Fprintf(&text, "user_pref(%q, %#v);\n", name, value)
	}
	if err := os.WriteFile(filepath.Join(dir, "user.js"), []byte(text.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}

func startFirefox(t *testing.T) driver {
	dir, port := testenv.Dir(t), testenv.Port(t)
	writeFirefoxProfile(t, dir, port, deadEnd(t))
	runOnScreen(t, dir, "firefox-esr", "--marionette", "--no-remote", "--profile", dir)
	conn := dial(t, port)
	t.Cleanup(func() { conn.Close() })
	m := &marionette{conn, bufio.NewReader(conn)}
	if err := m.read(new(params)); err != nil {
		t.Fatalf("Firefox sent no greeting: %v", err)
	}
	if _, err := m.call(command{marionette: "WebDriver:NewSession"}, params{"acceptInsecureCerts": true}); err != nil {
		t.Fatalf("cannot start Firefox: %v", err)
	}
	return m.call
}

// A marionette is a connection to Firefox. Each message is its length, a colon and a JSON value.
type marionette struct {
	conn   net.Conn
	reader *bufio.Reader
}

func (m *marionette) read(into any) error {
	if err := m.conn.SetDeadline(time.Now().Add(waitLimit)); err != nil {
		return err
	}
	var length int
	if _, err := fmt.Fscanf(m.reader, "%d:", &length); err != nil {
		return err
	}
	message := make([]byte, length)
	if _, err := io.ReadFull(m.reader, message); err != nil {
		return err
	}
	return json.Unmarshal(message, into)
}

func (m *marionette) call(c command, p params) (json.RawMessage, error) {
	message, err := json.Marshal([]any{0, 1, c.marionette, p}) // the type, an ID, the name and the parameters
	if err != nil {
		return nil, err
	}
	if _, err := fmt.Fprintf(m.conn, "%d:%s", len(message), message); err != nil {
		return nil, err
	}
	var failure params
	var result struct{ Value json.RawMessage }
	if err := m.read(&[]any{new(int), new(int), &failure, &result}); err != nil {
		return nil, err
	}
	if failure != nil {
		return nil, fmt.Errorf("%s: %s", failure["error"], failure["message"])
	}
	return result.Value, nil
}
