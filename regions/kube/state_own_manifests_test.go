package kube

import (
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
)

func TestStateRoundTripsNonVotingPoolsAndStaleConfig(t *testing.T) {
	t.Parallel()
	want := regions.StateConfigMap{
		LeaderRegions: regions.LeaderRegions{"west"},
		NonVoting:     regions.NonVotingPools{"cache"},
		StaleConfig: regions.StaleConfigPods{
			{Pod: "db-0", UID: "one", Objects: []regions.ConfigUse{{Kind: "Secret", Name: "db", MayReload: true}}},
		},
	}
	data, err := encodeState(want, nil)
	assert.NilError(t, err)
	assert.Equal(t, data["leader-regions.json"], "{\n \"format_version\": \"1.0\",\n \"regions\": [\n  \"west\"\n ]\n}")
	assert.Equal(t, data["non-voting.json"], "{\n \"format_version\": \"1.0\",\n \"pools\": [\n  \"cache\"\n ]\n}")
	assert.Equal(t, data["stale-config.json"], `{
 "format_version": "1.0",
 "pods": [
  {
   "pod": "db-0",
   "uid": "one",
   "objects": [
    {
     "kind": "Secret",
     "name": "db",
     "may_reload": true
    }
   ]
  }
 ]
}`)
	got, err := stateStore{&connection{name: "use1"}}.decodeState(&corev1.ConfigMap{Data: data})
	assert.NilError(t, err)
	assert.DeepEqual(t, got.LeaderRegions, want.LeaderRegions)
	assert.DeepEqual(t, got.NonVoting, want.NonVoting)
	assert.DeepEqual(t, got.StaleConfig, want.StaleConfig)

	data, err = encodeState(regions.StateConfigMap{}, data)
	assert.NilError(t, err)
	assert.Equal(t, data["non-voting.json"]+data["stale-config.json"], "")
}
