package cli

import (
	"strings"
	"testing"
)

func TestCheckOfASidecarsFileOutsideItsPod(t *testing.T) {
	// Outside a pod, oncegate's default port is the same as this upstream's.
	const sidecar = `upstream: http://127.0.0.1:8080
namespace: shop
routes:
  stripe: {path: /stripe/webhook, provider: stripe, secrets: "file:/run/secrets/oncegate/stripe"}
`
	for name, c := range map[string]struct {
		text, want, unwanted string
		code                 int
	}{
		"valid":          {sidecar, "kubectl exec", "upstream", exitFailed},
		"with a mistake": {sidecar + "mode: enforced", "(1 error)", "upstream", exitConfig},
		"another folder": {strings.Replace(sidecar, "/run/", "/missing/", 1), "cannot read the file", "Kubernetes", exitConfig},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			writeFile(t, dir+"/oncegate.yaml", c.text)
			_, got := checkInstalled(t, dir, c.code, []string{"HOME=" + dir})
			if !strings.Contains(got, c.want) || strings.Contains(got, c.unwanted) {
				t.Errorf("want %q and not %q in:\n%s", c.want, c.unwanted, got)
			}
		})
	}
}
