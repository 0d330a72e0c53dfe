package inject

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// checkOtherRouters returns a doubt if a resource that this package cannot edit refers to the
// app's Service. It may route to the Service, like Traefik's IngressRoute or Istio's
// VirtualService, or protect it, like a policy for a Gateway's backend.
func (e *editor) checkOtherRouters() error {
	apps := e.appServices()
	for _, m := range e.others {
		for _, app := range apps {
			if !e.skips(m) && m.refersTo(app, find(m.node, "spec"), false) {
				return &doubt{resource: m, app: app, reason: "refers to " + app.String() + ", and inject cannot change that kind of resource",
					remedy: fmt.Sprintf("If it configures that Service or grants access to it, add one for Service/%s too, or webhooks can fail.\n"+
						"After that, or if no webhooks depend on it, add --skip %s.", app.webhookServiceName(), m)}
			}
		}
	}
	return nil
}

// checkRollouts returns an error if Argo Rollouts limits the app's Service to the pods of one
// version. It would not limit the twin, so webhooks would reach a version that is only a preview.
func (e *editor) checkRollouts(app *manifest) error {
	for _, m := range e.ofKind("Rollout") {
		if m.refersTo(app, find(m.node, "spec", "strategy"), false) {
			return fmt.Errorf("%s chooses the pods of %s, but a Service for webhooks would reach the pods of every version; use --whole-site", m, app)
		}
	}
	return nil
}

// backendKey matches the fields in which resources name a Service. ignoredKey matches those in
// which the same name means something else.
var (
	backendKey = regexp.MustCompile(`(?i)(service|backend|destination|upstream)(s|name|refs?)?$|^targetReference$`)
	ignoredKey = regexp.MustCompile(`(?i)(labels|annotations|selector|template|middlewares|namespace|subset|port)$`)
)

// refersTo reports whether the node n of the resource m names the Service. inBackend is true
// if n is the value of a field that backendKey matches, or a part of it.
func (m *manifest) refersTo(service *manifest, n *yaml.Node, inBackend bool) bool {
	switch n.Kind {
	case yaml.ScalarNode:
		return inBackend && m.isAddressOf(service, n.Value)
	case yaml.AliasNode:
		return inBackend && m.isAddressOf(service, n.Alias.Value)
	case yaml.SequenceNode:
		return slices.ContainsFunc(n.Content, func(item *yaml.Node) bool { return m.refersTo(service, item, inBackend) })
	}
	namespace := find(n, "namespace").Value
	if find(n, "kind").Value == "Service" || inBackend {
		if find(n, "name").Value == service.Metadata.Name && namespace != "" {
			return service.Metadata.Namespace == "" || service.Metadata.Namespace == namespace
		}
		inBackend = true
	}
	for pair := range slices.Chunk(n.Content, 2) {
		key := pair[0].Value
		if !ignoredKey.MatchString(key) && m.refersTo(service, pair[1], inBackend || backendKey.MatchString(key)) {
			return true
		}
	}
	return false
}

// serviceAddress matches an address in the cluster, such as shop, shop:80 or
// http://shop.web.svc.cluster.local, and captures the Service's name and namespace.
var serviceAddress = regexp.MustCompile(`^(?:\w+://)?([\w-]+)(?:\.([\w-]+)(?:\.svc(?:\.[\w.-]+)?)?)?(?::\w+)?/?$`)

func (m *manifest) isAddressOf(service *manifest, address string) bool {
	parts := serviceAddress.FindStringSubmatch(address)
	if parts == nil || parts[1] != service.Metadata.Name {
		return false
	}
	if namespace := parts[2]; namespace != "" {
		return service.Metadata.Namespace == "" || service.Metadata.Namespace == namespace
	}
	return m.sharesNamespace(service)
}

// rewritingMiddleware returns a Traefik Middleware that changes the request's path and is named
// in refs, or nil. refs has the form of Traefik's annotation: NAMESPACE-NAME@PROVIDER,...
func (e *editor) rewritingMiddleware(refs string) *manifest {
	for _, m := range e.others {
		if m.Kind != "Middleware" || !strings.Contains(refs, "-"+m.Metadata.Name+"@") {
			continue
		}
		for _, key := range []string{"addPrefix", "stripPrefix", "stripPrefixRegex", "replacePath", "replacePathRegex"} {
			if find(m.node, "spec", key).Kind != 0 {
				return m
			}
		}
	}
	return nil
}
