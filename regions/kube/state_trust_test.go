package kube

import (
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
)

func TestStateRoundTripsTrustedCAs(t *testing.T) {
	t.Parallel()
	stored := map[string]string{
		"inventory.json": "[]", "clusters.json": "{\n \"use1\": \"uid\"\n}", "database.json": "{\n \"clusterID\": \"id\"\n}",
		"trust.json": "{\n \"trusted\": \"PEM\",\n \"unproven\": \"run\"\n}",
	}
	r := stateStore{&connection{name: "use1"}}
	record, err := r.decodeState(&corev1.ConfigMap{Data: stored})
	assert.NilError(t, err)
	assert.DeepEqual(t, record.Trust, regions.TrustRecord{Trusted: "PEM", Unproven: "run"})
	again, err := encodeState(record, map[string]string{})
	assert.NilError(t, err)
	assert.DeepEqual(t, again, stored)
}
