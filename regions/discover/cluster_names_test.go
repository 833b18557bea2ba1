package discover

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

func TestProposedClusterNamesFitTheMembersNames(t *testing.T) {
	facts := lists.Map([]string{"europe-west1", "us-east1", "asia-southeast1"}, func(region string) Facts {
		return newClusterFacts("gke_project_"+region+"_orders-database-production-main", region)
	})
	for _, length := range []int{4, 21, 35, 45, 52} {
		p := Propose(newTestChoices(func(c *Choices) {
			c.Name, c.Profile, c.Image, c.Replicas = strings.Repeat("n", length), "postgres", "example.com/postgres-patroni:17", 1
		}), facts, nil)
		topology, _ := load.Parse(p.Text, "topology.yaml")
		assert.Equal(t, len(lists.SortedUnique(regions.ClusterNames(topology))), len(facts))
		for _, r := range topology.Replicas() {
			assert.Check(t, len(r.ID.Pod()+"."+r.ID.Cluster) <= 63, "%s", r.ID)
			assert.Check(t, length > 4 || len(r.ID.Cluster) >= 39, "%s was shortened without need", r.ID)
		}
		for _, problem := range p.Problems {
			assert.Check(t, !strings.HasSuffix(problem.Path, "].name"), "%v", problem)
		}
	}
}
