package inject

import (
	"strings"
	"testing"
)

func TestOtherRoutersNeedAPerson(t *testing.T) {
	for kind, spec := range map[string]string{
		"IngressRoute":       "{routes: [{match: Host(`a`), services: [{name: web, port: 80}]}]}",
		"VirtualService":     "{http: [{route: [{destination: {host: web.shop.svc.cluster.local}}]}]}",
		"Route":              "{to: {kind: Service, name: web}}",
		"HTTPProxy":          "{routes: [{services: [{name: web, namespace: shop}]}]}",
		"Mapping":            "{prefix: /, service: 'http://web:80'}",
		"TLSRoute":           "{rules: [{backendRefs: [{name: web}]}]}",
		"VirtualServer":      "{upstreams: [{name: app, service: web}]}",
		"TargetGroupBinding": "{serviceRef: {name: web}}",
		"GCPBackendPolicy":   "{targetRef: {kind: Service, name: web}}",
	} {
		t.Run(kind, func(t *testing.T) {
			other := "---\n{kind: " + kind + ", metadata: {name: edge}, spec: " + spec + "}\n"
			o := webhooks("")
			wantRefusal(t, helmRelease+ingresses+other, o, kind+"/edge refers to Service/web", "\n       /stripe/webhook\n", "--skip "+kind+"/edge")

			o.Skip = []string{kind + "/edge"}
			if out, _ := mustRun(t, helmRelease+ingresses+other, o); len(sidecarPaths(t, out)) == 0 {
				t.Error("with --skip, the Ingresses were not changed")
			}
			mustRun(t, helmRelease+other, o)
			mustRun(t, helmRelease+other, injectWeb())
		})
	}
}

// Without the same setting, a Gateway cannot use the Service for webhooks.
func TestSettingsOfTheServiceAreNeededForWebhooksToo(t *testing.T) {
	for kind, spec := range map[string]string{
		"HealthCheckPolicy":        "{targetRef: {kind: Service, name: web}}",
		"ReferenceGrant":           "{to: [{kind: Service, name: web}]}",
		"TargetGroupConfiguration": "{targetReference: {name: web}, defaultConfiguration: {targetType: ip}}",
	} {
		t.Run(kind, func(t *testing.T) {
			setting := "---\n{kind: " + kind + ", metadata: {name: web}, spec: " + spec + "}\n"
			in := helmRelease + httpRouteYAML("site", "", "{"+toApp+"}") + setting
			wantRefusal(t, in, webhooks(""), "add one for Service/web-webhooks too", "--skip "+kind+"/web")
		})
	}
}

func TestResourcesThatOnlyShareTheServicesName(t *testing.T) {
	for kind, spec := range map[string]string{
		"HorizontalPodAutoscaler": "{scaleTargetRef: {kind: Deployment, name: web}}",
		"ServiceMonitor":          "{selector: {matchLabels: {service: web}}, endpoints: [{port: web}]}",
		"Certificate":             "{secretName: web, dnsNames: [web]}",
		"CronJob":                 "{jobTemplate: {spec: {template: {spec: {serviceAccountName: web, containers: [{name: web}]}}}}}",
		"IngressRoute":            "{entryPoints: [web], routes: [{services: [{name: mail, port: web}]}]}",
	} {
		t.Run(kind, func(t *testing.T) {
			mustRun(t, helmRelease+ingresses+"---\n{kind: "+kind+", metadata: {name: web}, spec: "+spec+"}\n", webhooks(""))
		})
	}
}

// Argo Rollouts limits these Services to one version's pods. A twin would select every version.
func TestServicesOfARolloutNeedTheWholeSite(t *testing.T) {
	rollout := func(strategy string) string {
		return strings.Replace(helmRelease, "spec:\n  selector:", "spec:\n  strategy: "+strategy+"\n  selector:", 1) + ingresses
	}
	for _, strategy := range []string{"{blueGreen: {activeService: web}}", "{canary: {stableService: web, canaryService: next}}"} {
		wantRefusal(t, rollout(strategy), webhooks(""), "Rollout/web chooses the pods of Service/web", "--whole-site")
		mustRun(t, rollout(strategy), injectWeb())
	}
	mustRun(t, rollout("{canary: {steps: [{setWeight: 20}, {analysis: {args: [{name: service-name, value: web}]}}]}}"), webhooks(""))
}

func TestSkipMustNameAResource(t *testing.T) {
	o := webhooks("")
	o.Skip = []string{"Ingress/typo"}
	wantRefusal(t, helmRelease+ingresses, o, "Ingress/typo, which is not in the input")
}

func TestWebhookServiceKeepsControllersSettings(t *testing.T) {
	annotate := func(annotations string) string {
		return strings.Replace(helmRelease, "{name: web}\nspec: {", "{name: web, annotations: {"+annotations+"}}\nspec: {", 1) + ingresses
	}
	out, _ := mustRun(t, annotate("konghq.com/plugins: allowlist, konghq.com/protocol: https, prometheus.io/scrape: 'true'"), webhooks(""))
	got := mustRead(t, out).ofKind("Service")[2].Metadata.Annotations
	if len(got) != 1 || got["konghq.com/plugins"] != "allowlist" {
		t.Errorf("annotations = %v, want only konghq.com/plugins", got)
	}
	wantTexts(t, out, "selector: {part: web, oncegate: sidecar}", "{selector: {part: web}, ports: [{port: 9113}, {port: 80, targetPort: http}]}")

	wantRefusal(t, annotate(`cloud.google.com/backend-config: '{"ports": {"80": "firewall"}}'`), webhooks(""), "add this Service to the input")
}

func TestCommentsSurviveASecondRun(t *testing.T) {
	out, _ := mustRun(t, helmRelease+ingressYAML("site", "", "a Prefix / web")+"#  tls:\n#  - hosts: [a]\n\n", webhooks(""))
	wantTexts(t, out, "#  tls:")
}
