package planner

import (
	"fmt"
	"slices"
)

// isNamespaceTerminating also applies to evacuated clusters. The deletion cannot be cancelled, and nothing can be created in such a
// namespace.
func (s *targetCluster) isNamespaceTerminating() bool {
	return s.observation.Unreachable == "" && s.observation.State.NamespaceTerminating
}

func (s *targetCluster) describeTerminatingNamespace() string {
	if s.destroyed { // usually by an earlier destroy
		return fmt.Sprintf("%s: namespace %s and all objects in it are being deleted", s.name, s.observation.State.Namespace)
	}
	effect := "its replicas are already deleted"
	if n := len(s.observation.State.AllPods()); n > 0 {
		effect = formatReplicaCount(n) + " will be deleted with it, including PVCs"
	}
	return fmt.Sprintf("%s: namespace %s is being deleted, which cannot be cancelled: %s. The cluster's replicas count as down, and the "+
		"plan skips it. After the deletion finishes, `quorate apply` recreates the replicas with empty volumes", s.name,
		s.observation.State.Namespace, effect)
}

// ClustersWithTerminatingNamespace returns the clusters whose namespace is being deleted, in plan order.
func (p *Plan) ClustersWithTerminatingNamespace() []string {
	return p.clusterNamesWhere(func(c ClusterView) bool { return c.NamespaceGoes })
}

// UnreachableClusters returns the clusters that are unreachable and not evacuated.
func (p *Plan) UnreachableClusters() []string {
	return slices.DeleteFunc(p.UnreachableOrTerminating(),
		func(name string) bool { return slices.Contains(p.ClustersWithTerminatingNamespace(), name) })
}
