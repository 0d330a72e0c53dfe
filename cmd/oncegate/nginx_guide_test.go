//go:build integration

package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

// A guideFixture runs nginx, oncegate and PHP-FPM as described in
// docs/guides/manual-setup.md. The app logs every request that reaches it.
type guideFixture struct {
	nginx  *testenv.NginxServer
	gate   *fixture
	conf   string // path of the nginx file from the guide
	guide  string
	appLog string
	// backend is the address of the nginx server block behind oncegate.
	backend string
}

// heredoc returns the text that the guide's `cat > FILE <<'EOF'` command writes to the given
// file.
func (g *guideFixture) heredoc(t *testing.T, file string) string {
	t.Helper()
	found := regexp.MustCompile(`(?s)\ncat > `+regexp.QuoteMeta(file)+` <<'EOF'\n(.*?\n)EOF\n`).FindAllStringSubmatch(g.guide, -1)
	if len(found) != 1 {
		t.Fatalf("the guide writes %s %d times", file, len(found))
	}
	return found[0][1]
}

// localize replaces the guide's addresses and paths with those of this test.
func (g *guideFixture) localize(root, socket string) *strings.Replacer {
	return strings.NewReplacer(
		"127.0.0.1:9179", g.gate.url, "127.0.0.1:9178", g.backend, "/etc/nginx/conf.d/oncegate.conf", g.conf,
		"/home/forge/shop/public", root, "/run/php/php-fpm.sock", socket, "include fastcgi_params", "include /etc/nginx/fastcgi_params",
	)
}

func newGuideFixture(t *testing.T) *guideFixture {
	t.Helper()
	text, err := os.ReadFile("../../docs/guides/manual-setup.md")
	if err != nil {
		t.Fatal(err)
	}
	root := testenv.Dir(t)
	g := &guideFixture{
		guide: string(text), conf: filepath.Join(root, "oncegate.conf"), appLog: filepath.Join(root, "notes"),
		backend: fmt.Sprintf("127.0.0.1:%d", testenv.Port(t)),
	}
	writeFile(t, filepath.Join(root, "index.php"), `<?php
file_put_contents("`+g.appLog+`", $_SERVER["REQUEST_METHOD"]." ".$_SERVER["REQUEST_URI"]." ".($_SERVER["HTTP_X_ATTACK"] ?? "")."\n", FILE_APPEND | LOCK_EX);
echo "app";`)
	writeFile(t, g.appLog, "")
	if err := errors.Join(os.Chmod(root, 0o777), os.Chmod(g.appLog, 0o666), os.Chmod(filepath.Join(root, "index.php"), 0o644)); err != nil {
		t.Fatal(err)
	}
	fpm := testenv.PHPFPM(t, testenv.Pool{Children: 2})
	g.gate = serveProcess(t, "http://"+g.backend, "")
	localize := g.localize(root, fpm.Socket)
	writeFile(t, g.conf, localize.Replace(g.heredoc(t, "/etc/nginx/conf.d/oncegate.conf")))
	if err := os.Chmod(g.conf, 0o644); err != nil {
		t.Fatal(err)
	}
	snippet := localize.Replace(g.heredoc(t, "/etc/nginx/snippets/oncegate.conf"))
	g.nginx = testenv.Nginx(t, func(listen, _ string) string {
		return "include " + g.conf + ";\nserver {\nlisten " + listen + ";\n" + snippet + "location / { return 404; }\n}\n"
	})
	return g
}

// takeAppLog returns and clears the app's request log.
func (g *guideFixture) takeAppLog(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(g.appLog)
	if err == nil {
		err = os.Truncate(g.appLog, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// post sends an unsigned event to nginx and returns the status.
func (g *guideFixture) post(t *testing.T) int {
	t.Helper()
	response, err := http.Post(g.nginx.URL+"/stripe/webhook", "application/json", strings.NewReader("{}"))
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	return response.StatusCode
}

// An attack is a malformed or unsigned request to nginx.
type attack struct {
	method, headers string
	body            int
	slowly          bool // pause halfway through the body
	disconnects     bool // disconnect halfway through the body
}

// send sends the request and returns the response status, or 0 if there is none.
func (a attack) send(address string) (int, error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(30 * time.Second)); err != nil {
		return 0, err
	}
	headers := fmt.Sprintf("%s /stripe/webhook HTTP/1.1\r\n%sContent-Length: %d\r\n\r\n", a.method, a.headers, a.body)
	if !strings.Contains(headers, "\r\nHost: ") {
		headers = strings.Replace(headers, "\r\n", "\r\nHost: shop.example\r\n", 1)
	}
	half := strings.Repeat("a", a.body/2)
	_, _ = io.WriteString(conn, headers+half)
	if a.slowly || a.disconnects {
		time.Sleep(20 * time.Millisecond) // make the halves arrive separately
	}
	if a.disconnects {
		return 0, nil
	}
	_, _ = io.WriteString(conn, half) // nginx may have rejected the request already
	return readStatus(conn), nil
}

// attacks returns malformed and unsigned requests that try to make nginx bypass oncegate,
// for example by being rejected while nginx is still sending their body.
func attacks() (all []attack) {
	headerSets := []string{
		"X-Attack: a\x01b\r\n", "X-Attack: a\x7fb\r\n", "Host: a\"b\r\n", "Host: a<b\r\n", "Host: a b\r\n",
		"X-Attack: " + strings.Repeat("x", 7<<10) + "\r\n", strings.Repeat("X-A: "+strings.Repeat("x", 7<<10)+"\r\n", 3),
		strings.Repeat("X-A: \r\n", 900), "Expect: a-miracle\r\n", "X-Attack: plain\r\n", "Content-Type: application/json\r\nStripe-Signature: t=1,v1=00\r\n",
		"Transfer-Encoding: identity\r\n", "Upgrade: h2c\r\nConnection: Upgrade, HTTP2-Settings\r\nHTTP2-Settings: AAMAAABkAAQCAAAAAAIAAAAA\r\n",
		"Connection: Stripe-Signature\r\nX-HTTP-Method-Override: POST\r\n",
	}
	for _, method := range []string{"PUT", "POST", "DELETE", "GET", "PATCH", "HEAD", "OPTIONS", "M-SEARCH"} {
		for i, headers := range headerSets {
			for j, body := range []int{100, 500_000, 4_900_000} {
				if j > 0 && method != "PUT" && (i+j+len(method))%3 != 0 {
					continue // skip most large bodies, which nginx buffers to disk
				}
				all = append(all, attack{method: method, headers: headers, body: body})
			}
		}
		all = append(all, attack{method: method, headers: headerSets[0], body: 200_000, slowly: true}, attack{method: method, headers: headerSets[2], body: 200_000, disconnects: true})
	}
	return all
}

// With the guide's nginx configuration, no request may bypass oncegate, even while it is
// down, until the operator follows the guide's bypass steps.
func TestGuideNginxConfigHasNoBypass(t *testing.T) {
	g := newGuideFixture(t)
	t.Run("malformed requests", func(t *testing.T) { testAttacksWhileItRuns(t, g) })
	t.Run("killed with requests in flight", func(t *testing.T) {
		statuses := make(chan int)
		for range 20 {
			go func() {
				status, _ := attack{method: "DELETE", headers: "X-Attack: held\r\n", body: 4_900_000}.send(g.nginx.Addr)
				statuses <- status
			}()
		}
		g.gate.signal(t, syscall.SIGKILL)
		for range 20 {
			<-statuses
		}
		g.gate.waitExit(t)
		if status := g.post(t); status != 502 {
			t.Errorf("status while oncegate is down = %d, want 502", status)
		}
		if reached := g.takeAppLog(t); reached != "" {
			t.Errorf("reached the app: %q", reached)
		}
	})
	t.Run("manual bypass and restore", func(t *testing.T) {
		commands := regexp.MustCompile(`(?m)^sed -i 's/server .*oncegate\.conf$`).FindAllString(g.guide, -1)
		if len(commands) != 2 {
			t.Fatalf("want a bypass and a restore command in the guide, found %q", commands)
		}
		for i, want := range []int{200, 502} {
			command := strings.NewReplacer("127.0.0.1:9179", g.gate.url, "127.0.0.1:9178", g.backend, "/etc/nginx/conf.d/oncegate.conf", g.conf).Replace(commands[i])
			if out, err := exec.Command("sh", "-c", command).CombinedOutput(); err != nil {
				t.Fatalf("running %s: %v\n%s", command, err, out)
			}
			g.nginx.Signal(t, syscall.SIGHUP)
			testenv.Eventually(t, fmt.Sprintf("%s to change the status to %d", command, want), func() bool { return g.post(t) == want })
		}
	})
}

func testAttacksWhileItRuns(t *testing.T, g *guideFixture) {
	// First confirm that requests reach oncegate.
	if status := g.post(t); status != 401 {
		t.Fatalf("unsigned event: status = %d, want 401", status)
	}
	statuses := map[int]int{}
	var mu sync.Mutex // guards statuses
	var wg sync.WaitGroup
	queue := make(chan attack)
	for range 8 {
		wg.Go(func() {
			for a := range queue {
				status, err := a.send(g.nginx.Addr)
				if err != nil {
					t.Error(err)
				}
				mu.Lock()
				statuses[status]++
				if status == 502 || status == 504 {
					t.Errorf("nginx got no response from oncegate for %s of %d bytes with %.20q", a.method, a.body, a.headers)
				}
				mu.Unlock()
			}
		})
	}
	for _, a := range attacks() {
		queue <- a
	}
	close(queue)
	wg.Wait()
	for line := range strings.Lines(g.takeAppLog(t)) {
		t.Errorf("reached the app: %.60q", line)
	}
	t.Logf("statuses: %v", statuses)
	for _, status := range []int{400, 401, 405} {
		if statuses[status] == 0 {
			t.Errorf("no request received status %d, so that rejection was not tested", status)
		}
	}
}
