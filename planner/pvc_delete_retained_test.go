package planner_test

import (
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

const retainedPVCName = "kept-data-bank-3-vold"

func newReleasedVolume(cluster, pvc string, ordinal int) regions.RetainedVolumeRef {
	return regions.RetainedVolumeRef{
		Replica: regions.ReplicaID{Cluster: cluster, Pool: "bank", Ordinal: ordinal}, PVC: pvc, UID: cluster + pvc, Volume: "pv",
	}
}

// addRetainedPVC adds a retained PVC to a cluster. With leftInPlace, the PVC has kept its original name.
func addRetainedPVC(w *fakeDeployment, cluster, pvc string, leftInPlace bool) {
	volume, state := newReleasedVolume(cluster, pvc, 3), &w.clusters[cluster].state
	state.RetainedPVCs = append(state.RetainedPVCs, regions.RetainedVolume{
		PVC: pvc, UID: volume.UID, Replica: volume.Replica, Volume: volume.Volume,
		HasReplicaName: leftInPlace,
	})
}

// refusalsAndDeletedPVCs lists a plan's refusal codes, followed by the PVCs that it deletes.
func refusalsAndDeletedPVCs(p *planner.Plan) (out []string) {
	for _, r := range p.Refusals {
		out = append(out, r.Code)
	}
	for _, s := range p.Steps {
		for _, volume := range s.Payload.Discards {
			out = append(out, volume.Replica.Cluster+"/"+volume.PVC)
		}
	}
	return out
}

func TestBuildDeleteRetainedPVCs(t *testing.T) {
	t.Parallel()
	retained := "use1/" + retainedPVCName
	twice := func(w *fakeDeployment) { addRetainedPVC(w, "usw1", retainedPVCName, false) }
	forged := func(w *fakeDeployment) { addRetainedPVC(w, "use1", "data-bank-2", true) }
	unreachable := func(w *fakeDeployment) { w.clusters["euw1"].unreachable = "no answer" }
	recorded := func(pvc string) func(*fakeDeployment) {
		return func(w *fakeDeployment) {
			w.clusters["usw1"].state.Stored.RecordVolumeDeletion(newReleasedVolume("usw1", pvc, 3))
		}
	}
	for name, test := range map[string]struct {
		edit        func(*fakeDeployment)
		names, want []string
	}{
		"by PVC name":                             {nil, []string{retainedPVCName}, []string{retained}},
		"named twice":                             {nil, []string{retainedPVCName, retained}, []string{retained}},
		"in another cluster":                      {nil, []string{"usw1/" + retainedPVCName}, []string{"no-such-disk"}},
		"one name is unknown":                     {nil, []string{retainedPVCName, "typo"}, []string{"no-such-disk"}},
		"in use by a replica":                     {nil, []string{"use1/data-bank-2"}, []string{"disk-in-use"}},
		"in use by a replica, forged as retained": {forged, []string{"data-bank-2"}, []string{"disk-in-use"}},
		"ambiguous name":                          {twice, []string{retainedPVCName}, []string{"ambiguous-disk"}},
		"ambiguous name qualified by cluster":     {twice, []string{retained}, []string{retained}},
		"possibly in an unreachable cluster":      {unreachable, []string{retainedPVCName}, []string{"silent-cluster"}},
		"another cluster is unreachable":          {unreachable, []string{retained}, []string{retained}},
		"PVC is deleted":                          {recorded("kept-x"), []string{"kept-x", "forgotten"}, []string{"usw1/kept-x"}},
		"recorded by another deployment": {func(w *fakeDeployment) {
			w.clusters["usw1"].state.Stored.RecordVolumeDeletion(newReleasedVolume("use1", "kept-x", 3))
		}, []string{"use1/kept-x"}, []string{"no-such-disk"}},
	} {
		w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
		if addRetainedPVC(w, "use1", retainedPVCName, false); test.edit != nil {
			test.edit(w)
		}
		got := refusalsAndDeletedPVCs(planner.BuildDeleteRetainedPVCs(w.buildInput(), test.names))
		assert.Check(t, slices.Equal(got, test.want), "%s: %q", name, got)
	}
}

// With --delete-data, destroy deletes retained PVCs, the member list and finally the state ConfigMap. Otherwise it keeps them.
func TestDestroyDataDeletesRetainedPVCs(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	addRetainedPVC(w, "use1", retainedPVCName, false)
	addRetainedPVC(w, "usw1", "data-bank-3", true)
	w.clusters["use1"].state.MemberList = &regions.MemberList{ResourceVersion: "1"}
	list := func(o planner.ObjectChange) bool { return o.Object.Name == regions.MemberListName("bank") }

	plain := planner.BuildDestroy(w.buildInput(), false)
	assert.Assert(t, len(refusalsAndDeletedPVCs(plain)) == 0 && !slices.ContainsFunc(plain.Objects, list))
	halfRemoved := newReleasedVolume("euw1", "data-bank-3", 3)
	w.clusters["euw1"].state.Stored.SetMembershipChange(regions.MembershipChange{
		Replica: halfRemoved.Replica,
		Kind:    regions.MemberLeaving, Disks: []regions.RetainedVolumeRef{halfRemoved},
	})
	in := w.buildInput()
	assert.DeepEqual(t, refusalsAndDeletedPVCs(planner.BuildDestroy(in, false)), []string{"members-moving"})
	plan := planner.BuildDestroy(in, true)
	assert.DeepEqual(t, slices.Sorted(slices.Values(refusalsAndDeletedPVCs(plan))),
		[]string{"euw1/data-bank-3", "use1/" + retainedPVCName, "usw1/data-bank-3"})
	erase := plan.Steps[slices.IndexFunc(plan.Steps, func(s planner.Step) bool { return s.ID == "use1/erase" })]
	last := erase.Payload.Objects[len(erase.Payload.Objects)-2:]
	assert.DeepEqual(t, []string{erase.Needs[0], last[0].Name, last[1].Name},
		[]string{"use1/discard", "quorate-bank-members", "quorate-bank"})
	for _, state := range planner.ReachableStates(in.Observed) {
		pvcs, volumes := plan.ModifiesRetainedVolumes(state)
		assert.Check(t, pvcs && volumes == (state.Cluster != "usw1"), state.Cluster)
	}
}

// A step that retains a PVC needs PV permissions only if the PVC is bound.
func TestModifiesRetainedVolumes(t *testing.T) {
	t.Parallel()
	id := regions.ReplicaID{Cluster: "use1", Pool: "bank", Ordinal: 3}
	for name, test := range map[string]struct {
		pvcs              []regions.PVCState
		leavePVCs         bool
		wantPVCs, wantPVs bool
	}{
		"bound":     {[]regions.PVCState{{Name: "data-bank-3", Volume: "pv"}}, false, true, true},
		"left":      {[]regions.PVCState{{Name: "data-bank-3", Volume: "pv"}}, true, false, false},
		"pending":   {[]regions.PVCState{{Name: "data-bank-3"}}, false, true, false},
		"another's": {[]regions.PVCState{{Name: "data-bank-2", Volume: "pv"}}, false, false, false},
	} {
		payload := planner.Payload{Targets: []regions.ReplicaID{id}, KeepPVCNames: test.leavePVCs}
		plan := planner.Plan{Steps: []planner.Step{{Kind: planner.KindScaleDown, Cluster: "use1", Payload: payload}}}
		pvcs, volumes := plan.ModifiesRetainedVolumes(regions.ClusterState{Cluster: "use1", PVCs: test.pvcs})
		assert.Check(t, pvcs == test.wantPVCs && volumes == test.wantPVs, name)
	}
}
