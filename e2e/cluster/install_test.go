package cluster

import (
	"fmt"
	"strings"
	"testing"
)

// A stage is one step in adding the sidecar to a live site.
type stage int

const (
	absent   stage = iota
	podsOnly       // the pods have the sidecar, but no traffic reaches it
	routed
)

// An installer applies a site's manifests, with the configuration in oncegate.yaml.
type installer func(*site, stage)

func kustomize(component string) installer {
	return func(s *site, to stage) {
		if to == absent {
			s.run("kubectl apply -k shop")
			return
		}
		components, patches := []string{component}, ""
		switch {
		case s.wholeSite && to == routed:
			components = append(components, "whole-site")
		case s.wholeSite:
			components = append(components, "whole-site/pods")
		case to == routed:
			components = append(components, "webhooks/service", "webhooks/ingress")
			patches = "{path: ingress.yaml, target: {kind: Ingress}}"
		default:
			components = append(components, "webhooks/service")
		}
		s.writeOverlay(components, patches)
		s.run("kubectl apply -k production")
	}
}

func (s *site) writeOverlay(components []string, patches string) {
	const dir = "../oncegate/deploy/k8s/"
	s.run("cp oncegate/deploy/k8s/examples/laravel/agent/mount.yaml oncegate.yaml production")
	s.write("production/kustomization.yaml", `resources: [../shop]
components: [`+dir+strings.Join(components, ", "+dir)+`]
patches: [`+patches+`]
configMapGenerator: [{name: oncegate, files: [oncegate.yaml]}]
images: [{name: oncegate, newName: registry.example/oncegate, newTag: 0.1.0}]
`)
}

// inject installs the shop as a third-party chart, with oncegate as the post-renderer.
func inject(s *site, to stage) {
	command := "helm upgrade --install shop ./chart"
	if to == absent {
		s.write("chart/Chart.yaml", "{apiVersion: v2, name: shop, version: 1.0.0}")
		s.write("chart/templates/shop.yaml", s.run("kubectl kustomize shop"))
	} else {
		s.run("[[ -e helm/plugins ]] || helm plugin install oncegate/deploy/helm/post-renderer")
		command += fmt.Sprintf(" --post-renderer oncegate --post-renderer-args={inject,--config=$PWD/oncegate.yaml,"+
			"--app-port=8080,--image=%s,--pods-only=%t,--pods-ready=%t,--whole-site=%t}", image, to == podsOnly, to == routed, s.wholeSite)
	}
	s.run(command)
}

// exampleChart prepares the example chart and returns its path. The chart expects an app that
// is a single container, so this adds PHP-FPM to it.
func (s *site) exampleChart() string {
	const chart = "oncegate/deploy/helm/example"
	if template := s.run("cat " + chart + "/templates/shop.yaml"); !strings.Contains(template, "php-fpm") {
		s.write(chart+"/templates/shop.yaml", strings.NewReplacer("      volumes:", `        command: [nginx, -e, stderr]
      - name: php-fpm
        image: {{ .Values.image }}
        env: {{- include "oncegate.appEnv" . | nindent 8 }}
        volumeMounts: {{- include "oncegate.appMounts" . | nindent 8 }}
        envFrom: [{secretRef: {name: shop}}]
        lifecycle: {preStop: {exec: {command: [sleep, "8"]}}}
        securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      volumes:`, "readinessProbe:", "readinessProbe:\n          periodSeconds: 2\n          timeoutSeconds: 10").Replace(template))
		s.run("helm dependency build " + chart)
	}
	return chart
}

// libraryChart installs the example chart.
func libraryChart(s *site, to stage) {
	if to == absent {
		inject(s, absent)
		return
	}
	command := "helm upgrade shop " + s.exampleChart() + " --set-file oncegate.config=oncegate.yaml"
	if to == podsOnly {
		command += " --set oncegate.traffic=none,oncegate.migrationSecret=oncegate-migrate"
	} else if s.wholeSite {
		command += " --set oncegate.traffic=all"
	}
	s.run(command)
	if to == podsOnly {
		s.await("kubectl logs job/shop-oncegate-migrate", "is up to date")
	}
}

// The API server must accept the examples without a Pod Security warning. The Redis example
// is left out, because it needs the Prometheus operator.
func TestExamples(t *testing.T) {
	s := newSite(t)
	for _, example := range []string{"laravel/postgres", "laravel/sqlite", "laravel/plain", "laravel/agent", "fastcgi/after", "job"} {
		s.run("kubectl apply --dry-run=server --validate=strict --warnings-as-errors -k oncegate/deploy/k8s/examples/" + example)
	}
}

func TestChartAddsVariables(t *testing.T) {
	s := newSite(t)
	out := s.run("helm template shop " + s.exampleChart() + ` --set-json 'oncegate.env=[{"name":"EXTRA","value":"1"},{"name":"ONCEGATE_DRAIN_TIMEOUT","value":"7s"}]'`)
	for _, want := range []string{"name: EXTRA", "name: ONCEGATE_DRAIN_TIMEOUT", "value: 7s"} {
		if got := strings.Count(out, want); got != 1 {
			t.Errorf("%q appears %d times, want once", want, got)
		}
	}
}

// The sidecar keeps a queue's handler private. A handler at the root must not send the home page there.
func TestChartRoutesQueueHandlers(t *testing.T) {
	s := newSite(t)
	s.write("queues.yaml", "queues: {jobs: {path: /internal/jobs}, root: {path: /}, query: {path: '/?job'}, unset: {}}")
	out := s.run("helm template shop " + s.exampleChart() + " --set-file oncegate.config=queues.yaml")
	const want = `{"backend":{"service":{"name":"shop-webhooks","port":{"name":"http"}}},"path":"/internal/jobs","pathType":"Prefix"}`
	if !strings.Contains(out, want) {
		t.Errorf("want the Ingress path %s in:\n%s", want, out)
	}
	if got := strings.Count(out, `"name":"shop-webhooks"`); got != 1 {
		t.Errorf("the Ingress sends %d paths to the sidecar, want 1:\n%s", got, out)
	}
}
