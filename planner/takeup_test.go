package planner_test

import (
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func orphan(ordinal int, revision string, change func(*regions.LoosePod)) regions.PodState {
	loose := &regions.LoosePod{Labels: map[string]string{"app": "db"}, Claims: []string{"data-db-" + string(rune('0'+ordinal))}}
	if change != nil {
		change(loose)
	}
	return regions.PodState{
		ID: regions.ReplicaID{Cluster: "use1", Pool: "db", Ordinal: ordinal}, Revision: revision, Phase: "Running", Ready: true,
		Loose: loose,
	}
}

func templateWith(image string) map[string]any {
	return map[string]any{"spec": map[string]any{"containers": []any{map[string]any{"name": "db", "image": image}}}}
}

func setOf(template map[string]any) map[string]any {
	return map[string]any{"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": map[string]any{"name": "db"}, "spec": map[string]any{
		"selector":             map[string]any{"matchLabels": map[string]any{"app": "db"}},
		"volumeClaimTemplates": []any{map[string]any{"metadata": map[string]any{"name": "data"}}},
		"template":             template,
	}}
}

// The StatefulSet uses the revision of the lowest orphaned pod, falling back to the recorded topology and then the new template.
func TestTemplateAroundPods(t *testing.T) {
	t.Parallel()
	revisions := []regions.Revision{{Name: "db-a", Template: templateWith("a")}, {Name: "db-b", Template: templateWith("b")}}
	former := planner.Templates{"use1": {"db": templateWith("recorded")}}
	cases := []struct {
		name      string
		pods      []regions.PodState
		revisions []regions.Revision
		former    planner.Templates
		want      string
	}{
		{"no pods", nil, revisions, former, "new"},
		{"update in progress", []regions.PodState{orphan(0, "db-a", nil), orphan(1, "db-b", nil)}, revisions, former, "a"},
		{"the revision of the lowest ordinal is gone", []regions.PodState{orphan(0, "db-x", nil), orphan(1, "db-b", nil)}, revisions,
			former, "b"},
		{"all revisions are gone", []regions.PodState{orphan(0, "db-a", nil)}, nil, former, "recorded"},
		{"no revision or recorded template", []regions.PodState{orphan(0, "db-a", nil)}, nil, nil, "new"},
	}
	for _, tc := range cases {
		state := regions.ClusterState{Cluster: "use1", Pods: tc.pods, LooseRevisions: tc.revisions}
		object, err := planner.TakeUp(state, setOf(templateWith("new")), tc.former)
		assert.NilError(t, err, tc.name)
		template, _ := object["spec"].(map[string]any)["template"].(map[string]any)
		assert.Equal(t, planner.ImageIn(template, "db"), tc.want, tc.name)
	}
}

// A pod cannot be adopted if it has another owner, does not match the selector, or mounts other PVCs.
func TestUnfitPods(t *testing.T) {
	t.Parallel()
	changes := map[string]func(*regions.LoosePod){
		"Job/copy": func(l *regions.LoosePod) { l.Owner = "Job/copy" },
		"label":    func(l *regions.LoosePod) { l.Labels = nil },
		"volume":   func(l *regions.LoosePod) { l.Claims = []string{"disk-db-0"} },
	}
	for name, change := range changes {
		state := regions.ClusterState{Cluster: "use1", Pods: []regions.PodState{orphan(0, "db-a", change)}}
		if _, err := planner.TakeUp(state, setOf(templateWith("new")), nil); err == nil {
			t.Errorf("%s: the pod was adopted", name)
		}
	}
}

func TestPlanAroundPods(t *testing.T) {
	t.Parallel()
	w := newWorld(t, deployment(t, "cockroachdb", three, promised), "A")
	for _, cluster := range []string{"use1", "usw1", "euw1"} {
		w.put(cluster+"/bank", "replicas=3 partition=3 template=A current=A pods=A,A,A managers=quorate-rollout")
	}
	in := w.input()
	for i := range in.Observed {
		state := &in.Observed[i].State
		state.LooseRevisions, state.StatefulSets = state.StatefulSets[0].Revisions, nil
		for j := range state.Pods {
			state.Pods[j].Loose = &regions.LoosePod{
				Labels: planner.SelectorOf(desiredSetOf(in, state.Cluster)), Claims: claimsFor(in, state.Pods[j].ID),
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

	in.Observed[0].State.Pods[1].Loose.Owner = "Job/copy"
	refused := planner.Build(in)
	assert.Assert(t, slices.ContainsFunc(refused.Refusals, func(r planner.Refusal) bool { return r.Code == "unfit-pods" }))
}

func TestLabelsBack(t *testing.T) {
	t.Parallel()
	w := newWorld(t, deployment(t, "cockroachdb", three, promised), "A")
	in := w.input()
	state := &in.Observed[0].State
	id := regions.ReplicaID{Cluster: state.Cluster, Pool: "bank"}
	state.Pods = []regions.PodState{{ID: id, Phase: "Running", Ready: true, Loose: &regions.LoosePod{Claims: claimsFor(in, id)}}}
	desired, _ := desiredSetOf(in, state.Cluster)["spec"].(map[string]any)
	desired["selector"] = map[string]any{"matchLabels": map[string]any{"app": "db"}}
	refusals := planner.Build(in).Refusals
	at := slices.IndexFunc(refusals, func(r planner.Refusal) bool { return r.Code == "unfit-pods" })
	assert.Assert(t, at >= 0, "%v", refusals)
	assert.Assert(t, strings.Contains(refusals[at].Hint, "label pod bank-0 --overwrite app=db"), refusals[at].Hint)
}

func desiredSetOf(in planner.Input, cluster string) map[string]any {
	for _, object := range in.Desired[cluster] {
		if planner.RefOf(object).Kind == "StatefulSet" {
			return object
		}
	}
	return nil
}

func claimsFor(in planner.Input, id regions.ReplicaID) []string {
	var out []string
	for _, name := range planner.ClaimTemplatesOf(desiredSetOf(in, id.Cluster)) {
		out = append(out, name+"-"+id.Pod())
	}
	return out
}
