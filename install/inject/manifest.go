package inject

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"
)

// A manifest is the YAML node of a resource, with the fields that this package needs.
type manifest struct {
	node *yaml.Node
	// selected caches the result of selectedBy for a Service.
	selected *[]*manifest

	Kind     string
	Metadata metadata
	// Spec has the fields of workloads and Services. It is empty for a resource that this
	// package cannot edit.
	Spec struct {
		Replicas *int
		Claims   []struct{ Metadata metadata } `yaml:"volumeClaimTemplates"`
		Template struct {
			Metadata metadata
			Spec     struct {
				InitContainers []container `yaml:"initContainers"`
				Containers     []container
				GracePeriod    *int32 `yaml:"terminationGracePeriodSeconds"`
			}
		}
		ClusterIP string `yaml:"clusterIP"`
		Selector  map[string]yaml.Node
		Type      string
		Ports     []servicePort
	}
}

type servicePort struct {
	Name, Port, Protocol string
	TargetPort           string `yaml:"targetPort"`
	AppProtocol          string `yaml:"appProtocol"`
}

func (p servicePort) target() string { return cmp.Or(p.TargetPort, p.Port) }

func (p servicePort) isTCP() bool { return cmp.Or(p.Protocol, "TCP") == "TCP" }

type metadata struct {
	Name, Namespace     string
	Labels, Annotations map[string]string
}

type container struct {
	Name      string
	Ports     []containerPort
	Env       []variable
	Mounts    []struct{ Name string } `yaml:"volumeMounts"`
	Lifecycle struct {
		PreStop map[string]any `yaml:"preStop"`
	}
}

type variable struct{ Name, Value string }

func (c container) listensOn(port int) bool {
	return slices.ContainsFunc(c.Ports, func(p containerPort) bool { return p.Number == port })
}

type containerPort struct {
	Name   string
	Number int `yaml:"containerPort"`
}

// A stream is the content of a YAML file of manifests.
type stream struct {
	documents []*yaml.Node
	// manifests are the resources that this package can edit, and others are the rest. Both
	// include the items of Lists.
	manifests, others []*manifest
}

func readStream(in io.Reader) (*stream, error) {
	s := new(stream)
	for decoder := yaml.NewDecoder(in); ; {
		var document yaml.Node
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			return s, nil
		} else if err != nil {
			return nil, err
		}
		n := document.Content[0]
		if n.Kind != yaml.MappingNode {
			continue // for example, a template that rendered nothing
		}
		unfold(n)
		if isEditable(n) {
			// Decode the document only to validate it. The decoder rejects YAML aliases that
			// are recursive or expand excessively, which expanded does not check for.
			if err := n.Decode(new(any)); err != nil {
				return nil, fmt.Errorf("%s: %w", identify(n), err)
			}
			n = expanded(n)
		}
		if err := s.add(n); err != nil {
			return nil, err
		}
		document.Content[0] = n
		s.documents = append(s.documents, &document)
	}
}

// add records the resource n, or its items if n is a List.
func (s *stream) add(n *yaml.Node) error {
	m := identify(n)
	switch {
	case !isEditable(n):
		s.others = append(s.others, m)
	case m.Kind == "List":
		for _, item := range find(n, "items").Content {
			if err := s.add(item); err != nil {
				return err
			}
		}
	default:
		if err := n.Decode(m); err != nil {
			return fmt.Errorf("%s: %w", m, err)
		}
		s.manifests = append(s.manifests, m)
	}
	return nil
}

// write encodes the stream twice, because the encoder's spacing around a comment depends on how
// the comment was indented. The second result is one that a later run reproduces exactly.
func (s *stream) write(out io.Writer) error {
	var text bytes.Buffer
	if err := s.encode(&text); err != nil {
		return err
	}
	again, err := readStream(&text)
	if err != nil {
		return err
	}
	return again.encode(out)
}

func (s *stream) encode(out io.Writer) error {
	// Indent lists, and never wrap the user's long lines.
	dumper, err := yaml.NewDumper(out, yaml.WithV3Defaults(), yaml.WithIndent(2), yaml.WithLineWidth(-1))
	if err != nil {
		return err
	}
	for _, document := range s.documents {
		spellNulls(document, false)
		if err := dumper.Dump(document); err != nil {
			return err
		}
	}
	return dumper.Close()
}

// ofKind returns the editable resources of one kind.
func (s *stream) ofKind(kind string) []*manifest {
	return filter(s.manifests, func(m *manifest) bool { return m.Kind == kind })
}

// editableKinds maps each kind that this package can edit to the start of its apiVersion. Other
// projects reuse some of the names, as Calico does with NetworkPolicy.
var editableKinds = map[string]string{
	"Deployment":    "apps/",
	"StatefulSet":   "apps/",
	"DaemonSet":     "apps/",
	"Rollout":       "argoproj.io/",
	"Job":           "batch/",
	"Service":       "v1",
	"List":          "v1",
	"Ingress":       "networking.k8s.io/",
	"NetworkPolicy": "networking.k8s.io/",
	"HTTPRoute":     "gateway.networking.k8s.io/",
}

func isEditable(n *yaml.Node) bool {
	group, known := editableKinds[find(n, "kind").Value]
	return known && strings.HasPrefix(cmp.Or(find(n, "apiVersion").Value, group), group)
}

// identify returns a manifest with only the kind, name and namespace of the resource n.
func identify(n *yaml.Node) *manifest {
	return &manifest{node: n, Kind: find(n, "kind").Value, Metadata: metadata{
		Name:      find(n, "metadata", "name").Value,
		Namespace: find(n, "metadata", "namespace").Value,
	}}
}

// String returns KIND/NAME, which is also the form of Options.Skip.
func (m *manifest) String() string { return m.Kind + "/" + m.Metadata.Name }

// decodeSpec stores the resource's spec in the value that v points to.
func (m *manifest) decodeSpec(v any) error {
	if err := find(m.node, "spec").Decode(v); err != nil {
		return fmt.Errorf("%s: %w", m, err)
	}
	return nil
}

func (m *manifest) isWorkload() bool {
	return m.Kind != "Service" && len(m.Spec.Template.Spec.Containers) > 0
}

// isPolicy reports whether m is a kind of resource that can block a pod's port.
func (m *manifest) isPolicy() bool {
	return strings.HasSuffix(m.Kind, "NetworkPolicy") || m.Kind == "AuthorizationPolicy"
}

func (m *manifest) isLabelled() bool { return m.Metadata.Labels["oncegate"] == "sidecar" }

// sidecar returns the workload's oncegate container, or the zero value.
func (m *manifest) sidecar() container {
	all := m.Spec.Template.Spec.InitContainers
	if i := slices.IndexFunc(all, func(c container) bool { return c.Name == "oncegate" }); i >= 0 {
		return all[i]
	}
	return container{}
}

func (m *manifest) hasContainer() bool { return m.sidecar().Name != "" }

// hasSidecar reports whether the workload's pods have both the oncegate container and the
// label "oncegate: sidecar", by which Services select them.
func (m *manifest) hasSidecar() bool {
	return m.hasContainer() && m.Spec.Template.Metadata.Labels["oncegate"] == "sidecar"
}

// containers returns all containers of the workload's pods.
func (m *manifest) containers() []container {
	return slices.Concat(m.Spec.Template.Spec.Containers, m.Spec.Template.Spec.InitContainers)
}

// port resolves a Service's targetPort to a port number in the workload's pods. It returns 0
// if the name is not found.
func (m *manifest) port(target string) int {
	if n, err := strconv.Atoi(target); err == nil {
		return n
	}
	for _, c := range m.containers() {
		for _, p := range c.Ports {
			if p.Name == target {
				return p.Number
			}
		}
	}
	return 0
}

// selects reports whether Service m selects the workload's pods.
func (m *manifest) selects(workload *manifest) bool {
	for name, value := range m.Spec.Selector {
		if workload.Spec.Template.Metadata.Labels[name] != textOf(&value) {
			return false
		}
	}
	return len(m.Spec.Selector) > 0 && workload.isWorkload() && m.sharesNamespace(workload)
}

// sharesNamespace treats a manifest without a namespace as being in every namespace.
func (m *manifest) sharesNamespace(other *manifest) bool {
	here, there := m.Metadata.Namespace, other.Metadata.Namespace
	return here == there || here == "" || there == ""
}

// filter returns a new slice of the items for which keep returns true.
func filter[T any](items []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(items), func(item T) bool { return !keep(item) })
}
