package planner_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func TestRestoreIntoNewClustersAnnouncesTheCA(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		ca            planner.CA
		resumed, want bool
	}{
		"no CA":                         {want: true},
		"the Secret was restored":       {ca: planner.CA{Retained: "pem"}},
		"an earlier attempt created it": {ca: planner.CA{Retained: "pem"}, resumed: true, want: true},
		"resumed with a saved CA":       {ca: planner.CA{Retained: "pem", Supplied: true}, resumed: true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newRecoveryFixture(t, "etcd", threeMemberLayout)
			f.in.Topology = new(*f.in.Topology)
			f.in.Topology.Spec.TLS.Mode = "builtin"
			f.requestRestore()
			for _, cluster := range f.remainingClusters() {
				f.emptyCluster(cluster)
			}
			if c.resumed {
				f.recordRestore(regions.RestoreSwitching)
				f.state("euw1").Stored.Restore.NewCA = true
			}
			f.in.CA, f.in.CA.WasRead = c.ca, true
			assert.DeepEqual(t, f.distinctRefusalCodes(), []string{})
			assert.Equal(t, f.buildPlan().Recovery.NewCA, c.want)
		})
	}
}
