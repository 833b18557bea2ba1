package edit

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// Change is a change to one replica count.
type Change struct {
	Cluster string `json:"cluster"`
	// Pool is a key of the cluster's pools, the pool of its read replicas, or empty for its replicas field.
	Pool string `json:"pool,omitempty"`
	// ReadReplicas is set if the change is to the cluster's readReplicas field.
	ReadReplicas bool `json:"readReplicas,omitempty"`

	Before int `json:"before"` // 0 if unset
	After  int `json:"after"`
}

// String returns <cluster>[/<pool>]: <before> → <after>.
func (c Change) String() string {
	return fmt.Sprintf("%s: %d → %d", c.targetName(), c.Before, c.After)
}

func (c Change) targetName() string {
	if c.Pool == "" {
		return c.Cluster
	}
	return c.Cluster + "/" + c.Pool
}

// Resolve resolves targets of the form REGION=N, CLUSTER=N, REGION/POOL=N or CLUSTER/POOL=N against a topology, which need not be valid.
// A region's count is distributed over its clusters. Changes, including no-ops, are in file order. The error lists all invalid targets.
func Resolve(t *regions.Topology, targets []string) ([]Change, error) {
	var problems []error
	targetByName := map[string]string{}
	var out []Change
	for _, text := range targets {
		changes, err := resolveTarget(t, text)
		problems = append(problems, err)
		for _, c := range changes {
			if other, twice := targetByName[c.targetName()]; twice {
				problems = append(problems, fmt.Errorf("%s and %s both set the replica count of %s: remove one of them", other, text,
					c.targetName()))
				continue
			}
			targetByName[c.targetName()] = text
			out = append(out, c)
		}
	}
	if err := errors.Join(problems...); err != nil {
		return nil, err
	}
	slices.SortStableFunc(out, func(a, b Change) int {
		return cmp.Or(cmp.Compare(clusterFileIndex(t, a.Cluster), clusterFileIndex(t, b.Cluster)), strings.Compare(a.Pool, b.Pool))
	})
	return out, nil
}

func resolveTarget(t *regions.Topology, text string) ([]Change, error) {
	name, number, ok := strings.Cut(text, "=")
	if !ok || name == "" {
		return nil, fmt.Errorf("%q is not a valid scale target: use REGION=N or CLUSTER=N, such as use1=5", text)
	}
	count, err := strconv.ParseUint(number, 10, 31)
	if err != nil {
		return nil, fmt.Errorf("%s: %q is not a valid replica count: use an integer of 0 or more", text, number)
	}
	name, pool, named := strings.Cut(name, "/")
	if named && pool == "" {
		return nil, fmt.Errorf("%s: the pool name is missing after the /", text)
	}
	clusters := clustersNamed(t, name)
	if len(clusters) == 0 {
		return nil, fmt.Errorf("%s: no region or cluster is named %q (%s)", text, name, texts.SuggestName(name, regionAndClusterNames(t)))
	}
	if clusters = withoutReadOnlyClusters(t, clusters, pool); len(clusters) == 0 {
		return nil, fmt.Errorf("%s: %s has only read replicas. %s", text, name, readOnlyScaleHint(t, name, count))
	}
	var changes []Change
	var problems []error
	for _, c := range clusters {
		change, err := currentReplicaCount(t, c, pool)
		problems = append(problems, err)
		changes = append(changes, change)
	}
	if err := errors.Join(problems...); err != nil {
		return nil, fmt.Errorf("%s: %w", text, err)
	}
	return distributeReplicas(changes, int(count)), nil
}

func readOnlyScaleHint(t *regions.Topology, name string, count uint64) string {
	if count == 0 { // a cluster without any replica is invalid
		return "To remove all of them, remove " + name + " from the topology file, and run `quorate plan`"
	}
	return fmt.Sprintf("To scale them, use %s/%s=%d. To add a voting member instead, use %s/%s=1",
		name, t.ReadPool(), count, name, t.Metadata.Name)
}

// withoutReadOnlyClusters omits the clusters that would get their first member, unless the target has no others and names the pool.
func withoutReadOnlyClusters(t *regions.Topology, clusters []regions.Cluster, pool string) []regions.Cluster {
	others := slices.DeleteFunc(slices.Clone(clusters), regions.Cluster.HasOnlyReadReplicas)
	if t.ReadPool() == "" || t.IsReadPool(pool) || pool != "" && len(others) == 0 {
		return clusters
	}
	return others
}

// clustersNamed returns a region's clusters in file order, or the named cluster.
func clustersNamed(t *regions.Topology, name string) []regions.Cluster {
	for _, r := range t.Spec.Regions {
		if r.Name == name {
			return r.Clusters
		}
		for _, c := range r.Clusters {
			if c.Name == name {
				return []regions.Cluster{c}
			}
		}
	}
	return nil
}

func regionAndClusterNames(t *regions.Topology) []string {
	var out []string
	for _, r := range t.Spec.Regions {
		out = append(out, r.Name)
		for _, c := range r.Clusters {
			out = append(out, c.Name)
		}
	}
	return out
}

func clusterFileIndex(t *regions.Topology, cluster string) int {
	return slices.Index(regionAndClusterNames(t), cluster)
}

// currentReplicaCount returns a Change with Before set. The pool name is optional if the cluster has one pool. Without a pools field,
// that pool is named after the deployment.
func currentReplicaCount(t *regions.Topology, c regions.Cluster, pool string) (Change, error) {
	change := Change{Cluster: c.Name, Before: c.Replicas}
	if t.IsReadPool(pool) {
		return Change{Cluster: c.Name, Pool: pool, ReadReplicas: true, Before: c.ReadReplicas}, nil
	}
	if len(c.Pools) == 0 {
		if own := t.Metadata.Name; pool != "" && pool != own {
			known := lists.Difference([]string{own, t.ReadPool()}, []string{""})
			return change, fmt.Errorf("cluster %s has no pool %q (%s)", c.Name, pool, texts.SuggestName(pool, known))
		}
		return change, nil
	}
	names := lists.Map(t.Pools(c), func(p regions.PoolSize) string { return p.Name })
	slices.Sort(names)
	switch {
	case pool == "" && len(names) > 1:
		return change, fmt.Errorf("cluster %s has several pools: use %s/POOL=N, where POOL is one of %s", c.Name, c.Name,
			strings.Join(names, ", "))
	case pool == "":
		pool = names[0]
	case !slices.Contains(names, pool):
		return change, fmt.Errorf("cluster %s has no pool %q (%s)", c.Name, pool, texts.SuggestName(pool, names))
	}
	change.Pool, change.Before = pool, c.Pools[pool]
	return change, nil
}

// distributeReplicas brings the clusters to total replicas as evenly as possible, without moving replicas between them. It adds to the
// first smallest cluster and removes from the last largest.
func distributeReplicas(changes []Change, total int) []Change {
	if len(changes) == 1 {
		changes[0].After = total
		return changes
	}
	sum := 0
	for i := range changes {
		changes[i].After = max(0, changes[i].Before)
		sum += changes[i].After
	}
	if total > maxDistributedReplicas {
		changes[0].After += total - sum // invalid anyway; validation reports it once
		return changes
	}
	for ; sum < total; sum++ {
		changes[indexWithFewestReplicas(changes)].After++
	}
	for ; sum > total; sum-- {
		changes[indexWithMostReplicas(changes)].After--
	}
	return changes
}

// maxDistributedReplicas exceeds what any valid topology can have (too-many-replicas).
const maxDistributedReplicas = 100_000

func indexWithFewestReplicas(changes []Change) int {
	best := 0
	for i, c := range changes {
		if c.After < changes[best].After {
			best = i
		}
	}
	return best
}

func indexWithMostReplicas(changes []Change) int {
	best := 0
	for i, c := range changes {
		if c.After >= changes[best].After {
			best = i
		}
	}
	return best
}
