package inject

import (
	"strings"
	"testing"
)

// isFromTheConfiguration reports whether a warning starts with a place in the configuration file.
func isFromTheConfiguration(warning string) bool { return strings.HasPrefix(warning, "oncegate.yaml:") }

func TestWarnings(t *testing.T) {
	healthy := strings.NewReplacer(
		"spec:\n  selector", "spec:\n  replicas: 2\n  selector",
		"containers: [{name: web, ", "containers: [{name: exporter}, {name: web, lifecycle: {preStop: {sleep: {seconds: 15}}}, ",
	).Replace(helmRelease) + ingresses
	const settings = "notify: file:/run/secrets/oncegate/notify\npublic_url: https://a.example\nprobe_exact_url: true\n"
	const inbox = "provider: github, mode: inbox"
	for _, c := range []struct{ want, from, to string }{
		{"", "", ""},
		{"no preStop hook in web", "preStop", "postStart"},
		{"no preStop hook in php", "{name: exporter}", "{name: php}"},
		{"has one replica", "replicas: 2", "replicas: 1"},
		{"has one replica", "replicas: 2", "paused: false"},
		{"has one replica", "# nothing", "{kind: HorizontalPodAutoscaler, spec: {scaleTargetRef: {name: web}}}"},
		{"Recreate", "replicas: 2", "replicas: 2\n  strategy: {type: Recreate}"},
		{"has no notify", "notify:", "# notify:"},
		{"has no public_url", "public_url:", "# public_url:"},
		{"lacks probe_exact_url", "probe_exact_url: true", ""},
		{"an inbox whose provider never retries", "provider: stripe", inbox},
		{"has the type LoadBalancer", "{selector: {part: web}", "{type: LoadBalancer, selector: {part: web}"},
	} {
		t.Run(c.want, func(t *testing.T) {
			o := webhooks("")
			o.PodsReady = true
			o.Config = strings.Replace(o.Config+settings, c.from, c.to, 1)
			report, err := Run(strings.NewReader(strings.Replace(healthy, c.from, c.to, 1)), new(strings.Builder), o)
			if err != nil {
				t.Fatal(err)
			}
			own := filter(report.Warnings, func(w string) bool { return !isFromTheConfiguration(w) })
			if want := min(len(c.want), 1); len(own) != want {
				t.Fatalf("warnings = %q, want %d", own, want)
			}
			wantTexts(t, strings.Join(own, ""), c.want)
		})
	}
}

func TestReportsTheConfigurationsWarnings(t *testing.T) {
	_, report := mustRun(t, helmRelease+ingresses, webhooks("key: [{json: /data/object/id}], path: /stripe/webhook"))
	wantTexts(t, report, "looks like the ID of an object")
}

// inject cannot read the pod's secret files, and must not conclude that the settings are missing.
func TestSecretsThatOnlyThePodHasCauseNoWarning(t *testing.T) {
	o := webhooks("mode: inbox, path: /stripe/webhook")
	o.Config += `encryption_keys: [{id: first, key: "file:/run/secrets/oncegate/key"}]`
	report, err := Run(strings.NewReader(helmRelease+ingresses), new(strings.Builder), o)
	if err != nil {
		t.Fatal(err)
	}
	if got := filter(report.Warnings, isFromTheConfiguration); len(got) > 0 {
		t.Errorf("warnings = %q, want none", got)
	}
}

func TestTwoPassesAreRequiredIfRequestsCouldBeLost(t *testing.T) {
	provider := func(settings string) func(*Options) {
		return func(o *Options) { o.Config = strings.Replace(o.Config, "provider: stripe", settings, 1) }
	}
	for name, change := range map[string]func(*Options){
		"a provider that never retries":   provider("provider: github"),
		"a provider that retries briefly": provider("provider: slack"),
		"no preset":                       provider("verify: {hmac: sha256, header: X-Signature}, key: [{json: /id}]"),
		"a route that is also a page":     provider("provider: stripe, also_page: true"),
		"the whole site":                  func(o *Options) { o.WholeSite = true },
	} {
		t.Run(name, func(t *testing.T) {
			o := webhooks("")
			change(&o)
			wantRefusal(t, helmRelease+ingresses, o, "first apply the manifests with --pods-only", "--pods-ready")

			first := o
			first.PodsOnly = true
			prepared, _ := mustRun(t, helmRelease+ingresses, first)
			if strings.Contains(prepared, "service: {name: web-webhooks") || strings.Contains(prepared, "{port: 80, targetPort: 9179}") {
				t.Errorf("the first pass routed traffic:\n%s", prepared)
			}
			fromOutput, _ := mustRun(t, prepared, o)

			o.PodsReady = true
			fromSource, _ := mustRun(t, helmRelease+ingresses, o)
			if fromSource != fromOutput {
				t.Errorf("the second pass gave:\n%s\nbut on the first one's output it gave:\n%s", fromSource, fromOutput)
			}
			// Otherwise routing would start another rollout.
			if pods, _, _ := strings.Cut(prepared, "---"); !strings.HasPrefix(fromSource, pods) {
				t.Errorf("the second pass changed the pods:\n%s\nwant:\n%s", fromSource, pods)
			}
		})
	}
}

func TestPodsOnlyChecksThePort(t *testing.T) {
	o := webhooks("")
	o.PodsOnly = true
	o.Config = strings.Replace(o.Config, "8080", "80", 1)
	wantRefusal(t, helmRelease, o, "no Service targets port 80 ", "Service/web targets port 8080")

	worker := strings.Replace(helmRelease, "metadata: {labels: *labels}", "metadata: {labels: *labels, annotations: {oncegate/pod: worker}}", 1)
	mustRun(t, worker, o)

	withoutService, _, _ := strings.Cut(helmRelease, "---\nkind: Service")
	_, report := mustRun(t, withoutService, o)
	wantTexts(t, report, "no Service in the input selects a pod with the sidecar")

	o.Config = strings.Replace(o.Config, "http://127.0.0.1:80", "fcgi://127.0.0.1:9000?root=/app/public", 1)
	wantRefusal(t, helmRelease, o, "--app-port")
}

func TestWholeSitePodsWaitForTheApp(t *testing.T) {
	for _, podsOnly := range []bool{true, false} {
		o := injectWeb()
		o.PodsOnly = podsOnly
		out, _ := mustRun(t, helmRelease, o)
		wantTexts(t, out, "oncegate/pod: whole-site")
	}
}

func TestASidecarFromKustomizeIsNotAFirstPass(t *testing.T) {
	in := strings.NewReplacer("      containers: [{name: web", "      initContainers: [{name: oncegate}]\n      containers: [{name: web",
		"&labels {", "&labels {oncegate: sidecar, ").Replace(helmRelease)
	o := injectWeb()
	o.PodsReady = false
	wantRefusal(t, in, o, "--pods-ready")
}
