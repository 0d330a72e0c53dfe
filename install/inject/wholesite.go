package inject

import (
	"fmt"
	"slices"
	"strings"
)

// routeWholeSite points the app's own Services at the sidecar.
func (e *editor) routeWholeSite() error {
	for _, w := range e.webWorkloads() {
		field(w.node, "spec", "template", "metadata", "annotations", podKind).SetString("whole-site")
	}
	if e.PodsOnly {
		return nil
	}
	if err := e.checkIngressProtocols(); err != nil {
		return err
	}
	var redirected []*manifest
	for _, service := range e.ofKind("Service") {
		// Skip headless Services without the label "oncegate: sidecar". Redirecting a Service
		// limits it to pods that have the sidecar, which could break the peer discovery that
		// headless Services are often used for.
		if service.Spec.ClusterIP == "None" && !service.isLabelled() {
			continue
		}
		ok, err := e.redirect(service)
		if err != nil {
			return err
		}
		if ok {
			redirected = append(redirected, service)
		}
	}
	if len(redirected) == 0 {
		return fmt.Errorf("no Service targets port %d of a pod with the sidecar, so nothing would be protected; check "+
			"upstream, add the label oncegate: sidecar to a headless Service, or use --pods-only", e.AppPort)
	}
	// A Service without the label may just expose something else, such as a worker's metrics.
	labelled := filter(e.ofKind("Service"), (*manifest).isLabelled)
	for _, w := range e.chosen {
		selects := func(service *manifest) bool { return service.selects(w) }
		if slices.ContainsFunc(labelled, selects) && !slices.ContainsFunc(redirected, selects) {
			return fmt.Errorf("no Service of %s targets port %d, although one has the label oncegate: sidecar; "+
				"check upstream, or remove the label from that Service", w, e.AppPort)
		}
	}
	return nil
}

// redirect changes each port of a Service that targets the app so that it targets the
// sidecar, and reports whether it found such a port.
func (e *editor) redirect(service *manifest) (redirected bool, _ error) {
	selected := e.selectedBy(service)
	var bypass string
	for i, port := range service.Spec.Ports {
		if !slices.ContainsFunc(selected, func(w *manifest) bool { return e.servesApp(w, port) }) {
			if port.Port == "443" || port.Name == "https" {
				bypass = port.Port
			}
			continue
		}
		for _, w := range selected {
			switch {
			case !w.hasSidecar():
				return false, fmt.Errorf("%s also selects the pods of %s, which have no sidecar; narrow its selector, or add that workload with --workload", service, w)
			case !e.servesApp(w, port):
				return false, fmt.Errorf("%s also selects the pods of %s, where port %s is not the app's port; narrow its selector", service, w, port.target())
			}
		}
		if !slices.Contains([]string{"", "http", "tcp", "kubernetes.io/ws"}, strings.ToLower(port.AppProtocol)) {
			return false, fmt.Errorf("%s has the appProtocol %s, but the sidecar accepts only HTTP/1 without TLS; remove that field", service, port.AppProtocol)
		}
		setNumber(field(find(service.node, "spec", "ports").Content[i], "targetPort"), sidecarPort)
		// Limit the Service to pods that have the sidecar. A named targetPort skips pods
		// that lack the port, but the numeric one set above does not. Traffic could
		// otherwise go to CronJob or Helm hook pods that share the app's labels.
		field(service.node, "spec", "selector", "oncegate").SetString("sidecar")
		if selected[0].port(port.target()) != sidecarPort {
			e.changed("%s: port %s sends all requests through the sidecar", service, port.Port)
		}
		redirected = true
	}
	if redirected && bypass != "" {
		e.warn("%s: port %s still reaches the app directly, because the sidecar does not accept TLS; end TLS in front of the Service", service, bypass)
	}
	return redirected, nil
}

// checkIngressProtocols returns an error if a controller would not speak HTTP to the sidecar.
func (e *editor) checkIngressProtocols() error {
	paths, err := e.ingressPaths()
	if err != nil {
		return err
	}
	for _, p := range paths {
		if name := p.ingress.annotation(protocolAnnotation); name != "" && (p.app != nil || p.sidecar) && !e.skips(p.ingress) {
			return fmt.Errorf("%s has the annotation %s, but the sidecar accepts only HTTP/1 without TLS; remove the annotation in the same change", p.ingress, name)
		}
	}
	return nil
}
