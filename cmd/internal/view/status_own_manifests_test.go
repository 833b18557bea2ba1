package view

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// statusWithOwnManifests returns the status of three ready voters under profile generic.
func statusWithOwnManifests(t *testing.T, record regions.StateConfigMap) *Status {
	t.Helper()
	topology, problems := load.Parse([]byte(`{apiVersion: quorate.dev/v1alpha1, kind: Topology, metadata: {name: db}, spec: {
  profile: generic, base: ./base, survive: {model: quorum-group}, regions: [{name: r1, clusters: [{name: c1, replicas: 1}]},
    {name: r2, clusters: [{name: c2, replicas: 1}]}, {name: r3, clusters: [{name: c3, replicas: 1}]}]}}`), "")
	assert.Assert(t, len(problems.Errors()) == 0, problems)
	var observed []planner.Observation
	for _, r := range topology.Replicas() {
		observed = append(observed, planner.Observation{Cluster: r.ID.Cluster, State: regions.ClusterState{
			Cluster: r.ID.Cluster, Stored: record,
			StatefulSets: []regions.StatefulSetState{{Name: "db", Replicas: 1, Partition: 1, Generation: 1, ObservedGeneration: 1}},
			Pods:         []regions.PodState{{ID: r.ID, UID: r.ID.Cluster, Phase: "Running", Ready: true, IPs: []string{"10.0.0.1"}}},
		}})
	}
	s := NewStatus(topology, observed, time.Unix(0, 0))
	s.evaluateCondition()
	return s
}

func TestStatusStatesConditionalSurvival(t *testing.T) {
	t.Parallel()
	s := statusWithOwnManifests(t, regions.StateConfigMap{})
	assert.Check(t, s.Conditional && s.FaultTolerance.Conditional)
	var out bytes.Buffer
	s.WriteText(&out, Style{})
	claims := 0
	for line := range strings.Lines(out.String()) {
		if strings.Contains(line, "tolerates the loss") || strings.Contains(line, "survive a") {
			claims++
			assert.Check(t, strings.Contains(line, s.FaultTolerance.Condition()), line)
		}
	}
	assert.Check(t, claims == 3, out.String())
}

func TestStatusWarnsAboutUnappliedSettings(t *testing.T) {
	t.Parallel()
	stale := func(uid string, mayReload bool) regions.StateConfigMap {
		objects := []regions.ConfigUse{{Kind: "ConfigMap", Name: "db", MayReload: mayReload}}
		return regions.StateConfigMap{StaleConfig: regions.StaleConfigPods{{Pod: "db-0", UID: uid, Objects: objects}}}
	}
	usual := statusWithOwnManifests(t, regions.StateConfigMap{}).State
	for name, test := range map[string]struct {
		record regions.StateConfigMap
		stale  int
		warns  bool
	}{
		"variable":        {stale("c2", false), 1, true},
		"mounted file":    {stale("c2", true), 1, false},
		"restarted since": {stale("previous", false), 0, false},
		"voting change":   {regions.StateConfigMap{Inventory: []regions.ObjectRef{{}}, NonVoting: regions.NonVotingPools{"db"}}, 0, true},
	} {
		s := statusWithOwnManifests(t, test.record)
		assert.Check(t, len(s.StaleConfig) == test.stale && (s.State != usual) == test.warns, "%s: %s", name, s.Sentence)
	}
}
