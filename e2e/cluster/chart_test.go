package cluster

import (
	"strings"
	"testing"
)

func TestChartRoutesByHTTPRoute(t *testing.T) {
	s := newSite(t)
	s.write("routes.yaml", "routes: {ipn: {path: /ipn}, shop: {path: '/?wc-api=pay'}}")
	command := "helm template shop " + s.exampleChart() + " --set-file oncegate.config=routes.yaml"
	out := s.run(command + " --set gateway=public")
	const want = `{"backendRefs":[{"name":"shop-webhooks","port":80}],"matches":[{"path":{"type":"PathPrefix","value":"/ipn"}},` +
		`{"path":{"type":"Exact","value":"/"},"queryParams":[{"name":"wc-api","value":"pay"}]}]}`
	if !strings.Contains(out, want) {
		t.Errorf("want the rule %s in:\n%s", want, out)
	}
	// An Ingress cannot match the query, and the prefix / would send every page to the sidecar.
	if out := s.run("! " + command + " 2>&1"); !strings.Contains(out, "an Ingress cannot tell") {
		t.Errorf("want an error about the Ingress, got:\n%s", out)
	}
}

func TestChartMatchesOnlyFixedQueryFields(t *testing.T) {
	s := newSite(t)
	command := "helm template shop " + s.exampleChart() + " --set gateway=public --set-file oncegate.config=routes.yaml"
	s.write("routes.yaml", "routes: {pay: {path: '/shop/index.php?route=pay/cb&order=*'}}")
	s.wantOutput(command, `"queryParams":[{"name":"route","value":"pay/cb"}]`)
	s.write("routes.yaml", "routes: {pay: {path: /index.php, match: {query: route, equals: pay}}}")
	s.wantFailure(command, "write the query in the route")
}

func TestChartMarksThePodsOfAWholeSite(t *testing.T) {
	s := newSite(t)
	command := "helm template shop " + s.exampleChart()
	s.wantOutput(command+" --set oncegate.traffic=all", "\n        oncegate/pod: whole-site\n")
	s.run("! " + command + " | grep 'oncegate/pod: '")
}
