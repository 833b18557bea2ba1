package planner_test

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Destroy waits only if nothing else blocks it, and its hint never suggests an apply.
func TestDestroyWaitsForTerminatingNamespace(t *testing.T) {
	t.Parallel()
	in := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal)).buildInput()
	assert.Equal(t, len(planner.DestroyWaitConditions(in)), 0)

	markNamespaceTerminating(&in.Observed[1])
	assert.Equal(t, len(planner.DestroyWaitConditions(in)), 1)
	p := planner.BuildDestroy(in, true)
	assert.DeepEqual(t, refusalCodes(p), []string{"silent-cluster"})
	assert.Assert(t, !strings.Contains(formatNotesAndRefusals(p), "quorate apply"), formatNotesAndRefusals(p))

	in.Observed[0].Unreachable = "connection refused"
	assert.Equal(t, len(planner.DestroyWaitConditions(in)), 0)
}

// After a recovery to one cluster, the credentials Secret exists but has no token.
func TestDestroyDeletesDNSCredentialsWithoutTokens(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		server regions.DNSServerState
		want   []string
	}{
		"running":             {regions.DNSServerState{Exists: true, Account: "uid"}, []string{"ConfigMap", "Secret"}},
		"interrupted destroy": {regions.DNSServerState{Account: "uid"}, []string{"ConfigMap", "Secret"}},
		"not installed":       {},
	} {
		in := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal)).buildInput()
		in.Observed[0].State.DNSServer = &tt.server
		p := planner.BuildDestroy(in, true)
		var kinds []string
		for _, change := range p.Objects {
			if ref := change.Object; ref.APIVersion == "v1" && ref.Name == regions.CredentialsSecretName(p.Deployment) {
				kinds = append(kinds, ref.Kind)
			}
		}
		assert.Equal(t, strings.Join(kinds, ","), strings.Join(tt.want, ","), name)
	}
}
