package view

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

func TestLoadBalancerProblemsAreNotHealthy(t *testing.T) {
	t.Parallel()
	text := twoRegionTopologyYAML + "  network: {mode: loadBalancer, loadBalancer: {preset: aws}}\n"
	topology, problems := load.Parse([]byte(text), "topology.yaml")
	assert.Equal(t, len(problems.Errors()), 0, "%v", problems)
	const hostile = "\x1b[2J"
	for name, edit := range map[string]func(*regions.LoadBalancerState){
		"":            func(*regions.LoadBalancerState) {},
		"missing":     func(lb *regions.LoadBalancerState) { lb.Replica.Ordinal = 7 },
		"terminating": func(lb *regions.LoadBalancerState) { lb.Terminating = true },
		"no address":  func(lb *regions.LoadBalancerState) { lb.IPs, lb.Warning = nil, hostile },
		"unresolved":  func(lb *regions.LoadBalancerState) { lb.IPs, lb.ResolveError = nil, hostile },
		"public":      func(lb *regions.LoadBalancerState) { lb.IPs = []string{"203.0.113.1"} },
		"no backend":  func(lb *regions.LoadBalancerState) { lb.SelectsPod = false },
		"unpublished": func(lb *regions.LoadBalancerState) { lb.Published = false },
	} {
		states := map[string]*regions.ClusterState{}
		for cluster, n := range map[string]int{"use1": 2, "usw1": 1} {
			states[cluster] = &regions.ClusterState{Cluster: cluster, StatefulSets: []regions.StatefulSetState{{
				Name: "bank", Replicas: n, Partition: n, ReadyReplicas: n, AvailableReplicas: n, Generation: 1, ObservedGeneration: 1,
			}}}
		}
		for _, r := range topology.Replicas() {
			state := states[r.ID.Cluster]
			state.Pods = append(state.Pods, regions.PodState{ID: r.ID, Phase: "Running", Ready: true, IPs: []string{"10.0.0.1"}})
			state.LoadBalancers = append(state.LoadBalancers, regions.LoadBalancerState{
				Replica: r.ID, IPs: []string{"10.9.0.1"}, SelectsPod: true, Published: true,
			})
		}
		edit(&states["usw1"].LoadBalancers[0])
		s := NewStatus(topology, []planner.Observation{
			{Cluster: "use1", State: *states["use1"]}, {Cluster: "usw1", State: *states["usw1"]},
		}, time.Unix(0, 0))
		var out bytes.Buffer
		s.WriteText(&out, Style{})
		assert.Check(t, (s.State == condition.NeedsAttention) == (name != ""), "%s: %s", name, s.Sentence)
		assert.Check(t, !strings.Contains(out.String(), hostile), name)
	}
}
