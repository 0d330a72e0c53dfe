package inject

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// A manifest is a workload or a Service, and what is read of it.
type manifest struct {
	node *yaml.Node
	// A workload is served if a labelled Service selects it, and protected if a turned one does.
	served, protected bool

	Kind     string
	Metadata metadata
	Spec     struct {
		Template struct {
			Metadata metadata
			Spec     struct {
				InitContainers []container `yaml:"initContainers"`
				Containers     []container
			}
		}
		ClusterIP string `yaml:"clusterIP"`
		Selector  map[string]yaml.Node
		Ports     []struct {
			Port, Protocol string
			TargetPort     string `yaml:"targetPort"`
		}
	}
}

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

// read returns a stream's documents, and the manifests in them that may be edited.
func read(in io.Reader) (documents []*yaml.Node, all []*manifest, err error) {
	for decoder := yaml.NewDecoder(in); ; {
		var document yaml.Node
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			return documents, all, nil
		} else if err != nil {
			return nil, nil, err
		}
		n := document.Content[0]
		if n.Kind != yaml.MappingNode {
			continue // a template that came to nothing
		}
		unfold(n)
		if concerns(n) {
			// Decoding all of it refuses aliases that hold themselves, or grow beyond measure.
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

func concerns(n *yaml.Node) bool {
	kind := lookup(n, "kind")
	return kind != nil && slices.Contains([]string{"Deployment", "StatefulSet", "DaemonSet", "Rollout", "Job", "Service", "List"}, kind.Value)
}

// appendManifests adds a manifest, or a List's.
func appendManifests(all []*manifest, n *yaml.Node) (_ []*manifest, err error) {
	items := lookup(n, "items")
	if items == nil {
		m := &manifest{node: n}
		return append(all, m), n.Decode(m)
	}
	for _, item := range items.Content {
		if err == nil && concerns(item) {
			all, err = appendManifests(all, item)
		}
	}
	return all, err
}

// unfold gives another style to the texts that the encoder would change: it adds lines
// to a folded one, and writes a block that begins with a tab so that nobody can read it.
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

// hasSidecar wants the label too, by which a Service that is turned finds the pods.
func (m *manifest) hasSidecar() bool {
	return m.hasContainer() && m.Spec.Template.Metadata.Labels["oncegate"] == "sidecar"
}

// port returns the number that a Service's targetPort means in a workload's pods; 0: none.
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

// selects reports whether a Service leads to a workload's pods. A manifest without a
// namespace may go to any.
func (m *manifest) selects(workload *manifest) bool {
	for name, value := range m.Spec.Selector {
		if value.Alias != nil {
			value = *value.Alias
		}
		if workload.Spec.Template.Metadata.Labels[name] != value.Value {
			return false
		}
	}
	here, there := m.Metadata.Namespace, workload.Metadata.Namespace
	return len(m.Spec.Selector) > 0 && workload.isWorkload() && (here == there || here == "" || there == "")
}

// expanded returns a copy without aliases: a label that is added to the pods must not
// turn up in a selector that shares their anchor.
func expanded(n *yaml.Node) *yaml.Node {
	if n.Alias != nil {
		return expanded(n.Alias)
	}
	c := *n
	c.Anchor, c.Content = "", nil
	for _, child := range n.Content {
		c.Content = append(c.Content, expanded(child))
	}
	return &c
}

// lookup returns the value of a key in a mapping, or in what that merges; nil: there is none.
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

// field returns the node at a path of keys, and makes what is missing of it.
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
