package planner_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// managedByFlux returns the input for a volume expansion under scale-in protection, with every StatefulSet managed by Flux.
func managedByFlux(t *testing.T) planner.Input {
	t.Helper()
	s := newStore(t, "cockroachdb")
	s.want.Size, s.set = "20Gi", func(set *regions.StatefulSetState) { set.AppliedBy = "Flux" }
	in := s.in()
	topology := *in.Topology
	topology.Spec.ScaleInProtection = "enabled"
	in.Topology = &topology
	return in
}

// moveMarksToService leaves Flux's labels only on the governing Services, as after quorate has recreated the StatefulSets.
func moveMarksToService(in *planner.Input) {
	for _, o := range in.Observed {
		o.State.StatefulSets[0].AppliedBy = ""
		for i, object := range o.Objects {
			switch {
			case object.Ref.Is("Service"):
				o.Objects[i].AppliedBy = "Flux"
			case object.Ref.Is("StatefulSet"):
				in.Desired[o.Cluster][i] = maps.Clone(in.Desired[o.Cluster][i])
				in.Desired[o.Cluster][i]["spec"].(map[string]any)["serviceName"] = "bank"
			}
		}
	}
}

func deleteFirstStatefulSet(in *planner.Input) {
	first := &in.Observed[0]
	first.State.StatefulSets, first.Objects[len(first.Objects)-1].Live = nil, nil
}

func TestDeletingAStatefulSetUnderGitOps(t *testing.T) {
	t.Parallel()
	type outcome struct{ Refusals, Deleting, Deferred, Notes int }
	for name, test := range map[string]struct {
		change func(*planner.Input)
		want   outcome
	}{
		"protected":                   {func(*planner.Input) {}, outcome{Refusals: 3, Deleting: 3}},
		"with restarts":               {restartToGrow, outcome{Refusals: 3, Deleting: 6}},
		"new volumes only":            {func(in *planner.Input) { in.NewDisks = true }, outcome{Refusals: 3, Deleting: 3}},
		"GitOps marks on the Service": {moveMarksToService, outcome{Refusals: 3, Deleting: 3}},
		"suspended":                   {func(in *planner.Input) { in.GitOpsSuspended = true }, outcome{Deleting: 3, Notes: 3}},
		"unprotected": {
			func(in *planner.Input) { in.Topology.Spec.ScaleInProtection, in.RestartToGrow = "", true }, outcome{Deleting: 6, Notes: 3},
		},
		"a rollback deletes none":  {func(in *planner.Input) { in.GoesBack = true }, outcome{}},
		"a StatefulSet is missing": {deleteFirstStatefulSet, outcome{Deferred: 2}},
		"missing, and its replica restarts": {func(in *planner.Input) {
			moveMarksToService(in)
			deleteFirstStatefulSet(in)
			in.RestartToGrow = true
		}, outcome{Deferred: 5}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in := managedByFlux(t)
			test.change(&in)
			p := planner.Build(in)
			for _, r := range p.Refusals {
				assert.Equal(t, r.Code, "gitops-not-suspended", text(p))
			}
			assert.Equal(t, outcome{
				Refusals: len(p.Refusals), Deferred: len(p.Held),
				Deleting: len(slices.DeleteFunc(slices.Clone(p.Steps), func(s planner.Step) bool { return !s.Traits().Orphans })),
				Notes:    len(slices.DeleteFunc(slices.Clone(p.Notes), func(note string) bool { return !strings.Contains(note, "Flux") })),
			}, test.want, text(p))
		})
	}
}
