package planner

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/kustomize/scripts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// StaleConfig is a ConfigMap or Secret that has changed, or will change, while pods that use it keep running.
type StaleConfig struct {
	regions.ConfigUse
	Replicas []regions.ReplicaID `json:"replicas"`
	// Command restarts those replicas.
	Command string `json:"command"`
}

// String names the object, the replicas and the command.
func (c StaleConfig) String() string {
	replicas := formatReplicaCount(len(c.Replicas))
	if len(c.Replicas) == 1 {
		replicas = texts.SafeValue(c.Replicas[0].String())
	}
	object := texts.SafeValue(c.Kind) + " " + texts.SafeValue(c.Name)
	if c.MayReload {
		return fmt.Sprintf("the change of %s updates mounted files, but does not restart %s. Unless the database reloads them, run `%s`",
			object, replicas, c.Command)
	}
	return fmt.Sprintf("the change of %s has no effect in %s until a restart; run `%s`", object, replicas, c.Command)
}

// RecordedStaleConfig returns the objects that earlier runs changed, for the pods that have not been recreated since.
func RecordedStaleConfig(states []regions.ClusterState) []StaleConfig {
	return collectStaleConfig(states, func(state regions.ClusterState, pod regions.PodState) []regions.ConfigUse {
		return state.Stored.StaleConfig.ObjectsOf(pod)
	})
}

// collectStaleConfig groups the pods by the objects that they have not read.
func collectStaleConfig(states []regions.ClusterState,
	unread func(regions.ClusterState, regions.PodState) []regions.ConfigUse,
) []StaleConfig {
	users := map[regions.ConfigUse][]regions.ReplicaID{}
	for _, state := range states {
		for _, r := range lists.Filter(replicas.WithReadReplicas(state), replicas.Replica.IsLive) {
			for _, use := range unread(state, *r.Pod) {
				users[use] = append(users[use], r.ID)
			}
		}
	}
	var out []StaleConfig
	for use, ids := range users {
		scope := Restart{}
		if len(ids) == 1 {
			scope.Replica = ids[0]
		} else if len(ClustersOfReplicas(ids)) == 1 {
			scope.Cluster = ids[0].Cluster
		}
		out = append(out, StaleConfig{use, ids, restartCommand(scope.Scope())})
	}
	slices.SortFunc(out, func(a, b StaleConfig) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name), a.Replicas[0].Compare(b.Replicas[0]))
	})
	return out
}

// noteStaleConfig lists the ConfigMaps and Secrets whose changes, by this plan or an earlier run, need a restart that the plan does not
// make. A restart cannot be planned implicitly, because the database may reload the files.
func noteStaleConfig(ps *planState, b *planBuilder) {
	restarted, changed := map[regions.ReplicaID]bool{}, map[string]map[string][]regions.ConfigUse{}
	for _, step := range b.plan.Steps {
		for _, id := range step.restartedReplicas() {
			restarted[id] = true
		}
		if step.Payload.ChangedConfig != nil {
			changed[step.Cluster] = step.Payload.ChangedConfig
		}
	}
	for _, id := range b.plan.RemovedReplicas() {
		restarted[id] = true
	}
	b.plan.StaleConfig = collectStaleConfig(ps.clusterStates, func(state regions.ClusterState, pod regions.PodState) []regions.ConfigUse {
		if restarted[pod.ID] {
			return nil
		}
		return regions.MergeConfigUses(state.Stored.StaleConfig.ObjectsOf(pod), changed[state.Cluster][pod.ID.Pool])
	})
	for _, stale := range b.plan.StaleConfig {
		b.addNote(stale.String() + " [stale-config]")
	}
}

// changedConfigByPool returns, for each pool, the ConfigMaps and Secrets of which an apply changes a key that the pool's pods read. It
// returns nil if there are none.
func (ps *planState) changedConfigByPool(s *targetCluster) map[string][]regions.ConfigUse {
	changedKeys := s.changedConfigKeys()
	// Scaling changes the peer list, which is designed not to need a restart.
	delete(changedKeys, [2]string{"ConfigMap", regions.IdentityConfigMapName(ps.Topology.Metadata.Name)})
	delete(changedKeys, [2]string{"ConfigMap", scripts.Name(ps.Topology, ps.Profile.Scripts)}) // the replicas report what needs a restart
	if len(changedKeys) == 0 {
		return nil
	}
	var out map[string][]regions.ConfigUse
	seen := map[[2]string]bool{}
	for _, pod := range s.state.AllPods() {
		pool := pod.ID.Pool
		if seen[[2]string{pool, pod.Revision}] {
			continue
		}
		seen[[2]string{pool, pod.Revision}] = true
		template := templateOfPod(s.state, pod)
		if template == nil {
			template = podTemplate(s.desiredStatefulSet(pool))
		}
		for _, r := range manifest.ConfigReferencesOf(template) {
			if !slices.ContainsFunc(changedKeys[[2]string{r.Kind, r.Name}], r.ReadsKey) {
				continue
			}
			if out == nil {
				out = map[string][]regions.ConfigUse{}
			}
			out[pool] = regions.MergeConfigUses(out[pool], []regions.ConfigUse{r.ConfigUse})
		}
	}
	return out
}

// changedConfigKeys returns the keys that an apply adds, changes or removes, by the kind and name of each existing ConfigMap and Secret.
func (s *targetCluster) changedConfigKeys() map[[2]string][]string {
	out := map[[2]string][]string{}
	for _, o := range s.objects {
		if o.Live == nil || !o.Ref.IsBuiltinKind("ConfigMap") && !o.Ref.IsBuiltinKind("Secret") {
			continue
		}
		object := [2]string{o.Ref.Kind, o.Ref.Name}
		before, after := configEntries(comparableLiveObject(o)), configEntries(o.After)
		for _, key := range lists.SortedUnique(slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))) {
			if !equalValues(before[key], after[key]) {
				out[object] = append(out[object], key)
			}
		}
	}
	return out
}

func configEntries(object map[string]any) map[string]any {
	out := map[string]any{}
	for _, field := range []string{"data", "binaryData", "stringData"} {
		entries, _ := object[field].(map[string]any)
		maps.Copy(out, entries)
	}
	return out
}
