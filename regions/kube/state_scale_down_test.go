package kube

import (
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
)

func TestStateRoundTripsScaleDownApprovals(t *testing.T) {
	t.Parallel()
	const stored = `{
 "format_version": "1.0",
 "protected": true,
 "approved_replicas": [
  "use1/bank-3"
 ],
 "approved_clusters": [
  "euw1"
 ]
}`
	want := regions.ScaleInRecord{}.WithUpdate(regions.ScaleInUpdate{
		Protection: regions.ScaleInProtectionEnabled, Clusters: []string{"euw1"},
		Replicas: []regions.ReplicaID{{Cluster: "use1", Pool: "bank", Ordinal: 3}},
	})
	data, err := encodeState(regions.StateConfigMap{ScaleIn: want}, nil)
	assert.NilError(t, err)
	assert.Equal(t, data["scale-in.json"], stored)
	record, err := stateStore{&connection{name: "use1"}}.decodeState(&corev1.ConfigMap{Data: data})
	assert.NilError(t, err)
	assert.DeepEqual(t, record.ScaleIn, want)

	record.ScaleIn = want.WithUpdate(regions.ScaleInUpdate{Protection: regions.ScaleInProtectionDisabled})
	data, err = encodeState(record, data)
	assert.NilError(t, err)
	assert.Equal(t, data["scale-in.json"], "")
}
