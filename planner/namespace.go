package planner

import (
	"fmt"
	"slices"
)

// namespaceGoes also applies to evacuated clusters. The deletion cannot be cancelled, and nothing can be created in such a namespace.
func (s *site) namespaceGoes() bool {
	return s.answer.Unreachable == "" && s.answer.State.NamespaceTerminating
}

func (s *site) goesText() string {
	if s.destroyed { // usually by an earlier destroy
		return fmt.Sprintf("%s: namespace %s and all objects in it are being deleted", s.name, s.answer.State.Namespace)
	}
	left := "its replicas are already deleted"
	if n := len(s.answer.State.Pods); n > 0 {
		left = replicaCount(n) + " will be deleted with it, including PVCs"
	}
	return fmt.Sprintf("%s: namespace %s is being deleted, which cannot be cancelled: %s. The cluster's replicas count as down, and the "+
		"plan skips it. After the deletion finishes, `quorate apply` recreates the replicas with empty volumes", s.name,
		s.answer.State.Namespace, left)
}

// NamespacesGoing returns the clusters whose namespace is being deleted, in plan order.
func (p *Plan) NamespacesGoing() []string {
	return p.names(func(c ClusterView) bool { return c.NamespaceGoes })
}

// Mute returns the clusters that are unreachable and not evacuated.
func (p *Plan) Mute() []string {
	return slices.DeleteFunc(p.Unreachable(), func(name string) bool { return slices.Contains(p.NamespacesGoing(), name) })
}
