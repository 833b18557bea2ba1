package regions

import (
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

func parseWithPools(settings string) (*Topology, Problems) {
	return Parse([]byte(`{apiVersion: quorate.dev/v1alpha1, kind: Topology, metadata: {name: db}, spec: {base: ./base, `+settings+`,
  regions: [{name: r1, clusters: [{name: c1, pools: {data: 2, meta: 1}}]}, {name: r2, clusters: [{name: c2, pools: {data: 2, meta: 1}}]},
    {name: r3, clusters: [{name: c3, pools: {data: 2, meta: 1}}]}]}}`), "")
}

const genericQuorumGroup = "profile: generic, survive: {model: quorum-group}"

func TestNonVotingPoolValidation(t *testing.T) {
	t.Parallel()
	const duringUpdates = "profile: generic, survive: {model: quorum-group, whileUpdating: region}"
	for settings, want := range map[string]string{
		genericQuorumGroup:                                    "pools-share-quorum",
		genericQuorumGroup + ", nonVotingPools: []":           "",
		genericQuorumGroup + ", nonVotingPools: [data]":       "",
		genericQuorumGroup + ", nonVotingPools: [date]":       "invalid-non-voting-pool",
		genericQuorumGroup + ", nonVotingPools: [data, data]": "invalid-non-voting-pool",
		genericQuorumGroup + ", nonVotingPools: [data, meta]": "invalid-non-voting-pool",
		duringUpdates + ", nonVotingPools: []":                "",
		duringUpdates + ", nonVotingPools: [data]":            "update-promise-not-kept",

		"profile: etcd, tls: {mode: disabled}, dns: {zone: db.example.com}, nonVotingPools: [data]": "not-for-profile",
	} {
		_, problems := parseWithPools(settings)
		var codes []string
		for _, p := range slices.Concat(problems.Errors(), problems.Warnings()) {
			if p.Code != "zones-not-declared" {
				codes = append(codes, p.Code)
			}
		}
		assert.Check(t, strings.Join(codes, " ") == want, "%s: %v", settings, problems)
	}
}

func TestNonVotingReplicasCountForNoQuorum(t *testing.T) {
	t.Parallel()
	topology, problems := parseWithPools(genericQuorumGroup + ", nonVotingPools: [data]")
	assert.Assert(t, len(problems.Errors()) == 0, problems)
	assert.Equal(t, topology.Spec.Survive.Voters, 3)
	assert.Check(t, !slices.ContainsFunc(AssignSeeds(topology, nil), func(id ReplicaID) bool { return id.Pool == "data" }))
	membership := func(up ...string) Membership {
		var states []ClusterState
		for _, c := range topology.OrderedClusters() {
			state := ClusterState{Cluster: c.Name}
			for _, r := range topology.declaredReplicasIn("", c) {
				ready := slices.Contains(up, r.ID.Pool) || slices.Contains(up, r.ID.String())
				state.Pods = append(state.Pods, PodState{ID: r.ID, Phase: "Running", Ready: ready})
			}
			states = append(states, state)
		}
		return ObservedMembership(topology, states, SurplusCountsAsMember)
	}
	onlyVoters := membership("meta")
	assert.Equal(t, onlyVoters.FaultTolerance().LargestTolerated(), FailureRegion)
	assert.Equal(t, len(onlyVoters.Down), 6) // they still need a repair
	assert.Check(t, !membership("data", "c1/meta-0").FaultTolerance().HasQuorum())
}

func TestSurvivalIsConditionalUnlessTheProfileListsMembers(t *testing.T) {
	t.Parallel()
	for settings, want := range map[string]bool{
		genericQuorumGroup: true, "profile: generic": false, "profile: etcd, tls: {mode: disabled}, dns: {zone: db.example.com}": false,
		"profile: cockroachdb, tls: {mode: disabled}, dns: {zone: db.example.com}": false,
	} {
		topology, problems := parseWithPools(settings)
		assert.Assert(t, len(problems.Errors()) == 0, problems)
		layout := DeclaredLayout(topology)
		assert.Check(t, layout.FaultTolerance(nil).Conditional == want, settings)
		layout.Replication = []ReplicationRule{{Voters: 3}, {Voters: 5}}
		assert.Check(t, layout.FaultTolerance(nil).Conditional == want, settings)
	}
}
