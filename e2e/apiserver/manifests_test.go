package apiserver

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const examples = "../../deploy/k8s/examples/"

// Every example must pass strict validation without warnings, produce pods under the
// "restricted" Pod Security level, and be unchanged when applied again.
func TestExamples(t *testing.T) {
	c := newCluster(t)
	c.node(t)
	c.installPodMonitorCRD(t)
	for _, example := range []struct{ folder, workload string }{
		{"laravel/before", "deployment/shop"},
		{"laravel/postgres", "deployment/shop"},
		{"laravel/redis", "deployment/shop"},
		{"laravel/sqlite", "deployment/shop"},
		{"laravel/plain", "deployment/shop"},
		{"fastcgi/before", "deployment/api"},
		{"fastcgi/after", "deployment/api"},
		{"job", "job/catch-up"},
	} {
		t.Run(example.folder, func(t *testing.T) {
			c.namespace(t, strings.ReplaceAll(example.folder, "/", "-"))
			c.applyTwice(t, examples+example.folder)
			if example.folder == "job" {
				c.await(t, "[[ $(kubectl get job catch-up -o jsonpath={.status.ready}) == 1 ]]")
			} else {
				c.kubectl(t, "", "kubectl rollout status --timeout=2m "+example.workload)
			}
		})
	}
}

// applyTwice applies a kustomization and checks that applying it again changes nothing.
func (c *cluster) applyTwice(t *testing.T, folder string) {
	t.Helper()
	const apply = "kubectl apply --validate=strict -k "
	wantNoWarnings(t, c.kubectl(t, "", "kubectl apply --validate=strict --dry-run=server -k "+folder))
	wantNoWarnings(t, c.kubectl(t, "", apply+folder))
	for line := range strings.Lines(c.kubectl(t, "", apply+folder)) {
		if !strings.HasSuffix(line, " unchanged\n") {
			t.Errorf("applied again: %s", line)
		}
	}
}

// installPodMonitorCRD installs the Prometheus operator's PodMonitor resource.
func (c *cluster) installPodMonitorCRD(t *testing.T) {
	t.Helper()
	const module = "github.com/prometheus-operator/prometheus-operator"
	dir, err := exec.Command("go", "list", "-modfile=kubernetes.mod", "-m", "-f", "{{.Dir}}", module).Output()
	if err != nil {
		t.Fatalf("go list -m %s: %v", module, err)
	}
	file := filepath.Join(strings.TrimSpace(string(dir)), "example/prometheus-operator-crd/monitoring.coreos.com_podmonitors.yaml")
	c.kubectl(t, "", "kubectl apply --server-side -f "+file)
	c.await(t, "kubectl get podmonitors")
}

// The guide's kustomization must work for an app that differs from the examples.
func TestCustomApp(t *testing.T) {
	c := newCluster(t)
	c.node(t)
	c.namespace(t, "web")
	dir := t.TempDir()
	for from, to := range map[string]string{"../k8s/testdata/custom-app": "", "../../deploy/k8s": "oncegate/deploy/k8s"} {
		if err := os.CopyFS(filepath.Join(dir, to), os.DirFS(from)); err != nil {
			t.Fatal(err)
		}
	}
	shown := regexp.MustCompile("(?ms)^```yaml\n(resources:.*?)^```").FindStringSubmatch(readGuide(t))
	if err := os.WriteFile(filepath.Join(dir, "production/kustomization.yaml"), []byte(shown[1]), 0o644); err != nil {
		t.Fatal(err)
	}
	c.kubectl(t, "", "kubectl create serviceaccount storefront")
	c.applyTwice(t, filepath.Join(dir, "production"))
	c.kubectl(t, "", "kubectl rollout status --timeout=2m deployment/storefront && kubectl rollout status --timeout=2m deployment/worker")
	w := c.watch(t, "web", "storefront")
	w.awaitStable(t)
	if checks, lost := w.end(); lost != nil || checks == 0 {
		t.Errorf("after %d checks: %v", checks, lost)
	}
}

// This is the control for TestExamples: the server must reject invalid manifests.
func TestInvalidManifestsAreRejected(t *testing.T) {
	c := newCluster(t)
	c.installPodMonitorCRD(t)
	for _, wrong := range []struct{ name, change, want string }{
		{"unknown field", "s/readOnlyRootFilesystem/readOnlyRoot/", `unknown field "spec.template.spec.initContainers[0].securityContext.readOnlyRoot"`},
		{"invalid probe port", "s/port: 9180$/port: 0/", "must be between 1 and 65535"},
		{"unknown PodMonitor field", "s/podMetricsEndpoints/endpoints/", `unknown field "spec.endpoints"`},
		{"privilege escalation", "s/allowPrivilegeEscalation: false/allowPrivilegeEscalation: true/", "would violate PodSecurity"},
	} {
		t.Run(wrong.name, func(t *testing.T) {
			c.namespace(t, strings.ToLower(strings.NewReplacer(" ", "-", "'", "").Replace(wrong.name)))
			out, err := c.try(t, "", "kubectl kustomize "+examples+"laravel/redis | sed '"+wrong.change+"' | kubectl apply --validate=strict -f -")
			if !strings.Contains(out, wrong.want) {
				t.Errorf("%v: %s", err, out)
			}
		})
	}
	t.Run("no privileged pod is created", func(t *testing.T) {
		out := c.kubectl(t, "", "kubectl wait --for=condition=ReplicaFailure --timeout=1m deployment/shop && kubectl get pods")
		if !strings.Contains(out, "No resources found") {
			t.Errorf("unexpected pods: %s", out)
		}
	})
}
