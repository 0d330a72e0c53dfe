package apiserver

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestGuide adds and removes oncegate by following docs/guides/kubernetes.md. The shop's
// Service must stay reachable throughout.
func TestGuide(t *testing.T) {
	c := newCluster(t)
	c.node(t)
	c.namespace(t, "page")
	dir := guideDir(t)
	c.kubectl(t, dir, "kubectl apply -k shop && kubectl rollout status deployment/shop --timeout=2m")
	w := c.watch(t, "page", "shop")
	w.awaitStable(t)
	for _, command := range commands(t) {
		wantNoWarnings(t, c.kubectl(t, dir, command))
		if strings.HasPrefix(command, "kubectl apply -k") {
			c.kubectl(t, dir, "kubectl rollout status deployment/shop --timeout=2m")
		}
		w.awaitStable(t)
	}
	if checks, lost := w.end(); lost != nil || checks < 100 {
		t.Errorf("after %d checks: %v", checks, lost)
	}
	// Check only the spec, because the opt-in label is part of the shop's own manifests.
	if left := c.kubectl(t, dir, "kubectl get deployment/shop -o 'jsonpath={.spec}'"); strings.Contains(left, "oncegate") {
		t.Errorf("oncegate is still there:\n%s", left)
	}
}

// Applying everything at once points the Service at pods that do not have oncegate yet. This
// justifies the guide's separate steps and proves that serviceWatcher detects the outage.
func TestAllAtOnce(t *testing.T) {
	c := newCluster(t)
	c.node(t)
	c.namespace(t, "page")
	dir := guideDir(t)
	c.kubectl(t, dir, "kubectl apply -k shop && kubectl rollout status deployment/shop --timeout=2m")
	w := c.watch(t, "page", "shop")
	w.awaitStable(t)
	for _, command := range commands(t) {
		c.kubectl(t, dir, strings.Replace(command, "sidecar/pods]", "sidecar]", 1))
		if strings.HasPrefix(command, "kubectl apply -k") {
			break
		}
	}
	w.awaitStable(t)
	if _, lost := w.end(); lost == nil {
		t.Error("no request would have been lost")
	}
}

// commands returns the guide's commands, except those that need a running container.
func commands(t *testing.T) (commands []string) {
	t.Helper()
	for _, m := range regexp.MustCompile("(?ms)^```sh\n(.*?)^```").FindAllStringSubmatch(readGuide(t), -1) {
		if strings.Contains(m[1], "<<") || strings.Contains(m[1], "\\\n") {
			commands = append(commands, m[1])
			continue
		}
		for line := range strings.Lines(m[1]) {
			if !strings.HasPrefix(line, "kubectl exec ") {
				commands = append(commands, strings.TrimSuffix(line, "\n"))
			}
		}
	}
	if len(commands) < 10 {
		t.Fatalf("the guide has only %d commands", len(commands))
	}
	return commands
}

func readGuide(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("../../docs/guides/kubernetes.md")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// guideDir creates the directory layout that the guide starts from.
func guideDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for from, to := range map[string]string{"examples/laravel/before": "shop", "": "oncegate/deploy/k8s"} {
		if err := os.CopyFS(filepath.Join(dir, to), os.DirFS(filepath.Join("../../deploy/k8s", from))); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}
