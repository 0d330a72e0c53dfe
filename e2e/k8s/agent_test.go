package k8s

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"oncegate/internal/testenv"
)

const scanDir = "PHP_INI_SCAN_DIR"

var agentMount = corev1.VolumeMount{Name: "oncegate-agent", MountPath: "/oncegate", ReadOnly: true}

func mountsAgent(c corev1.Container) bool {
	return slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool { return reflect.DeepEqual(m, agentMount) })
}

func variable(c corev1.Container, name string) string {
	for _, v := range c.Env {
		if v.Name == name {
			return v.Value
		}
	}
	return ""
}

func TestAgentChangesOnlyLabelledWorkloads(t *testing.T) {
	for _, w := range mustBuild(t, "testdata/agent").Workloads {
		_, want := Sidecar(&w.Template.Spec)
		app := w.Template.Spec.Containers[0]
		if (variable(app, scanDir) != "") != want {
			t.Errorf("%s %s: sidecar = %v, but the app has variables %v", w.Kind, w.Name, want, app.Env)
		}
	}
}

// The init container runs as its manifest describes. PHP must then load the agent from the
// volume, and keep the settings that it had before.
func TestComponentLoadsTheAgent(t *testing.T) {
	pods := mustBuild(t, examples+"laravel/agent").Workloads[0].Template
	checkRestricted(t, pods)
	volume := runAgentContainer(t, pods.Spec.InitContainers[0])
	sidecar, _ := Sidecar(&pods.Spec)
	for _, c := range append(pods.Spec.Containers, sidecar) {
		if got, want := mountsAgent(c), c.Name != "nginx"; got != want {
			t.Errorf("container %s mounts the agent and its key: got %v, want %v", c.Name, got, want)
		}
	}
	loaded := "agent.php " + variable(sidecar, "ONCEGATE_AGENT_KEY_FILE")

	t.Run("default ini directory", func(t *testing.T) {
		if got, want := runPage(t, volume, variable(pods.Spec.Containers[1], scanDir)), loaded+" pdo"; got != want {
			t.Errorf("the page printed %q, want %q", got, want)
		}
	})
	t.Run("custom ini directory with a prepend file", func(t *testing.T) {
		dir := guideDir(t)
		writeFiles(t, dir, map[string]string{
			"shop/kustomization.yaml": fmt.Sprintf(`resources: [deployment.yaml]
patches:
- target: {kind: Deployment}
  patch: '- {op: add, path: /spec/template/spec/containers/1/env, value: [{name: %s, value: /oncegate/custom}]}'
`, scanDir),
			"kustomization.yaml": "resources: [shop]\ncomponents: [oncegate/deploy/k8s/sidecar, oncegate/deploy/k8s/agent]\n",
		})
		writeFiles(t, volume, map[string]string{
			"custom/app.ini":     "auto_prepend_file = /oncegate/custom/monitor.php",
			"custom/monitor.php": "monitor ",
		})
		app := mustBuild(t, dir).Workloads[0].Template.Spec.Containers[1]
		if got, want := runPage(t, volume, variable(app, scanDir)), "monitor "+loaded; got != want {
			t.Errorf("the page printed %q, want %q", got, want)
		}
	})
}

func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		makeMountPoint(t, filepath.Dir(filepath.Join(dir, name)))
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// runAgentContainer runs the init container c, and returns the directory of its volume.
func runAgentContainer(t *testing.T, c corev1.Container) string {
	t.Helper()
	image, volume := testenv.Dir(t), testenv.Dir(t)
	copyFile(t, static(t), image+"/usr/bin/oncegate")
	makeMountPoint(t, image+agentMount.MountPath)
	output(t, "sh", "-ec", `chmod 755 "$0"; chmod 777 "$1"`, image, volume)
	user := fmt.Sprintf("%d:%d", *c.SecurityContext.RunAsUser, *c.SecurityContext.RunAsGroup)
	contain := []string{"--mount", "./contain.sh", image, user, volume + "=" + c.VolumeMounts[0].MountPath, "--", "/usr/bin/oncegate"}
	output(t, "unshare", append(contain, c.Args...)...)
	return volume
}

// runPage runs PHP in a container that mounts the agent's volume. It returns the names of the
// prepend file and the readable key file, followed by "pdo" if that extension is loaded.
func runPage(t *testing.T, volume, iniDirs string) string {
	t.Helper()
	image := testenv.Dir(t)
	writeFiles(t, image, map[string]string{"page.php": `<?php
$key = get_cfg_var('oncegate.key_file');
echo basename(get_included_files()[1]), is_readable($key) ? " $key" : '', extension_loaded('pdo') ? ' pdo' : '';`})
	output(t, "sh", "-ec", `cd "$0"; chmod 755 .; mkdir usr etc oncegate; ln -s usr/lib usr/lib64 .`, image)
	return output(t, "unshare", "--mount", "./contain.sh", image, "33:33", "/usr=/usr=ro", "/etc=/etc=ro", volume+"=/oncegate=ro",
		"--", "env", scanDir+"="+iniDirs, "/usr/bin/php", "/page.php")
}

func output(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := exec.Command(program, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("running %s %q: %v\n%s", program, args, err, out)
	}
	return string(out)
}

func TestOnlyNamedContainersGetTheAgentsKey(t *testing.T) {
	dir := guideDir(t)
	writeFiles(t, dir, map[string]string{
		"oncegate.yaml": promiseConfig + "    agent: track\n",
		"app.yaml": `apiVersion: apps/v1
kind: Deployment
metadata: {name: shop, labels: {oncegate: sidecar}}
spec:
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      containers:
      - {name: plain, image: shop}
      - {name: nulls, image: shop, env: null, volumeMounts: null}
      - name: blanks
        image: shop
        env:
        volumeMounts:
      - {name: custom, image: shop, env: [{name: PHP_INI_SCAN_DIR, value: /custom}]}
`,
		"kustomization.yaml":          "resources: [app.yaml]\ncomponents: [oncegate/deploy/k8s/sidecar, oncegate/deploy/k8s/agent]\n",
		"injected/kustomization.yaml": "resources: [app.yaml]\n",
	})
	// A second run of inject must change nothing.
	inject := static(t) + " inject --php-container nulls --php-container blanks --php-container custom --pods-only --image oncegate"
	output(t, "sh", "-ec", fmt.Sprintf(`cd "$0"; %[1]s <app.yaml | %[1]s >injected/app.yaml`, inject), dir)

	for method, dir := range map[string]string{"kustomize": dir, "inject": dir + "/injected"} {
		pod := mustBuild(t, dir).Workloads[0].Template.Spec
		sidecar, _ := Sidecar(&pod)
		if len(pod.InitContainers) != 2 || pod.InitContainers[0].Name != "oncegate-agent" || variable(sidecar, "ONCEGATE_AGENT_KEY_FILE") == "" {
			t.Errorf("%s: the agent and its key are not ready for the sidecar: %+v", method, pod.InitContainers)
		}
		for _, c := range pod.Containers {
			want := ":/oncegate/ini"
			if c.Name == "custom" {
				want = "/custom" + want
			}
			if got := variable(c, scanDir); got != want && c.Name != "plain" {
				t.Errorf("%s: container %s has ini directories %q, want %q", method, c.Name, got, want)
			}
			named := method == "inject" && c.Name != "plain"
			if got := mountsAgent(c); got != named {
				t.Errorf("%s: container %s mounts the key: got %v, want %v", method, c.Name, got, named)
			}
		}
	}
}
