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

// newFluxManagedInput returns the input for a volume expansion under scale-in protection, with every StatefulSet managed by Flux.
func newFluxManagedInput(t *testing.T) planner.Input {
	t.Helper()
	s := newVolumeFixture(t, "cockroachdb")
	s.want.Size, s.editStatefulSet = "20Gi", func(sts *regions.StatefulSetState) { sts.AppliedBy = "Flux" }
	in := s.plannerInput()
	topology := *in.Topology
	in.Topology = &topology
	return in
}

// moveFluxLabelsToService leaves Flux's labels only on the governing Services, as after quorate has recreated the StatefulSets.
func moveFluxLabelsToService(in *planner.Input) {
	for _, o := range in.Observed {
		o.State.StatefulSets[0].AppliedBy = ""
		for i, object := range o.Objects {
			switch {
			case object.Ref.IsBuiltinKind("Service"):
				o.Objects[i].AppliedBy = "Flux"
			case object.Ref.IsBuiltinKind("StatefulSet"):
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

func TestStatefulSetDeletionUnderGitOps(t *testing.T) {
	t.Parallel()
	type outcome struct{ Refusals, Deleting, Deferred, Notes int }
	for name, test := range map[string]struct {
		change func(*planner.Input)
		want   outcome
	}{
		"protected":                   {func(*planner.Input) {}, outcome{Refusals: 3, Deleting: 3}},
		"with restarts":               {allowRestartForExpansion, outcome{Refusals: 3, Deleting: 6}},
		"new volumes only":            {func(in *planner.Input) { in.NewVolumesOnly = true }, outcome{Refusals: 3, Deleting: 3}},
		"GitOps marks on the Service": {moveFluxLabelsToService, outcome{Refusals: 3, Deleting: 3}},
		"suspended":                   {func(in *planner.Input) { in.GitOpsSuspended = true }, outcome{Deleting: 3, Notes: 3}},
		"unprotected": {
			func(in *planner.Input) { in.Topology.Spec.ScaleInProtection, in.RestartToExpand = "disabled", true },
			outcome{Deleting: 6, Notes: 3},
		},
		"a rollback deletes none":  {func(in *planner.Input) { in.IsRollback = true }, outcome{}},
		"a StatefulSet is missing": {deleteFirstStatefulSet, outcome{Deferred: 2}},
		"missing, and its replica restarts": {func(in *planner.Input) {
			moveFluxLabelsToService(in)
			deleteFirstStatefulSet(in)
			in.RestartToExpand = true
		}, outcome{Deferred: 5}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in := newFluxManagedInput(t)
			test.change(&in)
			p := planner.Build(in)
			for _, r := range p.Refusals {
				assert.Equal(t, r.Code, "gitops-not-suspended", formatPlan(p))
			}
			assert.Equal(t, outcome{
				Refusals: len(p.Refusals), Deferred: len(p.Held),
				Deleting: len(slices.DeleteFunc(slices.Clone(p.Steps), func(s planner.Step) bool { return !s.Traits().Orphans })),
				Notes:    len(slices.DeleteFunc(slices.Clone(p.Notes), func(note string) bool { return !strings.Contains(note, "Flux") })),
			}, test.want, formatPlan(p))
		})
	}
}
