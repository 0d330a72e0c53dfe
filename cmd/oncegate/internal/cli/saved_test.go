package cli

import (
	"path/filepath"
	"strings"
	"testing"
)

// asUTF16 returns ASCII text as PowerShell saves it.
func asUTF16(text string) string {
	return "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"
}

const hookConfig = `namespace: shop
upstream: http://127.0.0.1:8000
routes:
  hook:
    path: /hook
    secrets: s3cret-of-shop
    verify: {hmac: sha256, header: X-Signature, format: "{hex}"}
    key: {json: /id}
`

func TestReadsTheTokenAsPeopleSaveIt(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	writeFile(t, file, asUTF16("abc\r\n"))
	p := &program{env: []string{"ONCEGATE_ADMIN_TOKEN=abc\n"}}
	for _, flags := range []*adminFlags{{tokenFile: file}, {}} {
		if got, err := p.token(flags); got != "abc" || err != nil {
			t.Errorf("got %q and error %v, want abc", got, err)
		}
	}
}

func TestDryRunKeepsTheBodyWithAUTF16EnvFile(t *testing.T) {
	const body = "{\"id\":\"a\u200db\"}"
	t.Chdir(t.TempDir())
	writeFile(t, "hook.yaml", strings.Replace(hookConfig, "s3cret-of-shop", "${SECRET}", 1))
	writeFile(t, "variables", asUTF16("SECRET=s3cret-of-shop\r\n"))
	writeFile(t, "body.json", body)
	env := []string{"ONCEGATE_STATE_DIR=" + t.TempDir()}
	_, stdout, stderr := runInProcess(t, env, "send", "--config=hook.yaml", "--env-file=variables", "--body=body.json", "--dry-run")
	if !strings.HasSuffix(stdout, body) {
		t.Errorf("got %q, want it to end with %q; errors: %s", stdout, body, stderr)
	}
}

func TestInjectEmbedsAUTF16ConfigurationAsText(t *testing.T) {
	const workload = "{apiVersion: apps/v1, kind: Deployment, metadata: {name: shop}, spec: {template: {spec: {containers: [{name: app, image: shop}]}}}}"
	file := filepath.Join(t.TempDir(), "hook.yaml")
	writeFile(t, file, asUTF16(hookConfig))
	var out strings.Builder
	p := &program{stdin: strings.NewReader(workload), stdout: &out, stderr: &out}
	code := p.run(t.Context(), []string{"inject", "--image=oncegate", "--workload=shop", "--pods-only", "--config", file})
	if code != exitOK || !strings.Contains(out.String(), "path: /hook") {
		t.Errorf("got exit status %d, want 0 and the configuration as text:\n%s", code, &out)
	}
}
