package planner_test

import (
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func newOrphanedPod(ordinal int, revision string, change func(*regions.OrphanedPod)) regions.PodState {
	orphaned := &regions.OrphanedPod{Labels: map[string]string{"app": "db"}, PVCs: []string{"data-db-" + string(rune('0'+ordinal))}}
	if change != nil {
		change(orphaned)
	}
	return regions.PodState{
		ID: regions.ReplicaID{Cluster: "use1", Pool: "db", Ordinal: ordinal}, Revision: revision, Phase: "Running", Ready: true,
		Orphaned: orphaned,
	}
}

func minimalPodTemplate(image string) map[string]any {
	return map[string]any{"spec": map[string]any{"containers": []any{map[string]any{"name": "db", "image": image}}}}
}

func statefulSetWithTemplate(template map[string]any) map[string]any {
	return map[string]any{"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": map[string]any{"name": "db"}, "spec": map[string]any{
		"selector":             map[string]any{"matchLabels": map[string]any{"app": "db"}},
		"volumeClaimTemplates": []any{map[string]any{"metadata": map[string]any{"name": "data"}}},
		"template":             template,
	}}
}

// The StatefulSet uses the revision of the lowest orphaned pod, falling back to the recorded topology and then the new template.
func TestTemplateForAdoptingOrphans(t *testing.T) {
	t.Parallel()
	revisions := []regions.Revision{{Name: "db-a", Template: minimalPodTemplate("a")}, {Name: "db-b", Template: minimalPodTemplate("b")}}
	previous := planner.PodTemplates{"use1": {"db": minimalPodTemplate("recorded")}}
	cases := []struct {
		name      string
		pods      []regions.PodState
		revisions []regions.Revision
		previous  planner.PodTemplates
		want      string
	}{
		{"no pods", nil, revisions, previous, "new"},
		{
			"update in progress",
			[]regions.PodState{newOrphanedPod(0, "db-a", nil), newOrphanedPod(1, "db-b", nil)},
			revisions, previous,
			"a",
		},
		{
			"the revision of the lowest ordinal is gone",
			[]regions.PodState{newOrphanedPod(0, "db-x", nil), newOrphanedPod(1, "db-b",
				nil)},
			revisions,
			previous, "b",
		},
		{"all revisions are gone", []regions.PodState{newOrphanedPod(0, "db-a", nil)}, nil, previous, "recorded"},
		{"no revision or recorded template", []regions.PodState{newOrphanedPod(0, "db-a", nil)}, nil, nil, "new"},
	}
	for _, tc := range cases {
		state := regions.ClusterState{Cluster: "use1", Pods: tc.pods, OrphanedRevisions: tc.revisions}
		object, err := planner.AdoptOrphans(state, statefulSetWithTemplate(minimalPodTemplate("new")), tc.previous)
		assert.NilError(t, err, tc.name)
		template, _ := object["spec"].(map[string]any)["template"].(map[string]any)
		assert.Equal(t, planner.ContainerImage(template, "db"), tc.want, tc.name)
	}
}

// A pod cannot be adopted if it has another owner, does not match the selector, or mounts other PVCs.
func TestUnadoptablePodsAreRejected(t *testing.T) {
	t.Parallel()
	changes := map[string]func(*regions.OrphanedPod){
		"Job/copy": func(l *regions.OrphanedPod) { l.Owner = "Job/copy" },
		"label":    func(l *regions.OrphanedPod) { l.Labels = nil },
		"volume":   func(l *regions.OrphanedPod) { l.PVCs = []string{"disk-db-0"} },
	}
	for name, change := range changes {
		state := regions.ClusterState{Cluster: "use1", Pods: []regions.PodState{newOrphanedPod(0, "db-a", change)}}
		if _, err := planner.AdoptOrphans(state, statefulSetWithTemplate(minimalPodTemplate("new")), nil); err == nil {
			t.Errorf("%s: the pod was adopted", name)
		}
	}
}

func TestPlanAdoptsOrphansWithoutRestarts(t *testing.T) {
	t.Parallel()
	w := newFakeDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal), "A")
	for _, cluster := range []string{"use1", "usw1", "euw1"} {
		w.setPoolState(cluster+"/bank", "replicas=3 partition=3 template=A current=A pods=A,A,A managers=quorate-rollout")
	}
	in := w.buildInput()
	for i := range in.Observed {
		state := &in.Observed[i].State
		state.OrphanedRevisions, state.StatefulSets = state.StatefulSets[0].Revisions, nil
		for j := range state.Pods {
			state.Pods[j].Orphaned = &regions.OrphanedPod{
				Labels: planner.SelectorOf(desiredStatefulSet(in, state.Cluster)), PVCs: pvcNamesOfReplica(in, state.Pods[j].ID),
			}
		}
		for j, o := range in.Observed[i].Objects {
			if o.Ref.Kind == "StatefulSet" {
				in.Observed[i].Objects[j].Live = nil
			}
		}
	}
	plan := planner.Build(in)
	assert.Equal(t, len(plan.Refusals), 0, "%v", plan.Refusals)
	for _, s := range plan.Steps {
		assert.Assert(t, !s.Disruptive() && s.Kind != planner.KindScale, "%s", s.ID)
	}
	assert.Assert(t, slices.ContainsFunc(plan.Steps, func(s planner.Step) bool { return s.Kind == planner.KindApply }))

	in.Observed[0].State.Pods[1].Orphaned.Owner = "Job/copy"
	refused := planner.Build(in)
	assert.Assert(t, slices.ContainsFunc(refused.Refusals, func(r planner.Refusal) bool { return r.Code == "unfit-pods" }))
}

func TestOrphanWithMissingLabelGetsHint(t *testing.T) {
	t.Parallel()
	w := newFakeDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal), "A")
	in := w.buildInput()
	state := &in.Observed[0].State
	id := regions.ReplicaID{Cluster: state.Cluster, Pool: "bank"}
	state.Pods = []regions.PodState{{
		ID: id, Phase: "Running", Ready: true,
		Orphaned: &regions.OrphanedPod{PVCs: pvcNamesOfReplica(in, id)},
	}}
	desired, _ := desiredStatefulSet(in, state.Cluster)["spec"].(map[string]any)
	desired["selector"] = map[string]any{"matchLabels": map[string]any{"app": "db"}}
	refusals := planner.Build(in).Refusals
	at := slices.IndexFunc(refusals, func(r planner.Refusal) bool { return r.Code == "unfit-pods" })
	assert.Assert(t, at >= 0, "%v", refusals)
	assert.Assert(t, strings.Contains(refusals[at].Hint, "label pod bank-0 --overwrite app=db"), refusals[at].Hint)
}

func desiredStatefulSet(in planner.Input, cluster string) map[string]any {
	for _, object := range in.Desired[cluster] {
		if planner.RefOf(object).Kind == "StatefulSet" {
			return object
		}
	}
	return nil
}

func pvcNamesOfReplica(in planner.Input, id regions.ReplicaID) []string {
	var out []string
	for _, name := range planner.PVCTemplateNames(desiredStatefulSet(in, id.Cluster)) {
		out = append(out, name+"-"+id.Pod())
	}
	return out
}
