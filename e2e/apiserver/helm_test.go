package apiserver

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestHelm runs the commands in docs/guides/helm.md with the real Helm.
func TestHelm(t *testing.T) {
	c := newCluster(t)
	c.node(t)
	c.namespace(t, "web")
	dir := t.TempDir()
	for from, to := range map[string]string{"../k8s/testdata/custom-app/shop": "chart/templates", "../k8s/testdata/custom-app/production": "", "../../deploy": "oncegate/deploy"} {
		if err := os.CopyFS(filepath.Join(dir, to), os.DirFS(from)); err != nil {
			t.Fatal(err)
		}
	}
	c.kubectl(t, dir, `rm chart/templates/kustomization.yaml; sed -i /oncegate/d chart/templates/*
echo '{apiVersion: v2, name: storefront, version: 1.0.0}' > chart/Chart.yaml
kubectl create serviceaccount storefront`)
	text, err := os.ReadFile("../../docs/guides/helm.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range regexp.MustCompile("(?ms)^```sh\n(.*?)^```").FindAllStringSubmatch(string(text), -1) {
		c.kubectl(t, dir, "export HELM_DATA_HOME=$PWD/helm HELM_CACHE_HOME=$PWD/helm HELM_CONFIG_HOME=$PWD/helm\n"+block[1])
	}
	for app, want := range map[string]string{"shop": "9179", "storefront": "metrics 9179"} {
		c.kubectl(t, "", "kubectl rollout status --timeout=2m deployment/"+app)
		if got := c.kubectl(t, "", "kubectl get service "+app+" -o 'jsonpath={.spec.ports[*].targetPort}'"); got != want {
			t.Errorf("Service %s has unexpected target ports %s", app, got)
		}
		if got := c.kubectl(t, "", "kubectl get service "+app+" -o 'jsonpath={.spec.selector.oncegate}'"); got != "sidecar" {
			t.Errorf("Service %s also selects pods without the sidecar", app)
		}
		if got := c.kubectl(t, "", "kubectl get pods -l oncegate=sidecar,app="+app+" -o name"); got == "" {
			t.Errorf("the NetworkPolicy would not select any pod of %s", app)
		}
		mounts := func(of string) string {
			return c.kubectl(t, "", "kubectl get pods -l app="+app+" -o 'jsonpath={.items[0].spec."+of+"[0].volumeMounts[*].name}'")
		}
		const token = "kube-api-access"
		if sidecar, own := mounts("initContainers"), mounts("containers"); !strings.Contains(sidecar, "oncegate-config") || strings.Contains(sidecar, token) || !strings.Contains(own, token) {
			t.Errorf("%s: the sidecar mounts %s, and the app %s", app, sidecar, own)
		}
	}
	if worker := c.kubectl(t, "", "kubectl get deployment worker -o yaml"); strings.Contains(worker, "oncegate") {
		t.Errorf("the worker was changed:\n%s", worker)
	}
	const upgrade = "helm upgrade shop oncegate/deploy/helm/example "
	c.kubectl(t, dir, upgrade+"--set 'oncegate.config=version: 1'")
	if got := c.kubectl(t, "", "kubectl get deployment shop -o 'jsonpath={.metadata.generation}'"); got != "2" {
		t.Errorf("after a change of the configuration the Deployment's generation is %s", got)
	}
	c.kubectl(t, dir, upgrade+"--set oncegate.targetPort=8080")
	if got := c.kubectl(t, "", "kubectl get service shop -o 'jsonpath={.spec.selector.oncegate}'"); got != "" {
		t.Error("a Service that targets the app's port must also select pods without the sidecar")
	}
}
