package simulator

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/simulator/judge"
	"quorate.dev/quorate/regions"
)

// InputBeforePlan reconstructs the deployment at the time a plan was saved, as far as the plan shows: the replica counts of that time,
// without the objects that the plan creates, and with placeholders for those that it changes. Empty clusters are omitted. It returns
// false if there were no replicas.
func InputBeforePlan(saved *planner.SavedPlan, in planner.Input) (planner.Input, bool) {
	topology := *in.Topology
	topology.Spec.Regions = slices.Clone(topology.Spec.Regions)
	if slices.ContainsFunc(saved.Steps, func(s planner.Step) bool { return s.Traits().SwitchesMode }) {
		topology.Spec.Network.Mode = regions.NetworkLoadBalancer
		if in.Topology.UsesLoadBalancers() {
			topology.Spec.Network.Mode = regions.NetworkFlat
		}
	}
	desired, replicas := map[string][]map[string]any{}, 0
	for i, region := range topology.Spec.Regions {
		var clusters []regions.Cluster
		for _, c := range region.Clusters {
			objects := objectsBeforePlan(c.Name, in.Desired[c.Name], saved.Objects)
			if !slices.ContainsFunc(objects, func(o map[string]any) bool { return !regions.IsKind(o, "Namespace") }) {
				continue
			}
			replicas += restoreReplicaCounts(&c, topology.ReadPool(), saved.Baseline)
			clusters, desired[c.Name] = append(clusters, c), objects
		}
		topology.Spec.Regions[i].Clusters = clusters
	}
	in.Topology, in.Desired, in.Observed, in.Offline = &topology, desired, nil, false
	return in, replicas > 0
}

// restoreReplicaCounts sets a cluster's replica counts to those in the basis, and returns their sum.
func restoreReplicaCounts(c *regions.Cluster, readPool string, basis planner.Baseline) int {
	at := slices.IndexFunc(basis.Clusters, func(b planner.ClusterBaseline) bool { return b.Name == c.Name })
	if at < 0 {
		return 0
	}
	sum, pools := 0, map[string]int{}
	c.ReadReplicas = 0
	for _, p := range basis.Clusters[at].Pools {
		if p.Name == readPool {
			c.ReadReplicas = p.Replicas
			continue
		}
		sum += p.Replicas
		pools[p.Name] = p.Replicas
	}
	if len(c.Pools) > 0 {
		c.Pools = pools
	} else {
		c.Replicas = sum
	}
	return sum
}

func objectsBeforePlan(cluster string, objects []map[string]any, changes []planner.ObjectChange) []map[string]any {
	var out []map[string]any
	for _, object := range objects {
		ref := planner.RefOf(object)
		at := slices.IndexFunc(changes, func(c planner.ObjectChange) bool { return c.Cluster == cluster && c.Object == ref })
		switch {
		case at >= 0 && changes[at].Action == planner.ActionCreate:
		case at >= 0 && changes[at].Action == planner.ActionUpdate:
			out = append(out, revertFieldChanges(object, changes[at].Fields))
		default:
			out = append(out, object)
		}
	}
	return out
}

// revertFieldChanges approximates an object before these fields changed. Only volume sizes and StorageClasses are exact.
func revertFieldChanges(object map[string]any, fields []planner.FieldChange) map[string]any {
	volumes, known := regions.VolumeTemplatesOf(object), 0
	for i := range volumes {
		for _, field := range fields {
			before, _ := field.Before.(string)
			switch strings.TrimPrefix(field.Path, fmt.Sprintf("spec.volumeClaimTemplates[%d].spec.", i)) {
			case "resources.requests.storage":
				volumes[i].Size, known = before, known+1
			case "storageClassName":
				volumes[i].Class, known = before, known+1
			}
		}
	}
	if object = regions.WithVolumeTemplates(object, volumes); known > 0 && known == len(fields) {
		return object
	}
	return withDummyChange(object)
}

// withDummyChange adds an annotation to the object. For a StatefulSet it goes on the pod template, so that it restarts the pods.
func withDummyChange(object map[string]any) map[string]any {
	path := []string{"metadata", "annotations"}
	if regions.IsKind(object, "StatefulSet") {
		path = []string{"spec", "template", "metadata", "annotations"}
	}
	out := maps.Clone(object)
	at := out
	for _, key := range path {
		inner, _ := at[key].(map[string]any)
		inner = maps.Clone(inner)
		if inner == nil {
			inner = map[string]any{}
		}
		at[key] = inner
		at = inner
	}
	at["quorate.dev/former"] = "true"
	return out
}

// AssumeSavedReplication gives the simulated database the replication rules that the real one reported when a plan was saved. It
// simulates only their voter counts, and how many voters they keep in one region, which it assumes to be any.
func AssumeSavedReplication(f *Simulator, in planner.Input, saved *planner.Plan) {
	f.mutateLocked(func() {
		db, hasDefaultRule := f.fakeDB.(*fakeCockroachDB)
		for _, rule := range saved.Goal.Replication {
			if !hasDefaultRule || rule.Of != in.Profile.Hooks.Replication.Default || votersInOneRegion(rule) > 0 {
				f.assumed.rules = append(f.assumed.rules, judge.Rule{Voters: rule.Voters, InHomeRegion: votersInOneRegion(rule)})
				continue
			}
			// The plan may change the default rule, so the database must really have it. Without data, its voters move at once.
			hasData := db.hasData
			db.voters, db.hasData = rule.Voters, false
			f.currentVoters()
			db.hasData = hasData
		}
	})
}

// votersInOneRegion returns the most voters that a rule's constraints may keep in one region.
func votersInOneRegion(rule regions.ReplicationRule) (most int) {
	if rule.OneRegion {
		return rule.Voters
	}
	if rule.Constraints == nil {
		return 0
	}
	for _, constraint := range slices.Concat(rule.Constraints.Sets...) {
		most = max(most, cmp.Or(constraint.Count, rule.Voters))
	}
	return most
}

// ClusterUIDs returns the UIDs that the clusters had when a plan was saved.
func ClusterUIDs(saved *planner.SavedPlan) map[string]string {
	out := map[string]string{}
	for _, c := range saved.Baseline.Clusters {
		out[c.Name] = c.UID
	}
	return out
}
