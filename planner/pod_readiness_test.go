package planner

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/regions"
)

func TestReadinessBlocker(t *testing.T) {
	id := regions.ReplicaID{Cluster: "use1", Pool: "bank", Ordinal: 1}
	healthy := func() regions.ClusterState {
		return regions.ClusterState{
			Cluster: "use1",
			StatefulSets: []regions.StatefulSetState{{
				Name: "bank", Generation: 3, ObservedGeneration: 3, Replicas: 2, AvailableReplicas: 1, ReadyReplicas: 1,
			}},
			Pods: []regions.PodState{{ID: id, Phase: "Running", Ready: true, IPs: []string{"10.0.0.1"}}},
			PVCs: []regions.PVCState{{Name: "data-bank-1", Phase: "Bound"}, {Name: "data-bank-11", Phase: "Pending"}},
		}
	}
	tests := []struct {
		name string
		edit func(*regions.ClusterState)
	}{
		{"healthy", func(*regions.ClusterState) {}},
		{"no set", func(s *regions.ClusterState) { s.StatefulSets = nil }},
		{"stale status", func(s *regions.ClusterState) { s.StatefulSets[0].Generation = 4 }},
		{"never seen", func(s *regions.ClusterState) {
			s.StatefulSets[0].Generation, s.StatefulSets[0].ObservedGeneration = 0, 0
		}},
		{"no pod, not its turn", func(s *regions.ClusterState) { s.Pods = nil }},
		{"no pod, its turn", func(s *regions.ClusterState) {
			s.Pods = []regions.PodState{{ID: regions.ReplicaID{Cluster: "use1", Pool: "bank"}, Phase: "Running", Ready: true}}
		}},
		{"no pod, in parallel", func(s *regions.ClusterState) {
			s.Pods, s.StatefulSets[0].Parallel = nil, true
		}},
		{"no pod", func(s *regions.ClusterState) { s.Pods = nil }},
		{"terminating", func(s *regions.ClusterState) { s.Pods[0].Terminating = true }},
		{"cannot pull", func(s *regions.ClusterState) {
			s.Pods[0].Waiting, s.Pods[0].WaitingMessage = "ErrImagePull", "no such tag"
		}},
		{"pending", func(s *regions.ClusterState) { s.Pods[0].Phase = "Pending" }},
		{"pending, with Events", func(s *regions.ClusterState) {
			s.Pods[0].Phase, s.Pods[0].Event = "Pending", "FailedScheduling: a\nb"
			s.PVCs[0].Event, s.PVCs[1].Event = "ProvisioningFailed: too small", "another replica's"
		}},
		{"cannot start", func(s *regions.ClusterState) {
			s.Pods[0].Waiting, s.Pods[0].StartFailure.Reason = "CrashLoopBackOff", "container db: StartError"
		}},
		{"failed", func(s *regions.ClusterState) { s.Pods[0].Phase = "Failed" }},
		{"no address", func(s *regions.ClusterState) { s.Pods[0].IPs = nil }},
		{"not ready", func(s *regions.ClusterState) { s.Pods[0].Ready = false }},
		{"claim not bound", func(s *regions.ClusterState) { s.PVCs[0].Phase = "Pending" }},
		{"not available", func(s *regions.ClusterState) {
			s.StatefulSets[0].MinReadySeconds, s.StatefulSets[0].AvailableReplicas = 30, 0
		}},
		{"another set's claim", func(s *regions.ClusterState) {
			s.StatefulSets = append(s.StatefulSets, regions.StatefulSetState{Name: "old-bank"})
			s.PVCs = append(s.PVCs, regions.PVCState{Name: "data-old-bank-1", Phase: "Pending"})
		}},
	}
	var out strings.Builder
	for _, test := range tests {
		state := healthy()
		test.edit(&state)
		fmt.Fprintf(&out, "%s: running? %s; ready? %s\n", test.name,
			cmp.Or(ReadinessBlocker(state, id, ConditionRunning), "yes"), cmp.Or(ReadinessBlocker(state, id, ConditionReady), "yes"))
	}
	golden.Assert(t, out.String(), "blockers.golden")
}

func TestDownReplicas(t *testing.T) {
	id := func(ordinal int) regions.ReplicaID {
		return regions.ReplicaID{Cluster: "use1", Pool: "bank", Ordinal: ordinal}
	}
	state := regions.ClusterState{
		Cluster:      "use1",
		StatefulSets: []regions.StatefulSetState{{Name: "bank", Replicas: 4}},
		Pods: []regions.PodState{
			{ID: id(0), Phase: "Running", Ready: true},
			{ID: id(1), Phase: "Running"},
			{ID: id(2), Phase: "Running", Ready: true, Terminating: true},
			{ID: id(4), Phase: "Running"}, // being scaled down, so not counted
		},
	}
	down := DownReplicas([]regions.ClusterState{state})
	if len(down) != 3 || !down[id(1)] || !down[id(2)] || !down[id(3)] {
		t.Errorf("replicas down: %v", down)
	}
}

// Of several identical revisions, the controller uses the newest.
func TestMatchingRevisionIsNewest(t *testing.T) {
	template := func(image string) map[string]any { return map[string]any{"image": image} }
	revisions := []regions.Revision{
		{Name: "a2", Number: 5, Template: template("A")},
		{Name: "b", Number: 4, Template: template("B")},
		{Name: "a1", Number: 1, Template: template("A")},
		{Name: "a3", Number: 6, Template: template("A")},
	}
	for image, want := range map[string]string{"A": "a3", "B": "b", "C": ""} {
		if got := findMatchingRevision(revisions, template(image)); got != want {
			t.Errorf("template %s has revision %q, want %q", image, got, want)
		}
	}
}
