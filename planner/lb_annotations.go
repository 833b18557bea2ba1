package planner

import (
	"fmt"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
	"quorate.dev/quorate/regions/loadbalancer"
)

// checkLoadBalancerAnnotations refuses annotations that cannot work, unless the deployment already has them.
func checkLoadBalancerAnnotations(ps *planState, b *planBuilder) {
	if !ps.CheckManifests {
		return
	}
	found, clusters := loadbalancer.CheckAnnotations(ps.Topology, loadbalancer.Desired(ps.Topology)), ps.remainingAvailableClusters()
	if len(found) == 0 || len(clusters) == 0 {
		return
	}
	deployed := ps.deployedAnnotationFindings(clusters[0])
	var noted []loadbalancer.Finding
	for _, s := range clusters {
		for _, f := range lists.Filter(found, func(f loadbalancer.Finding) bool { return f.Cluster == s.name }) {
			isDeployed := slices.ContainsFunc(deployed, func(d loadbalancer.Finding) bool {
				return f.IsSameProblem(d) && (d.Cluster == s.name || len(s.state.LoadBalancers) == 0) // a new cluster inherits it
			})
			if text := s.name + ": " + f.String(); f.Certain && !isDeployed && !ps.IsRollback {
				b.addRefusal(Refusal{Code: load.CodeLoadBalancerAnnotation, Cluster: s.name, Message: text, Hint: f.Hint})
			} else if !slices.ContainsFunc(noted, f.IsSameProblem) {
				noted = append(noted, f)
				b.addNote(fmt.Sprintf("%s; %s [%s]", text, f.Hint, load.CodeLoadBalancerAnnotation))
			}
		}
	}
}

// deployedAnnotationFindings also checks the topology of the latest run, so that a deleted Service can be recreated as it was.
func (ps *planState) deployedAnnotationFindings(s *targetCluster) []loadbalancer.Finding {
	if !ps.stage.IsInstalled() {
		return nil
	}
	t, _ := ps.deployedTopology(s)
	out := loadbalancer.CheckAnnotations(t, lists.FlatMap(ps.clusterStates, func(s regions.ClusterState) []regions.LoadBalancerState {
		return s.LoadBalancers
	}))
	if t != ps.Topology {
		out = append(out, loadbalancer.CheckAnnotations(t, loadbalancer.Desired(t))...)
	}
	return out
}

// describeNewLoadBalancer returns the expanded annotations of a Service that a plan creates.
func describeNewLoadBalancer(t *regions.Topology, id regions.ReplicaID) []FieldChange {
	settings := loadbalancer.Settings(t, id, nil)
	return lists.Map(slices.Sorted(maps.Keys(settings.Annotations)), func(key string) FieldChange {
		return FieldChange{Path: "metadata.annotations." + key, After: settings.Annotations[key]}
	})
}
