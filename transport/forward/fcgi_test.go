//go:build integration

package forward_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/transport/forward"
)

// frontController is the test app. The query field "do" selects its behaviour.
const frontController = `<?php
switch ($_GET['do'] ?? '') {
case 'status': http_response_code((int) $_GET['s']); exit('body');
case 'redirect': header('Location: /x'); exit;
case 'cookies': setcookie('a', '1'); setcookie('b', '2'); exit('ok');
case 'length': header('Content-Length: ' . $_GET['n']); exit(str_repeat('x', 40));
case 'exit': echo 'ok'; exit(7);
case 'after': echo 'ok'; fastcgi_finish_request(); usleep(300000); echo 'x'; flush(); exit;
case 'unread': exit('unread');
case 'complain': for ($i = 0; $i < 400; $i++) error_log(str_repeat('x', 1000), 4); exit('ok');
case 'die': echo str_repeat('x', 100); ob_flush(); flush(); exec('kill -9 ' . getmypid()); sleep(5);
case 'never': exec('kill -9 ' . getmypid()); sleep(5);
case 'stream':
	echo 'first'; ob_flush(); flush();
	for ($i = 0; $i < 1000 && !file_exists(__DIR__ . '/go'); $i++) { usleep(10000); clearstatcache(); }
	exit($i < 1000 ? 'second' : 'late');
case 'echo': $in = file_get_contents('php://input'); header('X-Length: ' . strlen($in)); exit($in);
}
header('Content-Type: application/json');
echo json_encode(['server' => $_SERVER, 'dir' => __DIR__, 'body' => base64_encode(file_get_contents('php://input'))], JSON_INVALID_UTF8_SUBSTITUTE);
`

type phpRequest struct {
	Server map[string]any
	Dir    string
	Body   []byte
}

func startPHP(t *testing.T, children int) (root string, fpm *testenv.PHPFPMServer) {
	t.Helper()
	root = testenv.Dir(t)
	writeFile(t, root+"/index.php", frontController)
	return root, testenv.PHPFPM(t, testenv.Pool{Children: children})
}

func writeFile(t *testing.T, name, content string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
}

func do(what, body string) *forward.Request {
	r := post(body)
	r.Target = "/hook?do=" + what
	return r
}

// The same requests through nginx and straight to PHP-FPM look the same to PHP.
func TestFastCGILooksLikeNginx(t *testing.T) {
	root, fpm := startPHP(t, 2)
	nginx := testenv.Nginx(t, func(listen, _ string) string {
		return fmt.Sprintf(`server {
			listen %s; server_name shop.example; root %s; index index.php;
			location / { try_files $uri $uri/ /index.php?$query_string; }
			location ~ \.php$ { include /etc/nginx/fastcgi_params; fastcgi_param SCRIPT_FILENAME $realpath_root$fastcgi_script_name; fastcgi_param HTTP_HOST $http_host; fastcgi_pass unix:%s; }
		}`, listen, root, fpm.Socket)
	})
	cl := php(t, fpm.Socket, root, forward.Options{})
	differ := []string{
		"SERVER_SOFTWARE", "SERVER_NAME", "SERVER_PORT", "REMOTE_PORT", "REQUEST_TIME", "REQUEST_TIME_FLOAT",
		"REMOTE_USER",       // nginx sends an empty value without basic authentication
		"HTTP_CONNECTION",   // belongs to nginx's own connection
		"HTTP_CONTENT_TYPE", // duplicates CONTENT_TYPE
	}
	for _, raw := range []string{
		"POST /stripe/webhook?a=1;b&c=%zz HTTP/1.1\nHost: Shop.Example:8443\nStripe-Signature: t=1,v1=a\nContent-Type: application/json; charset=utf-8\nContent-Length: 13\n\n{\"id\":\"evt\"}\n",
		"POST / HTTP/1.1\nHost: shop.example\nContent-Length: 0\nUser-Agent: Stripe/1.0\nCookie: a=1; b=2\nX-Forwarded-For: 1.2.3.4\nX-Forwarded-Proto: https",
		"GET /caf%C3%A9/%2e%2e//x/?q=%00 HTTP/1.1\nHost: shop.example\nAuthorization: Basic YTpi",
		"GET http://shop.example/abs?x HTTP/1.1\nHost: shop.example",
		"GET http://shop.example?x HTTP/1.1\nHost: shop.example",
		"PUT /x HTTP/1.1\nHost: shop.example\nContent-Length: 3\nProxy-: a\nX_Under: a\nX.Dot: a\n\nabc",
		"GET / HTTP/1.1\nHost: shop.example\nX-Long: " + strings.Repeat("v", 300),
	} {
		t.Run(strings.ReplaceAll(raw[:min(len(raw), 60)], "\n", " "), func(t *testing.T) {
			header, body, _ := strings.Cut(raw, "\n\n")
			lines := strings.Split(header, "\n")
			first := strings.Fields(lines[0])
			r := &forward.Request{Method: first[0], Target: first[1], Header: http.Header{}, Body: []byte(body), Remote: "127.0.0.1:1234"}
			for _, line := range lines[1:] {
				name, value, _ := strings.Cut(line, ": ")
				if name == "Host" {
					r.Host = value
				} else {
					r.Header.Add(name, value)
				}
			}
			want := throughNginx(t, nginx.Addr, strings.ReplaceAll(header, "\n", "\r\n")+"\r\nConnection: close\r\n\r\n"+body)
			_, response := mustRead(t, cl, r)
			got := parsePHPRequest(t, response)
			for _, name := range differ {
				delete(want.Server, name)
				delete(got.Server, name)
			}
			for _, name := range slices.Sorted(maps.Keys(merged(want.Server, got.Server))) {
				if g, w := fmt.Sprint(got.Server[name]), fmt.Sprint(want.Server[name]); g != w {
					t.Errorf("%s: got %q, want %q as with nginx", name, g, w)
				}
			}
			if !bytes.Equal(got.Body, want.Body) || string(got.Body) != body {
				t.Errorf("body: got %q, want %q", got.Body, body)
			}
		})
	}
}

func merged(a, b map[string]any) map[string]any {
	m := maps.Clone(a)
	maps.Copy(m, b)
	return m
}

func throughNginx(t *testing.T, addr, raw string) phpRequest {
	t.Helper()
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	io.WriteString(c, raw)
	b, err := io.ReadAll(c)
	if err != nil {
		t.Fatal(err)
	}
	i, j := bytes.IndexByte(b, '{'), bytes.LastIndexByte(b, '}')
	if i < 0 || j < 0 {
		t.Fatalf("unexpected response from nginx: %q", b)
	}
	return parsePHPRequest(t, string(b[i:j+1]))
}

func parsePHPRequest(t *testing.T, response string) phpRequest {
	t.Helper()
	var saw phpRequest
	if err := json.Unmarshal([]byte(response), &saw); err != nil {
		t.Fatalf("%v in %q", err, response)
	}
	return saw
}

func TestFastCGINames(t *testing.T) {
	root, fpm := startPHP(t, 1)
	cl := php(t, fpm.Socket, root, forward.Options{})
	r := post("{}")
	r.Target = "/../../etc/passwd%00.php/index.php/x.php?y"
	r.Header = http.Header{
		"Proxy": {"http://evil"}, "X_Under": {"1"}, "X.dot": {"1"}, "Oncegate_event": {"evil"}, "Oncegate-Event": {"stripe:evt_1"}, "X-Ok": {"1", "2"},
		"Connection": {"X"}, "Transfer-Encoding": {"chunked"}, "Content-Length": {"999"}, "Content-Type": {"text/plain"}, "Script-Filename": {"/etc/passwd"},
	}
	_, response := mustRead(t, cl, r)
	saw := parsePHPRequest(t, response)
	for name, want := range map[string]any{
		"HTTP_PROXY": nil, "HTTP_X_UNDER": nil, "HTTP_X_DOT": nil, "HTTP_ONCEGATE_EVENT": "stripe:evt_1", "HTTP_X_OK": "1, 2", "HTTP_CONNECTION": nil, "HTTP_TRANSFER_ENCODING": nil,
		"CONTENT_LENGTH": "2", "HTTP_CONTENT_LENGTH": "2", "SCRIPT_FILENAME": root + "/index.php", "SCRIPT_NAME": "/index.php", "REQUEST_URI": r.Target, "HTTP_SCRIPT_FILENAME": "/etc/passwd",
		"REMOTE_ADDR": "127.0.0.1",
	} {
		if saw.Server[name] != want {
			t.Errorf("%s: got %v, want %v", name, saw.Server[name], want)
		}
	}
	t.Run("header larger than a record", func(t *testing.T) {
		r := post("", "X-Huge", strings.Repeat("x", 70_000))
		_, _, err := read(t, cl, r)
		wantError(t, err, forward.Invalid, false)
	})
	t.Run("headers that span several records", func(t *testing.T) {
		r := post("abc")
		for i := range 40 {
			r.Header.Set(fmt.Sprintf("X-Big-%d", i), strings.Repeat("x", 5000))
		}
		_, response := mustRead(t, cl, r)
		if saw := parsePHPRequest(t, response); len(fmt.Sprint(saw.Server["HTTP_X_BIG_39"])) != 5000 || string(saw.Body) != "abc" {
			t.Fatal("headers or body were lost")
		}
	})
}

func TestFastCGIResponses(t *testing.T) {
	root, fpm := startPHP(t, 2)
	tests := []struct {
		what, body string
		status     int
		want       string
		broken     bool
	}{
		{"status&s=404", "", 404, "body", false},
		{"status&s=500", "", 500, "body", false},
		{"status&s=204", "", 204, "", false},
		{"redirect", "", 302, "", false},
		{"cookies", "", 200, "ok", false},
		{"exit", "", 200, "ok", false},
		{"length&n=40", "", 200, strings.Repeat("x", 40), false},
		{"length&n=10", "", 200, strings.Repeat("x", 10), false},
		{"length&n=100", "", 200, strings.Repeat("x", 40), true},
		{"die", "", 0, "", true},
		{"never", "", 0, "", true},
		{"echo", "", 200, "", false},
		{"echo", strings.Repeat("a", 60_000), 200, strings.Repeat("a", 60_000), false},
		{"echo", strings.Repeat("b", 3<<20), 200, strings.Repeat("b", 3<<20), false},
		{"complain", "", 200, "ok", false}, // the error output exceeds the header limit
		{"unread", strings.Repeat("c", 3<<20), 200, "unread", false},
	}
	cl := php(t, fpm.Socket, root, forward.Options{})
	for _, tt := range tests {
		t.Run(fmt.Sprintf("%s, %d bytes", tt.what, len(tt.body)), func(t *testing.T) {
			for range 3 {
				resp, body, err := read(t, cl, do(tt.what, tt.body))
				if tt.broken {
					wantError(t, err, forward.Broken, true)
				} else if err != nil {
					t.Fatal(err)
				}
				if tt.status != 0 && (resp == nil || resp.Status != tt.status || body != tt.want) {
					t.Fatalf("got %v, %d bytes; want %d, %d bytes", resp, len(body), tt.status, len(tt.want))
				}
				if tt.what == "cookies" && len(resp.Header["Set-Cookie"]) != 2 {
					t.Fatalf("got %v", resp.Header)
				}
			}
		})
	}
	t.Run("HEAD", func(t *testing.T) {
		for range 3 {
			r := do("length&n=40", "")
			r.Method = "HEAD"
			if resp, body := mustRead(t, cl, r); body != "" || resp.Header.Get("Content-Length") != "40" {
				t.Fatalf("got %q, %v", body, resp.Header)
			}
		}
	})
}

// Output after fastcgi_finish_request must not become part of the next response.
func TestFastCGILateOutput(t *testing.T) {
	root, fpm := startPHP(t, 1)
	cl := clientOf(t, forward.Upstream{Scheme: "fcgi", Address: fpm.Socket, Root: root, IdleTimeout: time.Minute}, forward.Options{})
	mustRead(t, cl, do("after", ""))
	if resp, body := mustRead(t, cl, do("status&s=500", "")); resp.Status != 500 || body != "body" {
		t.Errorf("got %d %q, %v", resp.Status, body, resp.Header)
	}
}

func TestFastCGIStreams(t *testing.T) {
	root, fpm := startPHP(t, 1)
	cl := php(t, fpm.Socket, root, forward.Options{})
	resp, err := cl.Forward(t.Context(), do("stream", ""))
	if err != nil {
		t.Fatal(err)
	}
	first := make([]byte, 5)
	if _, err := io.ReadFull(resp.Body, first); err != nil || string(first) != "first" {
		t.Fatalf("got %q, %v", first, err)
	}
	writeFile(t, root+"/go", "")
	if rest, err := io.ReadAll(resp.Body); err != nil || string(rest) != "second" {
		t.Fatalf("got %q, %v", rest, err)
	}
	t.Run("the deadline applies while streaming", func(t *testing.T) {
		if err := os.Remove(root + "/go"); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		resp, err := cl.Forward(ctx, do("stream", ""))
		if err == nil {
			_, err = io.ReadAll(resp.Body)
		}
		wantError(t, err, forward.Timeout, true)
		writeFile(t, root+"/go", "")
	})
}

func TestFastCGIRoot(t *testing.T) {
	root, fpm := startPHP(t, 1)
	t.Run("a release that is switched by a symlink", func(t *testing.T) {
		dir := testenv.Dir(t)
		for _, release := range []string{"1", "2"} {
			if err := os.Mkdir(dir+"/"+release, 0o755); err != nil {
				t.Fatal(err)
			}
			writeFile(t, dir+"/"+release+"/index.php", frontController)
		}
		cl := php(t, fpm.Socket, dir+"/current", forward.Options{})
		for _, release := range []string{"1", "2"} {
			os.Remove(dir + "/current")
			if err := os.Symlink(release, dir+"/current"); err != nil {
				t.Fatal(err)
			}
			_, response := mustRead(t, cl, post(""))
			if saw := parsePHPRequest(t, response); saw.Dir != dir+"/"+release || saw.Server["DOCUMENT_ROOT"] != saw.Dir {
				t.Fatalf("ran %s, want release %s", saw.Dir, release)
			}
		}
	})
	t.Run("PHP-FPM's error for a missing script is logged", func(t *testing.T) {
		var log bytes.Buffer
		cl := php(t, fpm.Socket, root+"/none", forward.Options{Log: slog.New(slog.NewTextHandler(&log, nil))})
		resp, _ := mustRead(t, cl, post(""))
		if resp.Status != 404 || !strings.Contains(log.String(), "Primary script unknown") {
			t.Fatalf("got %d, log %q", resp.Status, log.String())
		}
	})
	for _, bad := range []string{"", "public"} {
		if _, err := forward.New(forward.Upstream{Scheme: "fcgi", Address: "127.0.0.1:9000", Root: bad}, forward.Options{}); err == nil {
			t.Errorf("root %q was accepted", bad)
		}
	}
}

func TestFastCGIPassThrough(t *testing.T) {
	root, fpm := startPHP(t, 1)
	disk, _ := newDisk(t, 4<<20, 0)
	cl := php(t, fpm.Socket, root, forward.Options{Disk: disk})
	send := func(body io.Reader, length int64, header ...string) (*http.Response, string, error) {
		req, err := http.NewRequestWithContext(t.Context(), "POST", "http://shop.example/x?do=echo", body)
		if err != nil {
			t.Fatal(err)
		}
		req.ContentLength = length
		for i := 0; i < len(header); i += 2 {
			req.Header.Set(header[i], header[i+1])
		}
		resp, err := stream(cl, req)
		if err != nil {
			return nil, "", err
		}
		defer resp.Body.Close()
		b, err := io.ReadAll(resp.Body)
		return resp, string(b), err
	}
	big := strings.Repeat("d", 2<<20)
	t.Run("a streamed body", func(t *testing.T) {
		resp, body, err := send(io.NopCloser(strings.NewReader(big)), int64(len(big)), "Expect", "100-continue")
		if err != nil {
			t.Fatal(err)
		}
		if body != big {
			t.Errorf("the %d echoed bytes differ from the %d that were sent", len(body), len(big))
		}
		if got := resp.Header.Get("X-Length"); got != "2097152" {
			t.Errorf(`length in PHP = %q, want "2097152"`, got)
		}
	})
	t.Run("a chunked body arrives with its length", func(t *testing.T) {
		if _, body, err := send(io.NopCloser(strings.NewReader("chunked")), -1); err != nil || body != "chunked" {
			t.Fatalf("got %q, %v", body, err)
		}
	})
	t.Run("an oversized body is rejected rather than truncated", func(t *testing.T) {
		large := strings.Repeat("d", 5<<20)
		for _, length := range []int64{-1, int64(len(large))} {
			_, _, err := send(io.NopCloser(strings.NewReader(large)), length)
			wantError(t, err, forward.Invalid, false)
			if !errors.Is(err, forward.ErrTooLarge) {
				t.Errorf("length %d: %v", length, err)
			}
		}
	})
	t.Run("a body shorter than its Content-Length", func(t *testing.T) {
		_, _, err := send(io.NopCloser(strings.NewReader("short")), 100)
		wantError(t, err, forward.Invalid, false)
		_, _, err = send(io.NopCloser(strings.NewReader(big)), 3<<20)
		wantError(t, err, forward.Invalid, false)
	})
}

// BenchmarkFastCGI measures a request to PHP-FPM, including the new connection.
func BenchmarkFastCGI(b *testing.B) {
	root := testenv.Dir(b)
	if err := os.WriteFile(root+"/index.php", []byte("<?php echo 'ok';"), 0o644); err != nil {
		b.Fatal(err)
	}
	fpm := testenv.PHPFPM(b, testenv.Pool{Children: 1})
	app, err := forward.New(forward.Upstream{Scheme: "fcgi", Address: fpm.Socket, Root: root}, forward.Options{})
	if err != nil {
		b.Fatal(err)
	}
	defer app.Close()
	for b.Loop() {
		response, err := app.Forward(b.Context(), post("{}"))
		if err != nil {
			b.Fatal(err)
		}
		io.Copy(io.Discard, response.Body)
	}
}
