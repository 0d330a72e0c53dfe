// Package inject adds the sidecar to a stream of Kubernetes manifests, as a Helm
// post-renderer must. Unlike a kustomize patch it sees all of them at once, and so turns
// a Service only where its pods have the sidecar.
//
// It edits YAML's nodes, so that every scalar stays as it was written: Kubernetes reads
// 0644 and "on" by an older YAML than this program.
package inject

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"

	"go.yaml.in/yaml/v3"
)

// sidecarPatch is deploy/k8s/sidecar/pods/sidecar.yaml; a test keeps the two alike.
//
//go:embed sidecar.yaml
var sidecarPatch []byte

const sidecarPort = 9179

// Options say what gets the sidecar.
type Options struct {
	Image string
	// Workloads are names; those with the label oncegate: sidecar get it in any case.
	Workloads []string
	// AppPort is the port in the pod that oncegate forwards to.
	AppPort int
	// PodsOnly leaves Services alone.
	PodsOnly bool
}

// Run copies manifests from in to out. With an error in them, it writes nothing.
func Run(in io.Reader, out io.Writer, o Options) error {
	documents, all, err := read(in)
	if err != nil {
		return err
	}
	var chosen []*manifest
	for _, m := range all {
		if m.isWorkload() && (m.isLabelled() || slices.Contains(o.Workloads, m.Metadata.Name)) {
			if err := m.addSidecar(o.Image); err != nil {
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
		return errors.New("no workload has the label oncegate: sidecar; --workload names one")
	}
	if !o.PodsOnly {
		if err := turnServices(all, chosen, o.AppPort); err != nil {
			return err
		}
	}
	encoder := yaml.NewEncoder(out)
	encoder.SetIndent(2)
	for _, document := range documents {
		if err := encoder.Encode(document); err != nil {
			return err
		}
	}
	return encoder.Close()
}

func (m *manifest) addSidecar(image string) error {
	pod := field(m.node, "spec", "template", "spec")
	if !m.hasContainer() {
		var patch yaml.Node
		if err := yaml.Unmarshal(sidecarPatch, &patch); err != nil {
			return err
		}
		ours := field(patch.Content[0], "spec", "template", "spec")
		for _, name := range []string{"initContainers", "volumes"} {
			list := field(pod, name)
			*list = yaml.Node{Kind: yaml.SequenceNode, Content: slices.Concat(field(ours, name).Content, list.Content)}
		}
	}
	for _, c := range field(pod, "initContainers").Content {
		if name := lookup(c, "name"); name != nil && name.Value == "oncegate" {
			field(c, "image").SetString(image)
		}
	}
	field(m.node, "spec", "template", "metadata", "labels", "oncegate").SetString("sidecar")
	return m.node.Decode(m)
}

func turnServices(all, chosen []*manifest, appPort int) error {
	protected := false
	for _, service := range all {
		// A headless Service may be how peers find each other, and a narrower selector would split them.
		if service.Kind != "Service" || service.Spec.ClusterIP == "None" && !service.isLabelled() {
			continue
		}
		behind := slices.DeleteFunc(slices.Clone(all), func(m *manifest) bool { return !service.selects(m) })
		turned, err := service.turn(behind, appPort)
		if err != nil {
			return err
		}
		protected = protected || turned
		for _, m := range behind {
			// Nothing but the label tells an app on another port from a worker's metrics.
			m.served, m.protected = m.served || service.isLabelled(), m.protected || turned
		}
	}
	if !protected {
		return fmt.Errorf("no Service leads to port %d of a pod with the sidecar (a headless one needs the label oncegate: sidecar), so nothing would be protected: see --app-port, or say --pods-only", appPort)
	}
	for _, m := range chosen {
		if m.served && !m.protected {
			return fmt.Errorf("no Service of %s leads to port %d, though one has the label oncegate: sidecar: see --app-port, or take the label off that Service", m, appPort)
		}
	}
	return nil
}

// turn leads the ports of a Service that are the app's to the sidecar.
func (m *manifest) turn(behind []*manifest, appPort int) (turned bool, _ error) {
	for i, port := range m.Spec.Ports {
		target := cmp.Or(port.TargetPort, port.Port)
		takes := func(w *manifest) bool {
			return w.hasSidecar() && (w.port(target) == appPort || w.port(target) == sidecarPort)
		}
		if cmp.Or(port.Protocol, "TCP") != "TCP" || !slices.ContainsFunc(behind, takes) {
			continue
		}
		for _, w := range behind {
			switch {
			case !w.hasSidecar():
				return false, fmt.Errorf("%s also selects the pods of %s, which have no sidecar: narrow its selector, or name that workload too", m, w)
			case !takes(w):
				return false, fmt.Errorf("%s also selects the pods of %s, in which its port %s is not the app's: narrow its selector", m, w, target)
			}
		}
		*field(field(m.node, "spec", "ports").Content[i], "targetPort") = yaml.Node{Kind: yaml.ScalarNode, Value: strconv.Itoa(sidecarPort)}
		// A number, unlike a name, leads into every pod: a CronJob's too, or a hook's.
		field(m.node, "spec", "selector", "oncegate").SetString("sidecar")
		turned = true
	}
	return turned, nil
}
