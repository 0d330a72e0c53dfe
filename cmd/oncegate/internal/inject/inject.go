// Package inject adds the sidecar to Kubernetes manifests, and routes webhooks to it.
//
// Unlike a kustomize patch, it sees all manifests together, so it redirects a Service only
// if its pods have the sidecar.
//
// It edits YAML nodes so that scalars keep their original spelling. This matters because
// Kubernetes uses YAML 1.1, which interprets values such as 0644 and "on" differently.
package inject

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"oncegate/config"
	"oncegate/deploy/k8s"
)

const sidecarPort = 9179

// Options configures Run.
type Options struct {
	Image string
	// File and Config are the name and the text of oncegate.yaml.
	File, Config string
	// Workloads names the workloads that get the sidecar, in addition to those with the
	// label "oncegate: sidecar".
	Workloads []string
	// AppPort is the port in the pod that the app's Service targets, or 0 for that of upstream.
	AppPort int
	// PodsOnly leaves existing Services and Ingresses unchanged.
	PodsOnly bool
	// WholeSite redirects the app's Services instead of changing Ingresses.
	WholeSite bool
	// PHPContainers names the containers that get the agent, in pods that have several.
	PHPContainers []string
}

// Run reads manifests from in, adds the sidecar and writes them to out. If the manifests
// cannot be changed safely, it returns an error and writes nothing.
func Run(in io.Reader, out io.Writer, o Options) error {
	c, err := loadSidecarConfig(&o)
	if err != nil {
		return err
	}
	documents, all, err := readManifests(in)
	if err != nil {
		return err
	}
	var chosen []*manifest
	for _, m := range all {
		requested := m.isLabelled() || slices.Contains(o.Workloads, m.Metadata.Name)
		if m.isWorkload() && requested {
			if err := m.addSidecar(o, c); err != nil {
				return fmt.Errorf("%s: %w", m, err)
			}
			if err := m.setConfig(o.Config); err != nil {
				return fmt.Errorf("%s: %w", m, err)
			}
			chosen = append(chosen, m)
		}
	}
	for _, name := range o.Workloads {
		if !slices.ContainsFunc(chosen, func(m *manifest) bool { return m.Metadata.Name == name }) {
			return fmt.Errorf("no Deployment, StatefulSet, Rollout or Job is called %q", name)
		}
	}
	if chosen == nil {
		return errors.New("no workload has the label oncegate: sidecar; add the label or use --workload")
	}
	added, err := routeTraffic(all, chosen, c, o)
	if err != nil {
		return err
	}
	encoder := yaml.NewEncoder(out)
	encoder.SetIndent(2)
	for _, document := range append(documents, added...) {
		if err := encoder.Encode(document); err != nil {
			return err
		}
	}
	return encoder.Close()
}

// routeTraffic changes the Services or the Ingresses, and returns any manifests to add.
func routeTraffic(all, chosen []*manifest, c *config.Config, o Options) ([]*yaml.Node, error) {
	switch {
	case o.PodsOnly:
	case o.WholeSite:
		return nil, redirectServices(all, chosen, o.AppPort)
	default:
		if err := routeWebhooks(all, c, o.AppPort); err != nil {
			return nil, err
		}
	}
	return webhookServices(all, o.AppPort)
}

func (m *manifest) addSidecar(o Options, c *config.Config) error {
	pod := field(m.node, "spec", "template", "spec")
	if !m.hasContainer() {
		if err := patchPod(pod, k8s.SidecarPatch); err != nil {
			return err
		}
	}
	if err := m.setGracePeriod(c); err != nil {
		return err
	}
	if usesAgent(c) {
		if err := addAgent(pod, o.PHPContainers); err != nil {
			return err
		}
	}
	for _, name := range []string{"oncegate", "oncegate-agent"} {
		if container := named(field(pod, "initContainers"), name); container != nil {
			field(container, "image").SetString(o.Image)
		}
	}
	field(m.node, "spec", "template", "metadata", "labels", "oncegate").SetString("sidecar")
	return m.node.Decode(m)
}

// patchPod merges the pod of a Deployment's patch into pod.
func patchPod(pod *yaml.Node, text string) error {
	var patch yaml.Node
	if err := yaml.Unmarshal([]byte(text), &patch); err != nil {
		return err
	}
	mergeLists(pod, field(patch.Content[0], "spec", "template", "spec"))
	return nil
}

// appPatch is what a container needs to load the PHP agent.
const appPatch = `env: [{name: PHP_INI_SCAN_DIR, value: ""}]
volumeMounts: [{name: oncegate-agent, mountPath: /oncegate, readOnly: true}]
`

// addAgent loads the agent in the pod's only container, or else in the named ones. The other
// containers must not get the agent's key.
func addAgent(pod *yaml.Node, names []string) error {
	containers := slices.Clone(field(pod, "containers").Content)
	if len(containers) > 1 {
		containers = slices.DeleteFunc(containers, func(c *yaml.Node) bool { return !slices.Contains(names, field(c, "name").Value) })
	}
	if len(containers) == 0 {
		return errors.New("the configuration uses the agent, but --php-container names none of the pod's containers; set it to the one that runs PHP")
	}
	if err := patchPod(pod, k8s.AgentPatch); err != nil {
		return err
	}
	for _, c := range containers {
		var patch yaml.Node
		if err := yaml.Unmarshal([]byte(appPatch), &patch); err != nil {
			return err
		}
		mergeLists(c, patch.Content[0])

		dirs := lookup(named(field(c, "env"), "PHP_INI_SCAN_DIR"), "value")
		if dirs == nil {
			return errors.New("cannot add the agent to PHP_INI_SCAN_DIR; give that variable a value instead of valueFrom")
		}
		// PHP reads an empty first entry as its default directory.
		const agentDir = ":/oncegate/ini"
		dirs.SetString(strings.TrimSuffix(dirs.Value, agentDir) + agentDir)
	}
	return nil
}

const configVolume = `name: oncegate-config
downwardAPI:
  items:
  - {path: oncegate.yaml, fieldRef: {fieldPath: "metadata.annotations['oncegate/config']"}}
`

// setConfig stores the configuration in an annotation of the pod template, and mounts it.
// A ConfigMap would not be safe: Helm changes or deletes it while old pods still need it.
func (m *manifest) setConfig(text string) error {
	annotation := field(m.node, "spec", "template", "metadata", "annotations", "oncegate/config")
	*annotation = yaml.Node{Kind: yaml.ScalarNode, Style: yaml.DoubleQuotedStyle, Value: text}
	var source yaml.Node
	if err := yaml.Unmarshal([]byte(configVolume), &source); err != nil {
		return err
	}
	if volume := named(field(m.node, "spec", "template", "spec", "volumes"), "oncegate-config"); volume != nil {
		*volume = *source.Content[0]
	}
	return nil
}

func redirectServices(all, chosen []*manifest, appPort int) error {
	protected := false
	for _, service := range all {
		if service.Kind != "Service" {
			continue
		}
		// Skip headless Services without the label "oncegate: sidecar". Redirecting a Service
		// limits it to pods that have the sidecar, which could break the peer discovery that
		// headless Services are often used for.
		if service.Spec.ClusterIP == "None" && !service.isLabelled() {
			continue
		}
		selected := slices.DeleteFunc(slices.Clone(all), func(m *manifest) bool { return !service.selects(m) })
		redirected, err := service.redirect(selected, appPort)
		if err != nil {
			return err
		}
		protected = protected || redirected
		for _, m := range selected {
			// Record what the check after this loop needs. A workload with no redirected
			// Service is an error only if one of its Services has the label "oncegate:
			// sidecar". An unlabelled Service may just expose something else, such as a
			// worker's metrics.
			m.served = m.served || service.isLabelled()
			m.protected = m.protected || redirected
		}
	}
	if !protected {
		return fmt.Errorf("no Service targets port %d of a pod with the sidecar, so nothing would be protected; check "+
			"upstream, add the label oncegate: sidecar to a headless Service, or use --pods-only", appPort)
	}
	for _, m := range chosen {
		if m.served && !m.protected {
			return fmt.Errorf("no Service of %s targets port %d, although one has the label oncegate: sidecar; "+
				"check upstream, or remove the label from that Service", m, appPort)
		}
	}
	return nil
}

// redirect changes each port of the Service m that targets the app so that it targets the
// sidecar, and reports whether it found such a port. selected contains the workloads that
// the Service selects.
func (m *manifest) redirect(selected []*manifest, appPort int) (redirected bool, _ error) {
	for i, port := range m.Spec.Ports {
		target := port.target()
		servesApp := func(w *manifest) bool {
			if !w.hasSidecar() {
				return false
			}
			return w.port(target) == appPort || w.port(target) == sidecarPort
		}
		if !port.isTCP() || !slices.ContainsFunc(selected, servesApp) {
			continue
		}
		for _, w := range selected {
			switch {
			case !w.hasSidecar():
				return false, fmt.Errorf("%s also selects the pods of %s, which have no sidecar; narrow its selector, or add that workload with --workload", m, w)
			case !servesApp(w):
				return false, fmt.Errorf("%s also selects the pods of %s, where port %s is not the app's port; narrow its selector", m, w, target)
			}
		}
		*field(field(m.node, "spec", "ports").Content[i], "targetPort") = yaml.Node{Kind: yaml.ScalarNode, Value: strconv.Itoa(sidecarPort)}
		// Limit the Service to pods that have the sidecar. A named targetPort skips pods
		// that lack the port, but the numeric one set above does not. Traffic could
		// otherwise go to CronJob or Helm hook pods that share the app's labels.
		field(m.node, "spec", "selector", "oncegate").SetString("sidecar")
		redirected = true
	}
	return redirected, nil
}
