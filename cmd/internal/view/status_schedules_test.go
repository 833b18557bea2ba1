package view

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/diskusage"
	"quorate.dev/quorate/regions"
)

func TestUnknownQuotaUsageIsAWarningAboutTheReplica(t *testing.T) {
	t.Parallel()
	id, other := regions.ReplicaID{Cluster: "a", Pool: "db"}, regions.ReplicaID{Cluster: "b", Pool: "db"}
	s := &Status{DiskUsage: &diskusage.Report{Unknown: []diskusage.MissingUsage{
		{Kind: diskusage.KindQuota, Replicas: []regions.ReplicaID{id}}, {Kind: diskusage.KindDisk, Replicas: []regions.ReplicaID{other}},
	}}}
	assert.Check(t, s.WarningAbout(id) != "")
	assert.Equal(t, s.WarningAbout(other), "")
}
