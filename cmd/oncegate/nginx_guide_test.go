package main

import (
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

// A guideRig is what docs/guides/manual-setup.md sets up on one server: its nginx lines and
// oncegate, before PHP-FPM, whose app notes each request that reaches it.
type guideRig struct {
	nginx *testenv.NginxServer
	gate  *rig
	conf  string // the guide's file, which the site's includes
	guide string
	notes string
	// address of the guide's second server
	second string
}

// heredoc returns what the guide has its reader write to a file.
func (g *guideRig) heredoc(t *testing.T, file string) string {
	t.Helper()
	found := regexp.MustCompile(`(?s)\ncat > `+regexp.QuoteMeta(file)+` <<'EOF'\n(.*?\n)EOF\n`).FindAllStringSubmatch(g.guide, -1)
	if len(found) != 1 {
		t.Fatalf("the guide writes %s %d times", file, len(found))
	}
	return found[0][1]
}

// here puts this machine's addresses and files in the place of the guide's.
func (g *guideRig) here(root, socket string) *strings.Replacer {
	return strings.NewReplacer(
		"127.0.0.1:8080", g.gate.url, "127.0.0.1:8081", g.second, "/etc/nginx/conf.d/oncegate.conf", g.conf,
		"/home/forge/shop/public", root, "/run/php/php-fpm.sock", socket, "include fastcgi_params", "include /etc/nginx/fastcgi_params",
	)
}

func newGuided(t *testing.T) *guideRig {
	t.Helper()
	text, err := os.ReadFile("../../docs/guides/manual-setup.md")
	if err != nil {
		t.Fatal(err)
	}
	root := testenv.Dir(t)
	g := &guideRig{
		guide: string(text), conf: filepath.Join(root, "oncegate.conf"), notes: filepath.Join(root, "notes"),
		second: fmt.Sprintf("127.0.0.1:%d", testenv.Port(t)),
	}
	writeFile(t, filepath.Join(root, "index.php"), `<?php
file_put_contents("`+g.notes+`", $_SERVER["REQUEST_METHOD"]." ".$_SERVER["REQUEST_URI"]." ".($_SERVER["HTTP_X_ATTACK"] ?? "")."\n", FILE_APPEND | LOCK_EX);
echo "app";`)
	writeFile(t, g.notes, "")
	if err := errorsOf(os.Chmod(root, 0o777), os.Chmod(g.notes, 0o666), os.Chmod(filepath.Join(root, "index.php"), 0o644)); err != nil {
		t.Fatal(err)
	}
	fpm := testenv.PHPFPM(t, testenv.Pool{Children: 2})
	g.gate = serveProcess(t, "http://"+g.second, "")
	here := g.here(root, fpm.Socket)
	writeFile(t, g.conf, here.Replace(g.heredoc(t, "/etc/nginx/conf.d/oncegate.conf")))
	if err := os.Chmod(g.conf, 0o644); err != nil {
		t.Fatal(err)
	}
	snippet := here.Replace(g.heredoc(t, "/etc/nginx/snippets/oncegate.conf"))
	g.nginx = testenv.Nginx(t, func(listen, _ string) string {
		return "include " + g.conf + ";\nserver {\nlisten " + listen + ";\n" + snippet + "location / { return 404; }\n}\n"
	})
	return g
}

func errorsOf(errs ...error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// noted returns what has reached the app since it was asked last.
func (g *guideRig) noted(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(g.notes)
	if err == nil {
		err = os.Truncate(g.notes, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// post posts an unsigned event as most senders do.
func (g *guideRig) post(t *testing.T) int {
	t.Helper()
	response, err := http.Post(g.nginx.URL+"/stripe/webhook", "application/json", strings.NewReader("{}"))
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	return response.StatusCode
}

// An attack is a request that somebody sends to nginx.
type attack struct {
	method, head string
	body         int
	slowly       bool // the body's second half comes later
	leaves       bool // before that
}

// send sends the attack and returns the answer's status, or 0 for none.
func (a attack) send(address string) (int, error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(30 * time.Second)); err != nil {
		return 0, err
	}
	head := fmt.Sprintf("%s /stripe/webhook HTTP/1.1\r\n%sContent-Length: %d\r\n\r\n", a.method, a.head, a.body)
	if !strings.Contains(head, "\r\nHost: ") {
		head = strings.Replace(head, "\r\n", "\r\nHost: shop.example\r\n", 1)
	}
	half := strings.Repeat("a", a.body/2)
	_, _ = io.WriteString(conn, head+half)
	if a.slowly || a.leaves {
		time.Sleep(20 * time.Millisecond) // so that it comes in pieces
	}
	if a.leaves {
		return 0, nil
	}
	_, _ = io.WriteString(conn, half) // nginx may have refused it already
	return statusOn(conn), nil
}

// attacks are those that net/http refuses by itself, or oncegate early.
func attacks() (all []attack) {
	heads := []string{
		"X-Attack: a\x01b\r\n", "X-Attack: a\x7fb\r\n", "Host: a\"b\r\n", "Host: a<b\r\n", "Host: a b\r\n",
		"X-Attack: " + strings.Repeat("x", 7<<10) + "\r\n", strings.Repeat("X-A: "+strings.Repeat("x", 7<<10)+"\r\n", 3),
		strings.Repeat("X-A: \r\n", 900), "Expect: a-miracle\r\n", "X-Attack: plain\r\n", "Content-Type: application/json\r\nStripe-Signature: t=1,v1=00\r\n",
		"Transfer-Encoding: identity\r\n", "Upgrade: h2c\r\nConnection: Upgrade, HTTP2-Settings\r\nHTTP2-Settings: AAMAAABkAAQCAAAAAAIAAAAA\r\n",
		"Connection: Stripe-Signature\r\nX-HTTP-Method-Override: POST\r\n",
	}
	for _, method := range []string{"PUT", "POST", "DELETE", "GET", "PATCH", "HEAD", "OPTIONS", "M-SEARCH"} {
		for i, head := range heads {
			for j, body := range []int{100, 500_000, 4_900_000} {
				if j > 0 && method != "PUT" && (i+j+len(method))%3 != 0 {
					continue // not all of them: each costs nginx a file
				}
				all = append(all, attack{method: method, head: head, body: body})
			}
		}
		all = append(all, attack{method: method, head: heads[0], body: 200_000, slowly: true}, attack{method: method, head: heads[2], body: 200_000, leaves: true})
	}
	return all
}

func statusOn(v net.Conn) int {
	text := make([]byte, 12)
	if _, err := io.ReadFull(v, text); err != nil {
		return 0
	}
	var status int
	_, _ = fmt.Sscanf(string(text), "HTTP/1.1 %d", &status)
	return status
}

// TestGuidesNginx: while oncegate runs, nothing that a stranger sends is led past
// it by the guide's nginx lines; and while it is stopped, what the guide says.
func TestGuidesNginx(t *testing.T) {
	g := newGuided(t)
	t.Run("S04 attacks while it runs", func(t *testing.T) { testAttacksWhileItRuns(t, g) })
	t.Run("S04 killed with requests in flight", func(t *testing.T) {
		statuses := make(chan int)
		for range 20 {
			go func() {
				status, _ := attack{method: "DELETE", head: "X-Attack: held\r\n", body: 4_900_000}.send(g.nginx.Addr)
				statuses <- status
			}()
		}
		g.gate.signal(t, syscall.SIGKILL)
		for range 20 {
			<-statuses
		}
		g.gate.code(t)
		if status := g.post(t); status != 502 {
			t.Errorf("while it is down nginx answers %d", status)
		}
		if reached := g.noted(t); reached != "" {
			t.Errorf("reached the app: %q", reached)
		}
	})
	t.Run("S04 the guide's way past it, and back", func(t *testing.T) {
		section := g.guide[strings.Index(g.guide, "\n## When something is wrong\n"):]
		commands := regexp.MustCompile(`(?m)^sed -i 's/server .*oncegate\.conf$`).FindAllString(section, -1)
		if len(commands) != 2 {
			t.Fatalf("the guide's way past and back are %q", commands)
		}
		for i, want := range []int{200, 502} {
			command := strings.NewReplacer("127.0.0.1:8080", g.gate.url, "127.0.0.1:8081", g.second, "/etc/nginx/conf.d/oncegate.conf", g.conf).Replace(commands[i])
			if out, err := exec.Command("sh", "-c", command).CombinedOutput(); err != nil {
				t.Fatalf("%s: %v\n%s", command, err, out)
			}
			g.nginx.Signal(t, syscall.SIGHUP)
			testenv.Eventually(t, fmt.Sprintf("after %s a delivery is answered %d", command, want), func() bool { return g.post(t) == want })
		}
	})
}

func testAttacksWhileItRuns(t *testing.T, g *guideRig) {
	// As the guide has it on the first day everything passes: the way is whole.
	if status := g.post(t); status != 401 {
		t.Fatalf("an unsigned event is answered %d", status)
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
					t.Errorf("nginx saw no answer to %s of %d bytes with %.20q", a.method, a.body, a.head)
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
	for line := range strings.Lines(g.noted(t)) {
		t.Errorf("reached the app: %.60q", line)
	}
	t.Logf("answers: %v", statuses)
	for _, status := range []int{400, 401, 405} {
		if statuses[status] == 0 {
			t.Errorf("nothing was answered %d: the attacks do not reach what they are for", status)
		}
	}
}
