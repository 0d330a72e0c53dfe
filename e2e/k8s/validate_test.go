package k8s

import (
	"bytes"
	"os"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// Validate must reject manifests that an API server would reject.
func TestValidation(t *testing.T) {
	m, err := Build(examples + "laravel/postgres")
	if err != nil {
		t.Fatal(err)
	}
	for name, spoil := range map[string]func(*corev1.PodSpec){
		"an invalid probe port":                func(s *corev1.PodSpec) { s.InitContainers[0].LivenessProbe.HTTPGet.Port.IntVal = 0 },
		"a mount without its volume":           func(s *corev1.PodSpec) { s.Volumes = s.Volumes[1:] },
		"duplicate port names":                 func(s *corev1.PodSpec) { s.InitContainers[0].Ports[1].Name = s.InitContainers[0].Ports[0].Name },
		"probes on an ordinary init container": func(s *corev1.PodSpec) { s.InitContainers[0].RestartPolicy = nil },
	} {
		d := m.Workloads[0].Deployment.DeepCopy()
		spoil(&d.Spec.Template.Spec)
		if err := Validate(d); err == nil {
			t.Errorf("not rejected: %s", name)
		}
	}
}

// A PodMonitor is decoded strictly into the Prometheus operator's type.
func TestPodMonitorFields(t *testing.T) {
	text, err := os.ReadFile(root + "/deploy/k8s/pod-monitor/pod-monitor.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if err := new(Manifests).add(text); err != nil {
		t.Error(err)
	}
	for field, other := range map[string]string{"podMetricsEndpoints": "podMetricEndpoints", "port": "portName", "selector": "podSelector"} {
		if err := new(Manifests).add(bytes.Replace(text, []byte(field+":"), []byte(other+":"), 1)); err == nil {
			t.Errorf("unknown field %s was not rejected", other)
		}
	}
}

// Build decodes the component strictly into the Prometheus operator's type.
func TestPrometheusRuleComponent(t *testing.T) {
	m := mustBuild(t, root+"/deploy/k8s/prometheus-rule")
	if len(m.Objects) != 1 || !strings.Contains(m.Objects[0].Text, "alert: OncegateDown") {
		t.Errorf("got %v, want one PrometheusRule with the alerts", m.Objects)
	}
}
