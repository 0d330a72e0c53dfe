package inject

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"oncegate/config"
	"oncegate/transport/routing"
)

type ingressRule struct {
	Host string
	HTTP struct{ Paths []ingressPath }
}

type ingressPath struct {
	Path     string
	PathType string `yaml:"pathType"`
	Backend  struct{ Service serviceBackend }
}

type serviceBackend struct {
	Name string
	Port struct {
		Name   string `yaml:",omitempty"`
		Number string `yaml:",omitempty"`
	}
}

// webhookServiceName returns the name of the Service that receives the webhooks of Service m.
// Names are limited to 63 characters.
func (m *manifest) webhookServiceName() string { return fmt.Sprintf("%.54s-webhooks", m.Metadata.Name) }

// webhookServices returns a new Service for each Service that targets the app, unless an
// earlier run has added it.
func webhookServices(all []*manifest, appPort int) (added []*yaml.Node, _ error) {
	for _, m := range all {
		if len(m.appPorts(all, appPort)) == 0 {
			continue
		}
		name := m.webhookServiceName()
		exists := func(other *manifest) bool {
			return other.Kind == "Service" && other.Metadata.Name == name && m.sharesNamespace(other)
		}
		if i := slices.IndexFunc(all, exists); i >= 0 {
			if len(all[i].appPorts(all, sidecarPort)) == 0 {
				return nil, fmt.Errorf("%s exists, but does not target the sidecar; rename it", all[i])
			}
			continue
		}
		var document yaml.Node
		text := fmt.Sprintf("apiVersion: v1\nkind: Service\nmetadata: {name: %q}\nspec:\n  ports: [{name: http, port: 80, targetPort: %d}]", name, sidecarPort)
		if err := yaml.Unmarshal([]byte(text), &document); err != nil {
			return nil, err
		}
		service := document.Content[0]
		if m.Metadata.Namespace != "" {
			*field(service, "metadata", "namespace") = *field(m.node, "metadata", "namespace")
		}
		if m.Spec.Type == "NodePort" { // some cloud load balancers reach only such Services
			field(service, "spec", "type").SetString(m.Spec.Type)
		}
		*field(service, "spec", "selector") = *expanded(field(m.node, "spec", "selector"))
		field(service, "spec", "selector", "oncegate").SetString("sidecar")
		added = append(added, service)
	}
	return added, nil
}

// appPorts returns the ports of Service m that target appPort in a pod with the sidecar.
func (m *manifest) appPorts(all []*manifest, appPort int) (ports []servicePort) {
	for _, port := range m.Spec.Ports {
		serves := func(w *manifest) bool { return m.selects(w) && w.hasSidecar() && w.port(port.target()) == appPort }
		if m.Kind == "Service" && appPort != 0 && port.isTCP() && slices.ContainsFunc(all, serves) {
			ports = append(ports, port)
		}
	}
	return ports
}

// routeWebhooks makes the Ingresses send the paths of all routes and queues, and of pages that
// take an object lock, to the Services from webhookServices.
func routeWebhooks(all []*manifest, c *config.Config, appPort int) error {
	var patterns []routing.Pattern
	for _, r := range c.Routes {
		if r.Pattern.Prefix && !strings.HasSuffix(r.Pattern.Path, "/") {
			return fmt.Errorf("the path_prefix of route %s must end with a slash, because an Ingress matches only whole path segments; change it, or use --whole-site", r.Name)
		}
		patterns = append(patterns, r.Pattern)
	}
	for _, page := range c.Pages {
		if page.Path == "" {
			return fmt.Errorf("page %s has path_matches, which an Ingress cannot express; use --whole-site, or use --pods-only and route the paths yourself", page.Name)
		}
		patterns = append(patterns, routing.Pattern{Path: page.Path})
	}
	for _, p := range patterns {
		routed, err := routePattern(all, p, appPort)
		if err != nil {
			return err
		}
		if !routed {
			return fmt.Errorf("no Ingress sends %s to port %d of a pod with the sidecar, so it would not be protected; check upstream, "+
				"or use --pods-only and route that path to the Service NAME-webhooks yourself, or use --whole-site", p.Path, appPort)
		}
	}
	// The sidecar rejects public requests for a queue's handler. The home page must not depend on it.
	for _, q := range c.Queues {
		if p := routing.PatternFor(q.Path); p.Path != "/" {
			if _, err := routePattern(all, p, appPort); err != nil {
				return err
			}
		}
	}
	return nil
}

// routePattern calls routeRule for every rule, and reports whether any of them serves p.
func routePattern(all []*manifest, p routing.Pattern, appPort int) (routed bool, _ error) {
	for _, ingress := range all {
		for rule := range ingress.Spec.Rules {
			ok, err := ingress.routeRule(all, rule, p, appPort)
			if err != nil {
				return false, err
			}
			routed = routed || ok
		}
	}
	return routed, nil
}

// unusualPath matches the paths that ingress-nginx rejects with the types Exact and Prefix.
var unusualPath = regexp.MustCompile(`[^\w/-]`)

// routeRule adds p to a rule of the Ingress m, if that rule now sends p's requests to the app.
// The Ingress's annotations, such as an allowlist, therefore still apply to them.
func (m *manifest) routeRule(all []*manifest, index int, p routing.Pattern, appPort int) (routed bool, _ error) {
	rule := m.Spec.Rules[index]
	at, rank := rule.bestMatch(p)
	if rank == 0 || rank < bestRank(all, rule.Host, p) {
		return false, nil
	}
	old := rule.HTTP.Paths[at]
	service, err := m.appService(all, old.Backend.Service, appPort)
	if service == nil {
		return false, err
	}
	path := ingressPath{Path: p.Path, PathType: "Exact"}
	if unusualPath.MatchString(p.Path) {
		path.PathType = "ImplementationSpecific"
	} else if p.Prefix {
		path.PathType = "Prefix"
	}
	path.Backend.Service.Name = service.webhookServiceName()
	path.Backend.Service.Port.Name = "http"
	node := new(yaml.Node)
	if err := node.Encode(path); err != nil {
		return false, err
	}
	paths := field(field(m.node, "spec", "rules").Content[index], "http", "paths")
	if old.Path == path.Path && old.PathType == path.PathType {
		paths.Content[at] = node
	} else {
		paths.Content = slices.Insert(paths.Content, 0, node)
	}
	return true, m.node.Decode(m)
}

// appService returns the app's Service if a backend of the Ingress m is its app port or its
// Service for webhooks, and otherwise nil.
func (m *manifest) appService(all []*manifest, b serviceBackend, appPort int) (*manifest, error) {
	for _, service := range all {
		for _, port := range service.appPorts(all, appPort) {
			samePort := slices.Contains([]string{port.Name, port.Port}, cmp.Or(b.Port.Name, b.Port.Number))
			isBackend := b.Name == service.webhookServiceName() || b.Name == service.Metadata.Name && samePort
			if !isBackend || !m.sharesNamespace(service) {
				continue
			}
			for _, w := range all {
				if service.selects(w) && w.hasSidecar() && w.port(port.target()) != appPort {
					return nil, fmt.Errorf("%s also selects the pods of %s, where port %s is not the app's port; narrow its selector", service, w, port.target())
				}
			}
			return service, nil
		}
	}
	return nil, nil
}

// bestRank returns the highest rank that p has in any Ingress rule for host.
func bestRank(all []*manifest, host string, p routing.Pattern) (best int) {
	for _, m := range all {
		for _, rule := range m.Spec.Rules {
			if _, rank := rule.bestMatch(p); rule.Host == host {
				best = max(best, rank)
			}
		}
	}
	return best
}

// bestMatch returns the index of the path that serves p's requests. Its rank is higher for a
// more specific path, and 0 if there is none.
// See https://kubernetes.io/docs/concepts/services-networking/ingress/#multiple-matches.
func (r ingressRule) bestMatch(p routing.Pattern) (index, rank int) {
	severalHosts := r.Host == "" || strings.HasPrefix(r.Host, "*")
	if !severalHosts && !p.ServesHost(r.Host) {
		return 0, 0
	}
	for i, path := range r.HTTP.Paths {
		prefix := strings.TrimRight(path.Path, "/*") + "/"
		switch {
		case path.PathType == "Exact" && path.Path == p.Path && !p.Prefix:
			return i, len(prefix) + 1
		case path.PathType != "Exact" && strings.HasPrefix(p.Path+"/", prefix) && len(prefix) > rank:
			index, rank = i, len(prefix)
		}
	}
	return index, rank
}
