package inject

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// The only port of a Service for webhooks.
const (
	webhookPort     = 80
	webhookPortName = "http"
)

// webhookServiceName returns the name of the Service that receives the webhooks of Service m.
// Names are limited to 63 characters.
func (m *manifest) webhookServiceName() string { return fmt.Sprintf("%.54s-webhooks", m.Metadata.Name) }

// portsTo returns the ports of a Service that target the given port in a pod with the sidecar.
func (e *editor) portsTo(service *manifest, podPort int) []servicePort {
	return filter(service.Spec.Ports, func(p servicePort) bool {
		return podPort != 0 && p.isTCP() && slices.ContainsFunc(e.selectedBy(service), func(w *manifest) bool {
			isOtherApp := e.checking && !slices.Contains(e.chosen, w)
			return w.hasSidecar() && !isOtherApp && w.port(p.target()) == podPort
		})
	})
}

// selectedBy returns the workloads that a Service selects. It remembers the result, so the pods'
// labels must not change after the first call.
func (e *editor) selectedBy(service *manifest) []*manifest {
	if service.selected == nil {
		service.selected = new(filter(e.manifests, service.selects))
	}
	return *service.selected
}

// appServices returns the Services that target the app in a pod with the sidecar.
func (e *editor) appServices() []*manifest {
	return filter(e.ofKind("Service"), func(s *manifest) bool { return len(e.portsTo(s, e.AppPort)) > 0 })
}

// webWorkloads returns the chosen workloads that receive a Service's requests for the app.
func (e *editor) webWorkloads() []*manifest {
	services := e.ofKind("Service")
	return filter(e.chosen, func(w *manifest) bool {
		return slices.ContainsFunc(services, func(s *manifest) bool {
			return slices.Contains(e.selectedBy(s), w) && slices.ContainsFunc(s.Spec.Ports, func(p servicePort) bool { return e.servesApp(w, p) })
		})
	})
}

// servesApp reports whether a Service's port reaches the app in the workload w, either directly
// or through the sidecar.
func (e *editor) servesApp(w *manifest, p servicePort) bool {
	port := w.port(p.target())
	return w.hasSidecar() && p.isTCP() && port != 0 && (port == e.AppPort || port == sidecarPort)
}

// checkAppPort returns an error if the configuration names a port that no Service targets.
func (e *editor) checkAppPort() error {
	isWeb := func(w *manifest) bool { return w.Spec.Template.Metadata.Annotations[podKind] != "worker" }
	if !receivesRequests(e.config) || !slices.ContainsFunc(e.chosen, isWeb) || len(e.appServices()) > 0 {
		return nil
	}
	if e.WholeSite && len(e.webWorkloads()) > 0 {
		return nil // an earlier run has redirected the Services
	}
	var found []string
	for _, service := range e.ofKind("Service") {
		for _, w := range filter(e.chosen, service.selects) {
			for _, p := range service.Spec.Ports {
				addLine(&found, "%s targets port %d", service, w.port(p.target()))
			}
		}
	}
	if len(found) > 0 {
		return fmt.Errorf("no Service targets port %d of a pod with the sidecar, but %s; correct the port in upstream or --app-port",
			e.AppPort, strings.Join(found, ", and "))
	}
	const problem = "no Service in the input selects a pod with the sidecar, so webhooks cannot reach it; pass the app's Service too"
	if !e.PodsOnly {
		return fmt.Errorf("%s, or use --pods-only", problem)
	}
	e.warn(problem)
	return nil
}

// addWebhookServices adds a Service that targets the sidecar for each one that targets the app,
// unless the input has it already.
func (e *editor) addWebhookServices() error {
	for _, app := range e.appServices() {
		name := app.webhookServiceName()
		if existing := e.service(app, name); existing != nil {
			if !slices.ContainsFunc(e.portsTo(existing, sidecarPort), isWebhookPort) {
				return fmt.Errorf("%s exists, but has no port %d named %s that targets port %d; add that port, or rename the Service",
					existing, webhookPort, webhookPortName, sidecarPort)
			}
			continue
		}
		service, err := e.newWebhookService(app)
		if err != nil {
			return err
		}
		if err := e.add(service); err != nil {
			return err
		}
		e.documents = append(e.documents, service)
		e.changed("Service/%s: added, to reach the sidecar in the pods of %s", name, app)
	}
	return nil
}

func isWebhookPort(p servicePort) bool {
	return p.Name == webhookPortName && p.Port == fmt.Sprint(webhookPort)
}

// service returns the Service with the given name in the namespace of from, or nil.
func (e *editor) service(from *manifest, name string) *manifest {
	for _, s := range e.ofKind("Service") {
		if s.Metadata.Name == name && s.sharesNamespace(from) {
			return s
		}
	}
	return nil
}

// controllerSetting matches the annotations by which controllers attach settings to a Service,
// such as a firewall policy. The Service for webhooks needs them too, except for those that
// connectionSetting matches, which describe the app's own port.
var (
	controllerSetting = regexp.MustCompile(`^(((beta\.)?cloud\.google\.com)/(neg|backend-config)$|` +
		`([a-z]+\.ingress\.kubernetes\.io|konghq\.com|haproxy\.org|projectcontour\.io)/)`)
	connectionSetting = regexp.MustCompile(`/.*(scheme|protocol|ssl|port)`)
)

func (e *editor) newWebhookService(app *manifest) (*yaml.Node, error) {
	var document yaml.Node
	text := fmt.Sprintf("apiVersion: v1\nkind: Service\nmetadata:\n  name: %q\nspec:\n  ports: [{name: %s, port: %d, targetPort: %d}]",
		app.webhookServiceName(), webhookPortName, webhookPort, sidecarPort)
	if err := yaml.Unmarshal([]byte(text), &document); err != nil {
		return nil, err
	}
	service := document.Content[0]
	if app.Metadata.Namespace != "" {
		*field(service, "metadata", "namespace") = *find(app.node, "metadata", "namespace")
	}
	for _, name := range slices.Sorted(maps.Keys(app.Metadata.Annotations)) {
		if !controllerSetting.MatchString(name) || connectionSetting.MatchString(name) {
			continue
		}
		value := app.Metadata.Annotations[name]
		if strings.Contains(value, `ports"`) {
			return nil, fmt.Errorf("%s has the annotation %s, whose settings for its ports cannot be copied; add this Service "+
				"to the input, with the same settings and with your selector plus oncegate: sidecar:\n\n%s", app, name, text)
		}
		setText(field(service, "metadata", "annotations", name), value)
	}
	if app.Spec.Type == "NodePort" { // some cloud load balancers reach only such Services
		field(service, "spec", "type").SetString(app.Spec.Type)
	}
	*field(service, "spec", "selector") = *expanded(find(app.node, "spec", "selector"))
	field(service, "spec", "selector", "oncegate").SetString("sidecar")
	return service, nil
}

// A backend is the destination of an Ingress path or an HTTPRoute rule.
type backend struct {
	// name identifies where requests end up. A Service for webhooks has the name of the app's.
	name string
	// app is the app's Service if the backend reaches the app without the sidecar.
	app *manifest
	// sidecar is true if the backend reaches the sidecar.
	sidecar bool
}

// backend resolves a Service's name and port, as written in the resource from. The port is a
// number or a name.
func (e *editor) backend(from *manifest, name, port string) backend {
	isPort := func(p servicePort) bool { return port != "" && (p.Name == port || p.Port == port) }
	service := e.service(from, name)
	switch {
	case service == nil:
	case slices.ContainsFunc(e.portsTo(service, e.AppPort), isPort):
		return backend{name: service.String(), app: service}
	case slices.ContainsFunc(e.portsTo(service, sidecarPort), isPort):
		for _, app := range e.ofKind("Service") {
			if app.webhookServiceName() == name && len(e.portsTo(app, e.AppPort)) > 0 {
				service = app
			}
		}
		return backend{name: service.String(), sidecar: true}
	}
	other := backend{name: fmt.Sprintf("port %s of Service/%s", port, name)}
	if e.checking {
		other.name += ", " + e.whyNotSidecar(service, isPort)
	}
	return other
}

// whyNotSidecar returns a clause that explains why a port of a Service, which may be nil, does not reach the sidecar.
func (e *editor) whyNotSidecar(service *manifest, isPort func(servicePort) bool) string {
	if service == nil {
		return "which is not in the input"
	}
	i := slices.IndexFunc(service.Spec.Ports, isPort)
	switch {
	case i < 0:
		return "which has no such port"
	case !slices.ContainsFunc(e.chosen, service.selects):
		return "whose selector does not match the app's pods"
	}
	return "whose targetPort is " + service.Spec.Ports[i].target()
}

// checkSelector returns an error if the twin of the app's Service would select a pod in which
// the sidecar has no app to forward to.
func (e *editor) checkSelector(app *manifest) error {
	for _, p := range e.portsTo(app, e.AppPort) {
		for _, w := range e.selectedBy(app) {
			if w.hasSidecar() && !e.servesApp(w, p) {
				return fmt.Errorf("%s also selects the pods of %s, where port %s is not the app's port; narrow its selector", app, w, p.target())
			}
		}
	}
	return nil
}
