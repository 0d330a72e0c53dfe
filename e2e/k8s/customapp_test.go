package k8s

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// An edited copy of whole-site must add oncegate to an app that differs from the examples,
// without changing anything else.
func TestCustomApp(t *testing.T) {
	dir := t.TempDir()
	for from, to := range map[string]string{"testdata/custom-app": "", root + "/deploy/k8s": "oncegate/deploy/k8s"} {
		if err := os.CopyFS(filepath.Join(dir, to), os.DirFS(from)); err != nil {
			t.Fatal(err)
		}
	}
	shell(t, cluster{}, dir, `cp -r oncegate/deploy/k8s/whole-site production
		sed -i 's/name: shop/name: storefront/; s|ports/0|ports/1|; s/8081/8082/; s/8079/8080/' production/whole-site/*/*`)
	before, after := mustBuild(t, filepath.Join(dir, "shop")), mustBuild(t, filepath.Join(dir, "production"))
	web := after.workload(t, "storefront")

	was := before.workload(t, "storefront")
	checkAppUnchanged(t, was, web)
	was.Annotations["oncegate/pod"] = "whole-site"
	if !reflect.DeepEqual(web.Annotations, was.Annotations) || !reflect.DeepEqual(web.Spec.SecurityContext, was.Spec.SecurityContext) || !reflect.DeepEqual(web.Spec.HostAliases, was.Spec.HostAliases) {
		t.Errorf("the pod's other settings changed: %+v", web)
	}
	if worker := after.workload(t, "worker"); !reflect.DeepEqual(worker, before.workload(t, "worker")) {
		t.Errorf("the worker changed: %+v", worker)
	}
	checkRestricted(t, web)
	c, _ := Sidecar(&web.Spec)
	checkGracePeriod(t, c, &web.Spec)
	for _, o := range after.Objects {
		if o.Namespace != "web" {
			t.Errorf("%s %s is in namespace %q", o.Kind, o.Name, o.Namespace)
		}
	}
	for _, port := range after.Services[0].Spec.Ports {
		if got := port.TargetPort.String(); got != map[string]string{"http": "9179", "metrics": "metrics"}[port.Name] {
			t.Errorf("port %s has unexpected target %s", port.Name, got)
		}
	}
	if err := checkReachable(after.Services[0], after.Policies, web); err != nil {
		t.Error(err)
	}
	if allowed(8081, after.Policies, web) {
		t.Error("the network policy allows direct access to the app's port")
	}

	p := newPod(t)
	forwarded := p.app(t, "127.0.0.1:8081")
	p.start(t, after, web, onPostgres)
	if page := p.get(t, "http://127.0.0.1:9179/page"); page != "done" || forwarded() != 1 {
		t.Errorf("a page through oncegate: %q", page)
	}
	wantResults(t, p, func() int { return 0 }, []string{"unavailable"}) // no store is running
}

func mustBuild(t *testing.T, folder string) *Manifests {
	t.Helper()
	m, err := Build(folder)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func (m *Manifests) workload(t *testing.T, name string) *corev1.PodTemplateSpec {
	t.Helper()
	for _, w := range m.Workloads {
		if w.Name == name {
			return w.Template
		}
	}
	t.Fatalf("no workload %s", name)
	return nil
}
