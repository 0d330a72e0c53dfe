package inject

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// This file follows https://kubernetes.io/docs/concepts/services-networking/network-policies/.

type policySpec struct {
	PodSelector     labelSelector `yaml:"podSelector"`
	PolicyTypes     []string      `yaml:"policyTypes"`
	Ingress, Egress []*policyRule
}

type policyRule struct {
	Ports []policyPort
	From  []any
	To    []struct {
		PodSelector       *labelSelector `yaml:"podSelector"`
		NamespaceSelector *labelSelector `yaml:"namespaceSelector"`
	}
}

type policyPort struct {
	Protocol, Port string
	EndPort        int `yaml:"endPort"`
}

type labelSelector struct {
	MatchLabels      map[string]string `yaml:"matchLabels"`
	MatchExpressions []struct {
		Key, Operator string
		Values        []string
	} `yaml:"matchExpressions"`
}

// selects reports whether the selector matches the labels of a workload's pods.
func (s *labelSelector) selects(w *manifest) bool {
	labels := w.Spec.Template.Metadata.Labels
	for key, want := range s.MatchLabels {
		if value, ok := labels[key]; !ok || value != want {
			return false
		}
	}
	for _, x := range s.MatchExpressions {
		value, found := labels[x.Key]
		if x.Operator == "In" || x.Operator == "NotIn" {
			found = found && slices.Contains(x.Values, value)
		}
		if negated := x.Operator == "NotIn" || x.Operator == "DoesNotExist"; found == negated {
			return false
		}
	}
	return true
}

// admits reports whether the rule's ports include a TCP port of the workload's pods. An item of a
// list that a template left empty is nil, and admits everything.
func (r *policyRule) admits(w *manifest, port int) bool {
	return r == nil || len(r.Ports) == 0 || slices.ContainsFunc(r.Ports, func(p policyPort) bool {
		first := w.port(p.Port)
		return cmp.Or(p.Protocol, "TCP") == "TCP" && (p.Port == "" || first <= port && port <= max(first, p.EndPort))
	})
}

// openPolicies makes the NetworkPolicies admit the sidecar's port wherever they admit the app's.
// Creating a policy instead would close the other ports of pods that had none.
func (e *editor) openPolicies() error {
	for _, w := range e.chosen {
		if err := e.checkEgress(w); err != nil {
			return err
		}
	}
	for _, w := range e.webWorkloads() {
		for _, m := range filter(e.ofKind("NetworkPolicy"), func(m *manifest) bool { return !e.skips(m) }) {
			if err := e.openPolicy(m, w); err != nil {
				return err
			}
		}
		if err := e.checkOtherPolicies(w); err != nil {
			return err
		}
		e.note("inject cannot see NetworkPolicies outside its input; any that admits port %d of these pods must admit %d too", e.AppPort, sidecarPort)
	}
	return nil
}

// openPolicy changes the rules of the policy m that are about requests to the workload w.
func (e *editor) openPolicy(m, w *manifest) error {
	var spec policySpec
	if err := m.decodeSpec(&spec); err != nil {
		return err
	}
	open := func(direction string, i int, rule *policyRule) {
		admitted, needed := e.AppPort, sidecarPort
		// A policy for the whole site closes the app's port, but with PodsOnly the Services target it.
		if e.WholeSite && e.PodsOnly && rule.admits(w, sidecarPort) {
			admitted, needed = sidecarPort, e.AppPort
		}
		if !rule.admits(w, admitted) || rule.admits(w, needed) {
			return
		}
		if e.checking && direction == "ingress" { // the user may have admitted the port in another rule
			sameSenders := func(r *policyRule) bool { return r == nil || len(r.From) == 0 || reflect.DeepEqual(r.From, rule.From) }
			blocking, err := e.blockingPolicy(w, "Ingress", func(r *policyRule) bool { return sameSenders(r) && r.admits(w, needed) })
			if blocking == nil && err == nil {
				return
			}
		}
		port := &yaml.Node{Kind: yaml.MappingNode, Style: yaml.FlowStyle}
		setNumber(field(port, "port"), needed)
		field(port, "protocol").SetString("TCP")
		ports := find(find(m.node, "spec", direction).Content[i], "ports")
		ports.Content = append(ports.Content, port)
		e.changed("%s: admits port %d wherever it admits %d", m, needed, admitted)
	}
	if m.sharesNamespace(w) && spec.PodSelector.selects(w) {
		for i, rule := range spec.Ingress {
			open("ingress", i, rule)
		}
	}
	for i, rule := range spec.Egress {
		if rule == nil {
			continue
		}
		for _, to := range rule.To {
			if to.PodSelector != nil && to.PodSelector.selects(w) && (to.NamespaceSelector != nil || m.sharesNamespace(w)) {
				open("egress", i, rule)
				break
			}
		}
	}
	return nil
}

// blockingPolicy returns a policy that limits the connections of the workload w in one direction,
// Ingress or Egress. Policies add up, so it returns nil if allows is true for a rule of any of them.
func (e *editor) blockingPolicy(w *manifest, direction string, allows func(*policyRule) bool) (blocking *manifest, _ error) {
	for _, m := range e.ofKind("NetworkPolicy") {
		var spec policySpec
		if err := m.decodeSpec(&spec); err != nil {
			return nil, err
		}
		rules := map[string][]*policyRule{"Ingress": spec.Ingress, "Egress": spec.Egress}[direction]
		byDefault := len(spec.PolicyTypes) == 0 && (direction == "Ingress" || len(rules) > 0)
		limits := byDefault || slices.Contains(spec.PolicyTypes, direction)
		if !limits || !m.sharesNamespace(w) || !spec.PodSelector.selects(w) {
			continue
		}
		if slices.ContainsFunc(rules, allows) {
			return nil, nil
		}
		blocking = m
	}
	return blocking, nil
}

// checkEgress warns if the policies may keep the sidecar of the workload w from its store.
func (e *editor) checkEgress(w *manifest) error {
	m, err := e.blockingPolicy(w, "Egress", func(r *policyRule) bool { return r == nil || len(r.Ports) == 0 && len(r.To) == 0 })
	if m != nil {
		e.warn("%s limits outgoing connections from %s; make sure that it allows the store, notify and public_url", m, w)
	}
	return err
}

// checkPortIsOpen returns an error if the policies keep every webhook from the workload w.
func (e *editor) checkPortIsOpen(w *manifest) error {
	m, err := e.blockingPolicy(w, "Ingress", func(r *policyRule) bool { return r.admits(w, sidecarPort) })
	if m != nil && !e.skips(m) && slices.Contains(e.webWorkloads(), w) {
		return fmt.Errorf("%s limits requests to %s, and no policy in the input admits port %d; admit it, or add --skip %[1]s if another policy does", m, w, sidecarPort)
	}
	return err
}

// checkOtherPolicies returns an error if a network plugin's or a mesh's own kind of policy mentions
// the app's port, by number or name, but not the sidecar's.
func (e *editor) checkOtherPolicies(w *manifest) error {
	for _, m := range e.others {
		if !m.isPolicy() || e.skips(m) || !m.sharesNamespace(w) {
			continue
		}
		ports := w.portsIn(m.node, false)
		if slices.Contains(ports, e.AppPort) && !slices.Contains(ports, sidecarPort) {
			return fmt.Errorf("%s mentions port %d and could block the sidecar, but inject cannot change that kind of policy; "+
				"add port %d beside it, or add --skip %[1]s if it is not about requests to the app", m, e.AppPort, sidecarPort)
		}
	}
	return nil
}

// portsIn returns the ports of the workload that the node n mentions. inPorts is true if n is the
// value of a field such as port or toPorts, or a part of it.
func (m *manifest) portsIn(n *yaml.Node, inPorts bool) (ports []int) {
	if n.Kind == yaml.ScalarNode && inPorts && n.Value != "" {
		return []int{m.port(n.Value)}
	}
	if n.Kind != yaml.MappingNode {
		for _, item := range n.Content {
			ports = append(ports, m.portsIn(item, inPorts)...)
		}
		return ports
	}
	for pair := range slices.Chunk(n.Content, 2) {
		isPorts := strings.Contains(strings.ToLower(pair[0].Value), "port")
		ports = append(ports, m.portsIn(pair[1], inPorts || isPorts)...)
	}
	return ports
}
