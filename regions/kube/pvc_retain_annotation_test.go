package kube

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

const retentionAnnotationJSON = `{"deployment":"bank","replica":"usw1/bank-3","claim":"data-bank-3","uid":"0b7e-5f0c21d7","volume":"pv",` +
	`"since":"2026-03-02T10:00:00Z","reclaimPolicy":"Delete"}`

// A retained PVC must have both the annotation and the name derived from it.
func TestClusterStateRecognisesRetainedPVCs(t *testing.T) {
	t.Parallel()
	pvc := func(name, annotation string) *corev1.PersistentVolumeClaim {
		return &corev1.PersistentVolumeClaim{
			ObjectMeta: metav1.ObjectMeta{Name: name, UID: "new", Annotations: map[string]string{annotationRetained: annotation}},
			Spec:       corev1.PersistentVolumeClaimSpec{VolumeName: "pv"},
		}
	}
	const retainedName = "kept-data-bank-3-v5f0c21d7"
	observe := func(deployment string, pvcs ...*corev1.PersistentVolumeClaim) regions.ClusterState {
		return buildClusterState("use1", Scope{Deployment: deployment, Pools: []string{"bank"}}, clusterInfo{}, workloadObjects{pvcs: pvcs})
	}
	state := observe("bank", pvc(retainedName, retentionAnnotationJSON), pvc("data-bank-0", retentionAnnotationJSON), pvc("photos",
		retentionAnnotationJSON))
	assert.DeepEqual(t, state.RetainedPVCs, []regions.RetainedVolume{{
		PVC: retainedName, UID: "new", Replica: regions.ReplicaID{Cluster: "use1", Pool: "bank", Ordinal: 3}, Size: "0", Volume: "pv",
		Since: time.Date(2026, 3, 2, 10, 0, 0, 0, time.UTC), Reclaim: "Delete",
	}})
	assert.Assert(t, len(state.PVCs) == 1 && state.PVCs[0].Name == "data-bank-0", "%+v", state.PVCs)
	assert.Equal(t, len(observe("shop", pvc(retainedName, retentionAnnotationJSON)).RetainedPVCs)+len(observe("bank", pvc(retainedName,
		"{")).RetainedPVCs), 0)
}

func TestStateRoundTripsDiscardedVolumes(t *testing.T) {
	t.Parallel()
	written := map[string]string{
		"discarded-disks.json": "[\n {\n  \"replica\": \"use1/bank-3\",\n  \"claim\": \"data-bank-3\",\n  \"uid\": \"u\",\n" +
			"  \"volume\": \"pv\"\n }\n]",
	}
	record, err := stateStore{&connection{name: "use1"}}.decodeState(&corev1.ConfigMap{Data: written})
	assert.NilError(t, err)
	same, err := encodeState(record, nil)
	assert.NilError(t, err)
	assert.Equal(t, same["discarded-disks.json"], written["discarded-disks.json"])
	record.ForgetDeletedVolume(regions.RetainedVolumeRef{UID: "u"})
	after, err := encodeState(record, same)
	assert.NilError(t, err)
	_, exists := after["discarded-disks.json"]
	assert.Assert(t, !exists)
}

func newPVWithNodeAffinity(label string, values ...string) *corev1.PersistentVolume {
	return &corev1.PersistentVolume{Spec: corev1.PersistentVolumeSpec{NodeAffinity: &corev1.VolumeNodeAffinity{
		Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
			MatchExpressions: []corev1.NodeSelectorRequirement{{Key: label, Operator: corev1.NodeSelectorOpIn, Values: values}},
		}}},
	}}}
}

func TestMissingNodeOfPV(t *testing.T) {
	t.Parallel()
	nodes := []corev1.Node{{ObjectMeta: metav1.ObjectMeta{Name: "a.example", Labels: map[string]string{corev1.LabelHostname: "a"}}}}
	either := newPVWithNodeAffinity(corev1.LabelHostname, "b")
	terms := &either.Spec.NodeAffinity.Required.NodeSelectorTerms
	*terms = append(*terms, newPVWithNodeAffinity(corev1.LabelHostname, "a").Spec.NodeAffinity.Required.NodeSelectorTerms...)
	for name, test := range map[string]struct {
		volume *corev1.PersistentVolume
		want   string
	}{
		"its hostname is gone":          {newPVWithNodeAffinity(corev1.LabelHostname, "b"), "b"},
		"its hostname is there":         {newPVWithNodeAffinity(corev1.LabelHostname, "a"), ""},
		"a driver's node is gone":       {newPVWithNodeAffinity("topology.topolvm.io/node", "b.example"), "b.example"},
		"the driver does not run there": {newPVWithNodeAffinity("topology.topolvm.io/node", "a.example"), ""},
		"a zone without nodes":          {newPVWithNodeAffinity(corev1.LabelTopologyZone, "z"), ""},
		"several nodes":                 {newPVWithNodeAffinity(corev1.LabelHostname, "b", "a"), ""},
		"another term fits":             {either, ""},
		"no node affinity":              {&corev1.PersistentVolume{}, ""},
		"not read":                      {nil, ""},
	} {
		assert.Check(t, placementOfPV(test.volume, nodes).nodeGone == test.want, name)
	}
	assert.Equal(t, placementOfPV(newPVWithNodeAffinity(corev1.LabelHostname, "a"), nodes), pvPlacement{onlyNode: "a.example"})
	assert.Equal(t, placementOfPV(newPVWithNodeAffinity(corev1.LabelTopologyZone, "z"), nodes), pvPlacement{movable: true})
	assert.Equal(t, placementOfPV(newPVWithNodeAffinity("example.com/rack", "r"), nodes), pvPlacement{})
	assert.Equal(t, placementOfPV(nil, nodes), pvPlacement{})
}
