package webhooks

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// exactHandler compares header names exactly, as many handlers under mod_php do. It appends a line
// to a file for each run.
const exactHandler = `<?php
if ($_SERVER['REQUEST_METHOD'] !== 'POST') exit;
$h = getallheaders();
$seen = [$h['X-GitHub-Event'] ?? '-', $h['x-callback-token'] ?? '-', $h['content-type'] ?? '-', $h['X-Twice'] ?? '-', $h['x-again'] ?? '-'];
file_put_contents(__DIR__ . '/' . json_decode(file_get_contents('php://input'))->id, implode('|', $seen) . "\n", FILE_APPEND);`

const exactVerifier = `<?php http_response_code((getallheaders()['x-callback-token'] ?? '') === 'token' ? 204 : 401);`

func TestModPHPSeesTheSendersSpelling(t *testing.T) {
	t.Parallel()
	root := testenv.Dir(t)
	for name, text := range map[string]string{"/hook.php": exactHandler, "/verify.php": exactVerifier} {
		if err := os.WriteFile(root+name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := testenv.Own(root); err != nil {
		t.Fatal(err)
	}
	apache := testenv.ApacheModPHP(t, func(_, _ string) string {
		return fmt.Sprintf("DocumentRoot %[1]s\nAliasMatch ^/hooks/ %[1]s/hook.php", root)
	})
	routes := fmt.Sprintf("\n  script: {path: /hooks/script, verify: {http: %q}, key: {json: /id}}\n", apache.URL+"/verify.php")
	for _, mode := range []string{"observe", "enforce", "inbox"} {
		routes += fmt.Sprintf("  %[1]s: {path: /hooks/%[1]s, mode: %[1]s, secrets: %[2]s, verify: {hmac: sha256, header: X-Sig}, key: {json: /id}, store_requests: full}\n",
			mode, harness.Secret)
	}
	encrypted := "encryption_keys: [{id: k1, key: Zt1x0cQm3vJ8rW5yLk2HbN7dFs9uPa4EgT6oXiC1nRw=}]"
	gate := binary.Serve(t, harness.Config{Upstream: apache.URL, Top: encrypted, Routes: routes})

	send := func(t *testing.T, addr, id string) {
		t.Helper()
		body := fmt.Appendf(nil, `{"id":%q}`, id)
		mac := hmac.New(sha256.New, []byte(harness.Secret))
		mac.Write(body)
		got := harness.SendRaw(addr, []string{
			"POST /hooks/" + id + " HTTP/1.1", "Host: shop.example", fmt.Sprintf("x-sig: %x", mac.Sum(nil)),
			"X-GitHub-Event: push", "x-callback-token: token", "content-type: application/json",
			"X-Twice: 1", "x-twice: 2", "x-again: 1", "X-Again: 2",
		}, body)
		if !got.OK() {
			t.Fatalf("got %v, want a success", got)
		}
	}
	wantRuns := func(t *testing.T, id string, runs int) {
		t.Helper()
		var got []byte
		testenv.Eventually(t, "the handler has run", func() bool {
			got, _ = os.ReadFile(root + "/" + id) // the file is missing before the first run
			return strings.Count(string(got), "\n") >= runs
		})
		if want := strings.Repeat("push|token|application/json|1, 2|1, 2\n", runs); string(got) != want {
			t.Errorf("the handler saw %q, want %q", got, want)
		}
	}

	t.Run("the app alone", func(t *testing.T) {
		send(t, strings.TrimPrefix(apache.URL, "http://"), "alone")
		wantRuns(t, "alone", 1)
	})
	for _, id := range []string{"page", "observe", "enforce", "inbox", "script"} {
		t.Run(id, func(t *testing.T) {
			send(t, gate.Addr(), id)
			wantRuns(t, id, 1)
		})
	}
	t.Run("events retry", func(t *testing.T) {
		args := []string{"events", "retry", "enforce", "--scope", "enforce", "--force", "--yes", "--reason", "test", "--config", gate.File}
		if out, err := exec.Command(binary.Path(t), args...).CombinedOutput(); err != nil {
			t.Fatalf("oncegate %v: %v\n%s", args, err, out)
		}
		wantRuns(t, "enforce", 2)
	})
}
