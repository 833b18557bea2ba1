package discover

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions/load"
)

func TestReplicaDistribution(t *testing.T) {
	for name, test := range map[string]struct {
		profile   string
		contexts  string // the first letter is the region; a context that ends in 0 has only one availability zone
		specified map[string]int
		uniform   bool
		want      []int
	}{
		"three regions":            {"etcd", "a1 b1 c1", nil, false, []int{2, 2, 1}},
		"five regions":             {"etcd", "a1 b1 c1 d1 e1", nil, false, []int{1, 1, 1, 1, 1}},
		"two clusters in a region": {"etcd", "a1 a2 b1 c1", nil, false, []int{1, 1, 2, 1}},
		"one zone":                 {"etcd", "a0 b1 c1", nil, false, []int{1, 2, 2}},
		"two regions":              {"etcd", "a1 a2 b1", nil, false, []int{3, 3, 3}},
		"too many clusters":        {"etcd", "a1 a2 b1 b2 c1 c2", nil, false, []int{3, 3, 3, 3, 3, 3}},
		"one specified":            {"etcd", "a1 b1 c1", map[string]int{"a1": 1}, false, []int{1, 2, 2}},
		"a majority specified":     {"etcd", "a1 b1 c1", map[string]int{"c1": 3}, false, []int{3, 3, 3}},
		"all specified":            {"etcd", "a1 b1 c1", map[string]int{"a1": 1, "b1": 1, "c1": 1}, false, []int{1, 1, 1}},
		"uniform":                  {"etcd", "a1 b1 c1", nil, true, []int{3, 3, 3}},
		"no recommendation":        {"cockroachdb", "a1 b1 c1", map[string]int{"b1": 4}, false, []int{3, 4, 3}},
		"large replica IDs":        {"generic", "a1 b1 c1", map[string]int{"a1": 11}, false, []int{11, 3, 3}},
	} {
		t.Run(name, func(t *testing.T) {
			facts := lists.Map(strings.Fields(test.contexts), func(context string) Facts {
				f := newClusterFacts(context, context[:1])
				if strings.HasSuffix(context, "0") {
					f.Nodes = f.Nodes[:1]
				}
				return f
			})
			p := Propose(newTestChoices(func(c *Choices) {
				c.Profile, c.Base, c.ContextReplicas, c.PreferProfileReplicas = test.profile, "./base", test.specified, !test.uniform
			}), facts, nil)
			assert.DeepEqual(t, lists.Map(p.Clusters, func(c ProposedCluster) int { return c.Replicas }), test.want)
			assert.Check(t, len(p.Problems.Errors()) == 0, "%v", p.Problems)
		})
	}
}

// With too few regions, the number of regions is the only error.
func TestRequiredLayoutSetsReplicas(t *testing.T) {
	p := Propose(newTestChoices(func(c *Choices) { c.Profile, c.PreferProfileReplicas = "postgres", true }),
		[]Facts{newClusterFacts("a1", "a"), newClusterFacts("b1", "b")}, nil)
	assert.DeepEqual(t, lists.Map(p.Clusters, func(c ProposedCluster) int { return c.Replicas }), []int{1, 1})
	assert.Equal(t, len(p.Problems.Errors()), 1, "%v", p.Problems)
}

func TestPostgresGetsSizedParameters(t *testing.T) {
	p := Propose(newTestChoices(func(c *Choices) { c.Profile, c.PreferProfileReplicas, c.Size = "postgres", true, "200Gi" }),
		[]Facts{newClusterFacts("a1", "a"), newClusterFacts("b1", "b"), newClusterFacts("c1", "c")}, nil)
	topology, problems := load.Parse(p.Text, "topology.yaml")
	assert.Equal(t, len(problems.Errors()), 0, "%v", problems)
	assert.Equal(t, topology.Spec.Resources.Requests["memory"], "16Gi")
	assert.DeepEqual(t, topology.Spec.Parameters, map[string]string{
		"shared_buffers": "4096MB", "effective_cache_size": "12288MB", "maintenance_work_mem": "819MB", "max_wal_size": "8192MB",
		"min_wal_size": "2048MB",
	})
}
