package inject

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// A manifest is the YAML node of a workload, Service or Ingress, with the fields that this
// package needs.
type manifest struct {
	node *yaml.Node
	// These fields are set for workloads. served is true if a Service with the label
	// "oncegate: sidecar" selects the workload. protected is true if a Service that now
	// targets the sidecar selects it.
	served, protected bool

	Kind     string
	Metadata metadata
	Spec     struct {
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
		Rules     []ingressRule
	}
}

type servicePort struct {
	Name, Port, Protocol string
	TargetPort           string `yaml:"targetPort"`
}

func (p servicePort) target() string { return cmp.Or(p.TargetPort, p.Port) }

func (p servicePort) isTCP() bool { return cmp.Or(p.Protocol, "TCP") == "TCP" }

type metadata struct {
	Name, Namespace string
	Labels          map[string]string
}

type container struct {
	Name  string
	Ports []struct {
		Name   string
		Number int `yaml:"containerPort"`
	}
}

// readManifests returns a stream's documents, and the manifests in them that may be edited.
func readManifests(in io.Reader) (documents []*yaml.Node, all []*manifest, err error) {
	for decoder := yaml.NewDecoder(in); ; {
		var document yaml.Node
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			return documents, all, nil
		} else if err != nil {
			return nil, nil, err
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
				return nil, nil, err
			}
			n = expanded(n)
			if all, err = appendManifests(all, n); err != nil {
				return nil, nil, err
			}
		}
		documents = append(documents, n)
	}
}

func isEditable(n *yaml.Node) bool {
	kind := lookup(n, "kind")
	return kind != nil && slices.Contains([]string{"Deployment", "StatefulSet", "DaemonSet", "Rollout", "Job", "Service", "Ingress", "List"}, kind.Value)
}

// appendManifests appends the manifest n to all, or its items if n is a List.
func appendManifests(all []*manifest, n *yaml.Node) (_ []*manifest, err error) {
	items := lookup(n, "items")
	if items == nil {
		m := &manifest{node: n}
		return append(all, m), n.Decode(m)
	}
	for _, item := range items.Content {
		if err == nil && isEditable(item) {
			all, err = appendManifests(all, item)
		}
	}
	return all, err
}

// unfold changes the style of strings that the YAML encoder would corrupt. The encoder adds
// lines to folded strings, and writes invalid YAML for a block that starts with a tab.
func unfold(n *yaml.Node) {
	if n.Style&yaml.FoldedStyle != 0 {
		n.Style ^= yaml.FoldedStyle | yaml.LiteralStyle
	}
	if strings.HasPrefix(n.Value, "\t") {
		n.Style |= yaml.DoubleQuotedStyle
	}
	for _, child := range n.Content {
		unfold(child)
	}
}

func (m *manifest) String() string { return fmt.Sprintf("%s %q", m.Kind, m.Metadata.Name) }

func (m *manifest) isWorkload() bool {
	return m.Kind != "Service" && len(m.Spec.Template.Spec.Containers) > 0
}

func (m *manifest) isLabelled() bool { return m.Metadata.Labels["oncegate"] == "sidecar" }

func (m *manifest) hasContainer() bool {
	return slices.ContainsFunc(m.Spec.Template.Spec.InitContainers, func(c container) bool { return c.Name == "oncegate" })
}

// hasSidecar reports whether the workload's pods have both the oncegate container and the
// label "oncegate: sidecar", by which Services select them.
func (m *manifest) hasSidecar() bool {
	return m.hasContainer() && m.Spec.Template.Metadata.Labels["oncegate"] == "sidecar"
}

// port resolves a Service's targetPort to a port number in the workload's pods. It returns 0
// if the name is not found.
func (m *manifest) port(target string) int {
	if n, err := strconv.Atoi(target); err == nil {
		return n
	}
	for _, c := range m.Spec.Template.Spec.Containers {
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
		if value.Alias != nil {
			value = *value.Alias
		}
		if workload.Spec.Template.Metadata.Labels[name] != value.Value {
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

// expanded returns a deep copy of n in which YAML aliases are replaced by their values, so
// that each part can be edited separately. For example, if the pod's labels and the
// workload's selector share an anchor, adding a label must not change the selector.
func expanded(n *yaml.Node) *yaml.Node {
	if n.Alias != nil {
		return expanded(n.Alias)
	}
	c := *n
	c.Anchor = ""
	c.Content = nil
	for _, child := range n.Content {
		c.Content = append(c.Content, expanded(child))
	}
	return &c
}

// lookup returns the value of key in the mapping n, following merge keys. It returns nil if
// the key is absent.
func lookup(n *yaml.Node, key string) *yaml.Node {
	merged := n.Content
	if n.Kind == yaml.MappingNode {
		merged = nil
		for pair := range slices.Chunk(n.Content, 2) {
			switch pair[0].Value {
			case key:
				return pair[1]
			case "<<":
				merged = pair[1:]
			}
		}
	}
	for _, from := range merged {
		if value := lookup(from, key); value != nil {
			return value
		}
	}
	return nil
}

// field returns the node at path, creating missing keys along the way.
func field(n *yaml.Node, path ...string) *yaml.Node {
	for _, key := range path {
		if n.Kind != yaml.MappingNode {
			*n = yaml.Node{Kind: yaml.MappingNode}
		}
		if lookup(n, key) == nil {
			n.Content = append(n.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: key}, &yaml.Node{})
		}
		n = lookup(n, key)
	}
	return n
}

// named returns the item of list that has the given name, or nil.
func named(list *yaml.Node, name string) *yaml.Node {
	for _, item := range list.Content {
		if n := lookup(item, "name"); n != nil && n.Value == name {
			return item
		}
	}
	return nil
}

// mergeLists merges each list of named items in the mapping patch into the same list in n. New
// items go first. An existing item keeps its values, but its own lists are merged in turn.
func mergeLists(n, patch *yaml.Node) {
	for pair := range slices.Chunk(patch.Content, 2) {
		key, items := pair[0].Value, pair[1]
		if items.Kind != yaml.SequenceNode || lookup(items.Content[0], "name") == nil {
			continue
		}
		list := field(n, key)
		var added []*yaml.Node
		for _, item := range items.Content {
			if existing := named(list, lookup(item, "name").Value); existing != nil {
				mergeLists(existing, item)
			} else {
				added = append(added, item)
			}
		}
		*list = yaml.Node{Kind: yaml.SequenceNode, Content: append(added, list.Content...)}
	}
}
