package planner

import (
	"fmt"
	"slices"
)

// namespaceGoes reports whether the cluster's namespace is being deleted, whether its region is evacuated or not. Kubernetes
// never takes a deletion back, and creates nothing in such a namespace.
func (s *site) namespaceGoes() bool {
	return s.answer.Unreachable == "" && s.answer.State.NamespaceTerminating
}

func (s *site) goesText() string {
	if s.destroyed { // mostly an earlier destroy has deleted it
		return fmt.Sprintf("%s: namespace %s is being deleted, and all that is in it goes with it", s.name, s.answer.State.Namespace)
	}
	left := "its replicas are gone"
	if n := len(s.answer.State.Pods); n > 0 {
		left = "its " + replicaCount(n) + " and their disks are about to go"
	}
	return fmt.Sprintf("%s: somebody deleted namespace %s, and that cannot be undone: %s, count as down, and nothing is planned there; "+
		"once the namespace is gone, `quorate apply` brings the replicas back with empty disks", s.name, s.answer.State.Namespace, left)
}

// NamespacesGoing returns the clusters whose namespace is being deleted, in the plan's order.
func (p *Plan) NamespacesGoing() []string {
	return p.names(func(c ClusterView) bool { return c.NamespaceGoes })
}

// Mute returns the clusters that did not answer although they should have.
func (p *Plan) Mute() []string {
	return slices.DeleteFunc(p.Unreachable(), func(name string) bool { return slices.Contains(p.NamespacesGoing(), name) })
}
