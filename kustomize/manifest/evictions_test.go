package manifest

import (
	"fmt"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// evictionCase is a deployment with one cluster per region, each with the same pools and PodDisruptionBudgets.
type evictionCase struct {
	spec, pools string
	clusters    int
	budgets     []string // specs
	want        string   // part of the note; empty if there is none
}

func (c evictionCase) check(t *testing.T) regions.Problems {
	t.Helper()
	text := "{apiVersion: quorate.dev/v1alpha1, kind: Topology, metadata: {name: db}, spec: {profile: generic, base: ./base, " + c.spec +
		", dns: {zone: db.internal}, regions: ["
	for i := range c.clusters {
		text += fmt.Sprintf("{name: r%d, clusters: [{name: c%[1]d, pools: {%s}}]},", i, c.pools)
	}
	topology, problems := load.Parse([]byte(text+"]}}"), "")
	assert.Assert(t, len(problems.Errors()) == 0, problems)
	built := map[string][]map[string]any{}
	for _, cluster := range topology.OrderedClusters() {
		var documents []string
		for _, pool := range topology.Pools(cluster) {
			documents = append(documents, fmt.Sprintf("{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: %s}, "+
				"spec: {template: {metadata: {labels: {app: db, pool: %[1]s}}}}}", pool.Name))
		}
		for _, spec := range c.budgets {
			documents = append(documents, "{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: db}, spec: {"+spec+"}}")
		}
		for _, document := range documents {
			var object map[string]any
			assert.NilError(t, yaml.Unmarshal([]byte(document), &object))
			built[cluster.Name] = append(built[cluster.Name], object)
		}
	}
	return CheckEvictions(topology, built)
}

func TestEvictionNote(t *testing.T) {
	const group, all = "survive: {model: quorum-group}", "selector: {matchLabels: {app: db}}, "
	ranges := func(voters int) string { return fmt.Sprintf("survive: {model: ranges, voters: %d}", voters) }
	one := []string{all + "maxUnavailable: 1"}
	perPool := []string{"selector: {matchLabels: {pool: a}}, maxUnavailable: 1", "selector: {matchLabels: {pool: b}}, maxUnavailable: 1"}
	for name, c := range map[string]evictionCase{
		"three members":         {group, "a: 1", 3, one, "2 replicas (such as c0/a-0, c1/a-0)"},
		"nine members":          {group, "a: 3", 3, one, ""},
		"six members":           {group, "a: 2", 3, one, "3 replicas"},
		"five voters of nine":   {ranges(5), "a: 3", 3, one, "3 replicas"},
		"seven voters of nine":  {ranges(7), "a: 3", 3, one, ""},
		"no quorum model":       {"survive: {model: none}", "a: 1", 3, nil, ""},
		"one cluster":           {group, "a: 3", 1, one, ""},
		"one replica":           {group, "a: 1", 1, one, "c0 alone"},
		"two unavailable":       {group, "a: 3", 3, []string{all + "maxUnavailable: 2"}, "5 replicas"},
		"percentage rounds up":  {group, "a: 3", 3, []string{all + "maxUnavailable: 34%"}, "5 replicas"},
		"minAvailable":          {group, "a: 3", 3, []string{all + "minAvailable: 1"}, "5 replicas"},
		"minAvailable, rounded": {group, "a: 3", 3, []string{all + "minAvailable: 34%"}, ""},
		"no eviction allowed":   {group, "a: 1", 3, []string{all + "maxUnavailable: 0"}, ""},
		"one budget, two pools": {group, "a: 2, b: 1", 3, one, ""},
		"a budget per pool":     {group, "a: 2, b: 1", 3, perPool, "5 replicas"},
		"overlapping budgets":   {group, "a: 1", 3, append(one, one...), ""},
		"no budget":             {group, "a: 3", 3, nil, "c0, c1, c2 have no PodDisruptionBudget"},
		"no budget, one region": {group, "a: 3", 1, nil, "c0 alone"},
		"non-voters need none":  {group + ", nonVotingPools: [b]", "a: 3, b: 5", 3, perPool[:1], ""},
	} {
		t.Run(name, func(t *testing.T) {
			notes := c.check(t)
			if c.want == "" {
				assert.Assert(t, cmp.Len(notes, 0))
				return
			}
			assert.Assert(t, cmp.Len(notes.Notes(), 1))
			assert.Equal(t, notes[0].Code, load.CodeDrainsLoseQuorum)
			assert.Assert(t, strings.Contains(notes[0].Message, c.want), notes[0].Message)
		})
	}
}
