package kube

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

const writtenNote = `{"deployment":"bank","replica":"usw1/bank-3","claim":"data-bank-3","uid":"0b7e-5f0c21d7","volume":"pv",` +
	`"since":"2026-03-02T10:00:00Z","reclaimPolicy":"Delete"}`

// A retained PVC must have both the annotation and the name derived from it.
func TestAssembleTellsKeptClaims(t *testing.T) {
	t.Parallel()
	claim := func(name, note string) *corev1.PersistentVolumeClaim {
		return &corev1.PersistentVolumeClaim{
			ObjectMeta: metav1.ObjectMeta{Name: name, UID: "new", Annotations: map[string]string{keptAnnotation: note}},
			Spec:       corev1.PersistentVolumeClaimSpec{VolumeName: "pv"},
		}
	}
	const kept = "kept-data-bank-3-v5f0c21d7"
	seen := func(deployment string, claims ...*corev1.PersistentVolumeClaim) regions.ClusterState {
		return assemble("use1", Scope{Deployment: deployment, Pools: []string{"bank"}}, facts{}, listing{claims: claims})
	}
	state := seen("bank", claim(kept, writtenNote), claim("data-bank-0", writtenNote), claim("photos", writtenNote))
	assert.DeepEqual(t, state.Kept, []regions.KeptDisk{{
		Claim: kept, UID: "new", Replica: regions.ReplicaID{Cluster: "use1", Pool: "bank", Ordinal: 3}, Size: "0", Volume: "pv",
		Since: time.Date(2026, 3, 2, 10, 0, 0, 0, time.UTC), Reclaim: "Delete",
	}})
	assert.Assert(t, len(state.Claims) == 1 && state.Claims[0].Name == "data-bank-0", "%+v", state.Claims)
	assert.Equal(t, len(seen("shop", claim(kept, writtenNote)).Kept)+len(seen("bank", claim(kept, "{")).Kept), 0)
}

func TestDiscardedDisksInTheRecord(t *testing.T) {
	t.Parallel()
	written := map[string]string{
		"discarded-disks.json": "[\n {\n  \"replica\": \"use1/bank-3\",\n  \"claim\": \"data-bank-3\",\n  \"uid\": \"u\",\n" +
			"  \"volume\": \"pv\"\n }\n]",
	}
	record, err := records{&connection{name: "use1"}}.decodeRecord(&corev1.ConfigMap{Data: written})
	assert.NilError(t, err)
	same, err := encodeRecord(record, nil)
	assert.NilError(t, err)
	assert.Equal(t, same["discarded-disks.json"], written["discarded-disks.json"])
	record.ForgetDisk(regions.GivenUp{UID: "u"})
	after, err := encodeRecord(record, same)
	assert.NilError(t, err)
	_, stays := after["discarded-disks.json"]
	assert.Assert(t, !stays)
}

func tiedTo(label string, values ...string) *corev1.PersistentVolume {
	return &corev1.PersistentVolume{Spec: corev1.PersistentVolumeSpec{NodeAffinity: &corev1.VolumeNodeAffinity{
		Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
			MatchExpressions: []corev1.NodeSelectorRequirement{{Key: label, Operator: corev1.NodeSelectorOpIn, Values: values}},
		}}},
	}}}
}

func TestNodeGone(t *testing.T) {
	t.Parallel()
	nodes := []corev1.Node{{ObjectMeta: metav1.ObjectMeta{Name: "a.example", Labels: map[string]string{corev1.LabelHostname: "a"}}}}
	either := tiedTo(corev1.LabelHostname, "b")
	terms := &either.Spec.NodeAffinity.Required.NodeSelectorTerms
	*terms = append(*terms, tiedTo(corev1.LabelHostname, "a").Spec.NodeAffinity.Required.NodeSelectorTerms...)
	for name, test := range map[string]struct {
		volume *corev1.PersistentVolume
		want   string
	}{
		"its hostname is gone":          {tiedTo(corev1.LabelHostname, "b"), "b"},
		"its hostname is there":         {tiedTo(corev1.LabelHostname, "a"), ""},
		"a driver's node is gone":       {tiedTo("topology.topolvm.io/node", "b.example"), "b.example"},
		"the driver does not run there": {tiedTo("topology.topolvm.io/node", "a.example"), ""},
		"a zone without nodes":          {tiedTo(corev1.LabelTopologyZone, "z"), ""},
		"several nodes":                 {tiedTo(corev1.LabelHostname, "b", "a"), ""},
		"another term fits":             {either, ""},
		"no node affinity":              {&corev1.PersistentVolume{}, ""},
		"not read":                      {nil, ""},
	} {
		assert.Check(t, nodeGone(test.volume, nodes) == test.want, name)
	}
}
