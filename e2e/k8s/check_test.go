package k8s

import (
	"os/exec"
	"strings"
	"testing"
)

func TestInjectCheckAcceptsTheExamples(t *testing.T) {
	for example, flags := range map[string]string{
		"laravel/agent": "", "laravel/postgres": "", "laravel/redis": "", "laravel/sqlite": "",
		"fastcgi/after": "--app-port 9000",
		"job":           "--pods-only",
	} {
		t.Run(example, func(t *testing.T) {
			var manifests strings.Builder
			for _, object := range mustBuild(t, examples+example).Objects {
				manifests.WriteString("---\n" + object.Text)
			}
			cmd := exec.CommandContext(t.Context(), static(t), strings.Fields("inject --check "+flags)...)
			cmd.Stdin = strings.NewReader(manifests.String())
			if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "ok: checked") {
				t.Errorf("got the error %v, want none; output:\n%s", err, out)
			}
		})
	}
}
