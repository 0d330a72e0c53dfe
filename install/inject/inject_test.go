package inject

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

const helmRelease = `# nothing
---
kind: Rollout
metadata: {name: web}
spec:
  selector: {matchLabels: &labels {app: shop, part: web}}
  template:
    metadata: {labels: *labels}
    spec:
      <<: {volumes: [{name: own, secret: {defaultMode: 0440}}]}
      containers: [{name: web, ports: [{name: http, containerPort: 8080}]}]
---
kind: StatefulSet
metadata: {name: redis}
spec: {template: {metadata: {labels: {app: shop, part: redis}}, spec: {containers: [{name: redis}]}}}
---
kind: Service
metadata: {name: web}
spec: {selector: {part: web}, ports: [{port: 9113}, {port: 80, targetPort: http}]}
---
kind: Service
metadata: {name: redis, labels: {oncegate: sidecar}}
spec: {selector: {part: redis}, ports: [{port: 6379}, {port: 8080}]}
`

const sidecarConfig = `upstream: http://127.0.0.1:8080
namespace: shop
admin_tokens: {ops: {token: "file:/run/secrets/oncegate/ops"}}
routes:
  stripe: {path: /stripe/webhook, provider: stripe, secrets: "file:/run/secrets/oncegate/stripe"}
`

const ingresses = `---
kind: Ingress
metadata: {name: site}
spec:
  rules:
  - {host: a.example, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}
  - {host: b.example, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}
  - {host: metrics.example, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 9113}}}}]}}
---
kind: Ingress
metadata: {name: allowlist}
spec: {rules: [{host: b.example, http: {paths: [{path: /stripe, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}
`

func TestChecksTheConfiguration(t *testing.T) {
	edit := func(from, to string) func(*Options) {
		return func(o *Options) { o.Config = strings.Replace(o.Config, from, to, 1) }
	}
	for want, change := range map[string]func(*Options){
		"did you mean stripe":          edit("provider: stripe", "provider: strpe"),
		"secrets: is missing":          edit(`, secrets: "file:/run/secrets/oncegate/stripe"`, ""),
		"cannot read the file":         edit("oncegate/stripe", "not-mounted/stripe"),
		"checked outside the pod":      edit("file:/run/secrets/oncegate/stripe", "${STRIPE_WEBHOOK_SECRET}"),
		"namespace: is required":       edit("namespace: shop", ""),
		"no Service targets port 8000": edit("8080", "8000"),
		"needs 42s to stop":            edit("routes:", "drain_delay: 30s\nroutes:"),
		"upstream has port 8080":       func(o *Options) { o.AppPort = 9113 },
		"no Ingress or HTTPRoute in the input sends /stripe/webhook": func(o *Options) { o.WholeSite = false },
		"only whole path segments": func(o *Options) {
			edit("path: /stripe/webhook", "path_prefix: /hooks/stripe_")(o)
			o.WholeSite = false
		},
	} {
		o := injectWeb()
		change(&o)
		if _, err := Run(strings.NewReader(helmRelease), io.Discard, o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got error %v, want %q", err, want)
		}
	}
}

func TestDerivesSettings(t *testing.T) {
	o := injectWeb()
	o.Config = strings.Replace(o.Config, "provider:", "agent: track, provider:", 1)
	in := strings.Replace(helmRelease, "      containers:", "      terminationGracePeriodSeconds: 20\n      containers:", 1)
	var out strings.Builder
	if _, err := Run(strings.NewReader(in), &out, o); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"GRACE_PERIOD, value: 20s", "DRAIN_TIMEOUT, value: 8s", ":/oncegate/ini"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("want %s in:\n%s", want, &out)
		}
	}
}

func injectWeb() Options {
	return Options{Image: "oncegate:1", Workloads: []string{"web"}, File: "oncegate.yaml", Config: sidecarConfig, WholeSite: true, PodsReady: true}
}

func TestWholeSiteRedirectsOnlyTheAppsPorts(t *testing.T) {
	var once, twice strings.Builder
	if _, err := Run(strings.NewReader(helmRelease), &once, injectWeb()); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"[{port: 9113}, {port: 80, targetPort: 9179}]", "[{port: 6379}, {port: 8080}]", "image: oncegate:1", "defaultMode: 0440", "volumes:",
		"matchLabels: {app: shop, part: web}", "labels: {app: shop, part: web, oncegate: sidecar}",
		"selector: {part: web, oncegate: sidecar}", "selector: {part: redis}",
	} {
		if strings.Count(once.String(), want) != 1 {
			t.Errorf("want exactly one %s in:\n%s", want, &once)
		}
	}
	newer := injectWeb()
	newer.Image = "oncegate:2"
	_, err := Run(strings.NewReader(once.String()), &twice, newer)
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Count(twice.String(), "image:"); got != 1 {
		t.Errorf("images after the second run = %v, want 1", got)
	}
	if want := "image: oncegate:2"; !strings.Contains(twice.String(), want) {
		t.Errorf("the second run's output lacks %q:\n%s", want, twice.String())
	}
}

func TestRedirectsEveryAppService(t *testing.T) {
	for name, service := range map[string]string{
		"in a List": "{kind: List, items: [{kind: Service, spec: {selector: {part: web}, ports: [{port: 8080}]}}]}",
		"headless":  "{kind: Service, metadata: {labels: {oncegate: sidecar}}, spec: {clusterIP: None, selector: {part: web}, ports: [{port: 8080}]}}",
	} {
		var out strings.Builder
		_, err := Run(strings.NewReader(helmRelease+"---\n"+service), &out, injectWeb())
		if err != nil || strings.Count(out.String(), "targetPort: 9179") != 2 {
			t.Errorf("%s: want two redirected Services; got error %v and:\n%s", name, err, &out)
		}
	}
}

func TestRedirectsLabelledHeadlessService(t *testing.T) {
	in := strings.Replace(helmRelease, "{name: web}\nspec: {", "{name: web, labels: {oncegate: sidecar}}\nspec: {clusterIP: None, ", 1)
	var out strings.Builder
	if _, err := Run(strings.NewReader(in), &out, injectWeb()); err != nil || !strings.Contains(out.String(), "targetPort: 9179") {
		t.Errorf("want a redirected Service; got error %v and:\n%s", err, &out)
	}
}

func TestServicesLeftAlone(t *testing.T) {
	const worker = `---
{kind: Deployment, metadata: {name: worker, labels: {oncegate: sidecar}}, spec: {template: {metadata: {labels: {part: worker}}, spec: {containers: [{name: php}]}}}}
---
`
	for name, spec := range map[string]string{
		"peers":                   "{clusterIP: None, selector: {part: web}, ports: [{port: 8080}, {port: 7946}]}",
		"peers without a sidecar": "{clusterIP: None, selector: {app: shop}, ports: [{port: 8080}, {port: 7946}]}",
		"the dashboard":           "{selector: {oncegate: sidecar}, ports: [{name: http, port: 9181, targetPort: 9181}]}",
		"oncegate's metrics":      "{selector: {part: worker}, ports: [{port: 80, targetPort: oncegate-health}]}",
		"the worker's metrics":    "{selector: {part: worker}, ports: [{port: 9113}]}",
	} {
		service := "{kind: Service, spec: " + spec + "}\n"
		var out strings.Builder
		if _, err := Run(strings.NewReader(helmRelease+worker+service), &out, injectWeb()); err != nil || !strings.HasSuffix(out.String(), service) {
			t.Errorf("%s: want an unchanged Service; got error %v and:\n%s", name, err, &out)
		}
	}
}

func TestRejectsUnsafeManifests(t *testing.T) {
	for want, edit := range map[string][2]string{
		`also selects the pods of StatefulSet/redis`:            {"selector: {part: web}", "selector: {app: shop}"},
		"no Service targets port 8080":                          {"containerPort: 8080", "containerPort: 80"},
		"add the label oncegate: sidecar to a headless Service": {"{selector: {part: web}", "{clusterIP: None, selector: {part: web}"},
		"container web uses port 9180":                          {"containerPort: 8080}", "containerPort: 8080}, {containerPort: 9180}"},
		"has the appProtocol kubernetes.io/h2c":                 {"targetPort: http}", "targetPort: http, appProtocol: kubernetes.io/h2c}"},
		"remove the annotation in the same change":              {"# nothing", ingressYAML("site", "nginx.ingress.kubernetes.io/backend-protocol: FCGI", "a.example Prefix / web")},
		`is called "web"`:                                       {"{name: web}", "{name: www}"},
		`no Service of StatefulSet/api targets port 8080`: {"# nothing", `
{kind: StatefulSet, metadata: {name: api, labels: {oncegate: sidecar}}, spec: {template: {metadata: {labels: {part: api}}, spec: {containers: [{name: api}]}}}}
---
{kind: Service, metadata: {labels: {oncegate: sidecar}}, spec: {selector: {part: api}, ports: [{port: 3000}]}}`},
		`Job/migrate, where port http is not the app's`: {"# nothing", `
{kind: Job, metadata: {name: migrate, labels: {oncegate: sidecar}}, spec: {template: {metadata: {labels: {part: web}}, spec: {containers: [{name: php}]}}}}`},
	} {
		var out strings.Builder
		_, err := Run(strings.NewReader(strings.Replace(helmRelease, edit[0], edit[1], 1)), &out, injectWeb())
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error = %v, want %s", err, want)
		}
		if out.Len() > 0 {
			t.Errorf("%s: got %d bytes of output, want none", want, out.Len())
		}
	}
}

// The configuration must be in the pod template and not in a ConfigMap. During a rollout,
// changing a shared ConfigMap would also change the configuration of the old pods.
func TestConfigIsPartOfThePodTemplate(t *testing.T) {
	manifests, o := helmRelease, injectWeb()
	for _, o.Config = range []string{sidecarConfig, sidecarConfig + "log_level: debug\n"} {
		var out strings.Builder
		if _, err := Run(strings.NewReader(manifests), &out, o); err != nil {
			t.Fatal(err)
		}
		manifests = out.String()
		if want := fmt.Sprintf("oncegate/config: %q", o.Config); !strings.Contains(manifests, want) {
			t.Errorf("the output lacks the annotation %s:\n%s", want, manifests)
		}
		if want := "annotations['oncegate/config']"; !strings.Contains(manifests, want) {
			t.Errorf("the output lacks %q:\n%s", want, manifests)
		}
		if strings.Contains(manifests, "configMap") {
			t.Errorf("the output must not contain configMap:\n%s", manifests)
		}
	}
}

func FuzzInject(f *testing.F) {
	f.Add(helmRelease, true)
	f.Add(helmRelease+ingresses, false)
	f.Add(helmRelease+httpRouteYAML("site", "hostnames: [a.example]", "{matches: [{method: POST}, {path: {type: Exact, value: /stripe/webhook}}], "+toApp+"}"), false)
	f.Add(helmRelease+ingresses+policyYAML("{}", "ingress: [{ports: [{port: http}]}]"), false)
	f.Add("kind: Job\nx: &a [*a]", true)
	f.Fuzz(func(t *testing.T, text string, wholeSite bool) {
		o := injectWeb()
		o.WholeSite = wholeSite
		var out strings.Builder
		if _, err := Run(strings.NewReader(text), &out, o); err != nil {
			return
		}
		report, err := Run(strings.NewReader(out.String()), io.Discard, o)
		if err != nil {
			t.Errorf("Run rejected its own output: %v", err)
		}
		if changes := strings.Join(report.Changes, "\n"); strings.Contains(changes, "to Service/") {
			t.Errorf("the second run changed the routing again:\n%s", changes)
		}
	})
}

// Run must not change the values in manifests that it does not edit.
func FuzzOtherManifestsUnchanged(f *testing.F) {
	for _, text := range []string{">\n  a\n    b\n  c\n", ">-\n  a\n\n  b\n   c\n", ">+\n  a\n\n", "|\n\n  a\n", ">\n\n  a\n", "\n- |2\n    a\n  b\n", "|2\n  \ta\n  b\n", ">+\n  \n#0", "|+\n  a\n\n# b"} {
		f.Add(text)
	}
	for _, text := range []string{"{a: }", "{a}", "[{a: {b: , c: 1}}]", "[&x , *x]", "\n :", "{a: !!null , b: !!str , c: ! }"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		in := "kind: ConfigMap\ntext: " + text + "\n---\n" + helmRelease
		var out strings.Builder
		var before, after struct{ Text any }
		if yaml.Unmarshal([]byte(in), &before) != nil {
			return
		}
		if _, err := Run(strings.NewReader(in), &out, injectWeb()); err != nil {
			return
		}
		err := yaml.Unmarshal([]byte(out.String()), &after)
		if was, is := fmt.Sprintf("%#v", before), fmt.Sprintf("%#v", after); err != nil || was != is {
			t.Errorf("value changed from %s to %s (error: %v)", was, is, err)
		}
	})
}
