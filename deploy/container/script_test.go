// Package container_test checks the decisions of the start script. e2e/containers runs it in real containers.
package container_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const refusal = "webhooks would bypass oncegate"

// source runs the script as an image's entrypoint does, in a container that has the given command
// and lacks the oncegate program. It returns the script's output, and whether the container may start.
func source(t *testing.T, command []string, env ...string) (output string, starts bool) {
	t.Helper()
	dir := t.TempDir()
	for _, tool := range []string{"cat", "grep", "sed", "tr"} {
		path, err := exec.LookPath(tool)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(path, filepath.Join(dir, tool)); err != nil {
			t.Fatal(err)
		}
	}
	for name, text := range map[string]string{
		"start":         "#!/bin/sh\nphp artisan migrate --force\nexec ./serve\n",
		"worker":        "#!/bin/sh\nset -e\n# Unlike nginx, this runs jobs; see the guide.\ncd /app\nexec php artisan horizon 2>&1\n",
		"observe.yaml":  "mode: observe\n",
		"off.yaml":      "mode: off\n",
		"default.yaml":  "# mode: observe\nroutes: {}\n",
		"one-route.yml": "mode: observe\nroutes: {stripe: {mode: enforce}}\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	script, err := filepath.Abs("with-oncegate")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("/bin/sh", append([]string{"-ec", `. "$SCRIPT"`, "entrypoint"}, command...)...)
	cmd.Dir = dir
	cmd.Env = append(env, "PATH="+dir, "SCRIPT="+script)
	out, err := cmd.CombinedOutput()
	return string(out), err == nil
}

func TestWebContainerDoesNotStartUnprotected(t *testing.T) {
	for _, command := range [][]string{
		{},
		{"nginx", "-g", "daemon off;"},
		{"/init"},
		{"./start"},
		{"supervisord", "-n"},
		{"php-fpm"}, // the entrypoint may start nginx in the background
		{"php", "artisan", "octane:start"},
		{"sh", "-c", "php artisan migrate && ./start"},
		{"sh", "-c", "./start & php artisan queue:work"},
		{"sh", "-c", "echo $(./start)"},
		{"sh", "-c", "PHP=/usr/bin/php ./start"},
		{"gosu", "www-data", "./start"},
		{"npm", "start"},
		{"composer", "run", "serve"},
	} {
		output, starts := source(t, command, "ONCEGATE_ROUTES=stripe=/hook")
		if starts || !strings.Contains(output, refusal) {
			t.Errorf("%q: starts = %t, want a refusal; output:\n%s", command, starts, output)
		}
	}
}

func TestOtherContainersStartWithoutOncegate(t *testing.T) {
	for _, command := range [][]string{
		{"php", "artisan", "queue:work", "--tries=3"},
		{"/usr/local/bin/php", "/var/www/html/artisan", "schedule:work"},
		{"php", "-r", "echo 1; exit;"},
		{"composer", "install"},
		{"oncegate", "events", "list"},
		{"bash"},
		{"./worker"},
		{"gosu", "www-data", "php", "artisan", "horizon"},
		{"tini", "--", "php", "artisan", "horizon"},
		{"env", "QUEUE=mail", "php", "artisan", "queue:work"},
		{"sh", "-c", "TRIES=3; QUEUE=mail exec php artisan queue:work"},
		{"sh", "./worker"},
		{"/bin/sh", "-c", "while true; do php artisan schedule:run >>/dev/null 2>&1; sleep 60; done"},
	} {
		if output, starts := source(t, command, "ONCEGATE_ROUTES=stripe=/hook"); !starts || output != "" {
			t.Errorf("%q: starts = %t, want a silent start; output:\n%s", command, starts, output)
		}
	}
}

func TestContainerThatEnforcesNothingAlwaysStarts(t *testing.T) {
	for env, want := range map[string]bool{
		"ONCEGATE_ROUTES=stripe=/hook ONCEGATE_MODE=observe":  true,
		"ONCEGATE_ROUTES=stripe=/hook ONCEGATE_MODE=inbox":    false,
		"ONCEGATE_ROUTES=stripe=/hook ONCEGATE_MODE=off":      true,
		"ONCEGATE_CONFIG=off.yaml":                            true,
		"ONCEGATE_CONFIG=one-route.yml ONCEGATE_MODE=off":     false,
		"ONCEGATE_CONFIG=observe.yaml":                        true,
		"ONCEGATE_CONFIG=default.yaml":                        false,
		"ONCEGATE_CONFIG=default.yaml ONCEGATE_MODE=observe":  true,
		"ONCEGATE_CONFIG=one-route.yml":                       false,
		"ONCEGATE_CONFIG=one-route.yml ONCEGATE_MODE=observe": false,
		"ONCEGATE_CONFIG=missing.yaml":                        false,
	} {
		if output, starts := source(t, []string{"nginx"}, strings.Fields(env)...); starts != want {
			t.Errorf("%s: starts = %t, want %t; output:\n%s", env, starts, want, output)
		}
	}
}
