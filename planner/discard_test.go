package planner_test

import (
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

const keptName = "kept-data-bank-3-vold"

func givenUpIn(cluster, claim string, ordinal int) regions.GivenUp {
	return regions.GivenUp{
		Replica: regions.ReplicaID{Cluster: cluster, Pool: "bank", Ordinal: ordinal}, Claim: claim, UID: cluster + claim, Volume: "pv",
	}
}

// keepsDisk adds a retained PVC to a cluster. With leftInPlace, the PVC has kept its original name.
func keepsDisk(w *world, cluster, claim string, left bool) {
	disk, state := givenUpIn(cluster, claim, 3), &w.clusters[cluster].state
	state.Kept = append(state.Kept, regions.KeptDisk{Claim: claim, UID: disk.UID, Replica: disk.Replica, Volume: disk.Volume, Left: left})
}

// discardsOf lists a plan's refusal codes, followed by the PVCs that it deletes.
func discardsOf(p *planner.Plan) (out []string) {
	for _, r := range p.Refusals {
		out = append(out, r.Code)
	}
	for _, s := range p.Steps {
		for _, disk := range s.Payload.Discards {
			out = append(out, disk.Replica.Cluster+"/"+disk.Claim)
		}
	}
	return out
}

func TestBuildDiscard(t *testing.T) {
	t.Parallel()
	kept := "use1/" + keptName
	twice := func(w *world) { keepsDisk(w, "usw1", keptName, false) }
	forged := func(w *world) { keepsDisk(w, "use1", "data-bank-2", true) }
	silent := func(w *world) { w.clusters["euw1"].unreachable = "no answer" }
	recorded := func(claim string) func(*world) {
		return func(w *world) { w.clusters["usw1"].state.Record.Discard(givenUpIn("usw1", claim, 3)) }
	}
	for name, test := range map[string]struct {
		edit        func(*world)
		names, want []string
	}{
		"by PVC name":                             {nil, []string{keptName}, []string{kept}},
		"named twice":                             {nil, []string{keptName, kept}, []string{kept}},
		"in another cluster":                      {nil, []string{"usw1/" + keptName}, []string{"no-such-disk"}},
		"one name is unknown":                     {nil, []string{keptName, "typo"}, []string{"no-such-disk"}},
		"in use by a replica":                     {nil, []string{"use1/data-bank-2"}, []string{"disk-in-use"}},
		"in use by a replica, forged as retained": {forged, []string{"data-bank-2"}, []string{"disk-in-use"}},
		"ambiguous name":                          {twice, []string{keptName}, []string{"ambiguous-disk"}},
		"ambiguous name qualified by cluster":     {twice, []string{kept}, []string{kept}},
		"possibly in an unreachable cluster":      {silent, []string{keptName}, []string{"silent-cluster"}},
		"another cluster is unreachable":          {silent, []string{kept}, []string{kept}},
		"PVC is deleted":                          {recorded("kept-x"), []string{"kept-x", "forgotten"}, []string{"usw1/kept-x"}},
		"recorded by another deployment": {func(w *world) {
			w.clusters["usw1"].state.Record.Discard(givenUpIn("use1", "kept-x", 3))
		}, []string{"use1/kept-x"}, []string{"no-such-disk"}},
	} {
		w := installed(t, deployment(t, "cockroachdb", three, promised))
		if keepsDisk(w, "use1", keptName, false); test.edit != nil {
			test.edit(w)
		}
		got := discardsOf(planner.BuildDiscard(w.input(), test.names))
		assert.Check(t, slices.Equal(got, test.want), "%s: %q", name, got)
	}
}

// With --delete-data, destroy deletes retained PVCs, the member list and finally the state ConfigMap. Otherwise it keeps them.
func TestDestroyOfFormerDisks(t *testing.T) {
	t.Parallel()
	w := installed(t, deployment(t, "cockroachdb", three, promised))
	keepsDisk(w, "use1", keptName, false)
	keepsDisk(w, "usw1", "data-bank-3", true)
	w.clusters["use1"].state.MemberList = &regions.MemberList{ResourceVersion: "1"}
	list := func(o planner.ObjectChange) bool { return o.Object.Name == regions.MemberListName("bank") }

	plain := planner.BuildDestroy(w.input(), false)
	assert.Assert(t, len(discardsOf(plain)) == 0 && !slices.ContainsFunc(plain.Objects, list))
	half := givenUpIn("euw1", "data-bank-3", 3)
	w.clusters["euw1"].state.Record.SetMove(regions.Move{Replica: half.Replica, Kind: regions.MoveLeaves, Disks: []regions.GivenUp{half}})
	in := w.input()
	assert.DeepEqual(t, discardsOf(planner.BuildDestroy(in, false)), []string{"members-moving"})
	plan := planner.BuildDestroy(in, true)
	assert.DeepEqual(t, slices.Sorted(slices.Values(discardsOf(plan))),
		[]string{"euw1/data-bank-3", "use1/" + keptName, "usw1/data-bank-3"})
	erase := plan.Steps[slices.IndexFunc(plan.Steps, func(s planner.Step) bool { return s.ID == "use1/erase" })]
	last := erase.Payload.Objects[len(erase.Payload.Objects)-2:]
	assert.DeepEqual(t, []string{erase.Needs[0], last[0].Name, last[1].Name},
		[]string{"use1/discard", "quorate-bank-members", "quorate-bank"})
	for _, state := range planner.States(in.Observed) {
		claims, volumes := plan.TouchesDisks(state)
		assert.Check(t, claims && volumes == (state.Cluster != "usw1"), state.Cluster)
	}
}

// A step that retains a PVC needs PV permissions only if the PVC is bound.
func TestTouchesDisks(t *testing.T) {
	t.Parallel()
	id := regions.ReplicaID{Cluster: "use1", Pool: "bank", Ordinal: 3}
	for name, test := range map[string]struct {
		claims      []regions.ClaimState
		leave       bool
		takes, uses bool
	}{
		"bound":     {[]regions.ClaimState{{Name: "data-bank-3", Volume: "pv"}}, false, true, true},
		"left":      {[]regions.ClaimState{{Name: "data-bank-3", Volume: "pv"}}, true, false, false},
		"pending":   {[]regions.ClaimState{{Name: "data-bank-3"}}, false, true, false},
		"another's": {[]regions.ClaimState{{Name: "data-bank-2", Volume: "pv"}}, false, false, false},
	} {
		payload := planner.Payload{Targets: []regions.ReplicaID{id}, LeaveClaims: test.leave}
		plan := planner.Plan{Steps: []planner.Step{{Kind: planner.KindShrink, Cluster: "use1", Payload: payload}}}
		claims, volumes := plan.TouchesDisks(regions.ClusterState{Cluster: "use1", Claims: test.claims})
		assert.Check(t, claims == test.takes && volumes == test.uses, name)
	}
}
