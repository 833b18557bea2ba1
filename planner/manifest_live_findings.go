package planner

import (
	"slices"

	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// deployedFindings computes the findings for the live objects. It does so on demand, because most manifests have no findings to compare.
type deployedFindings struct {
	state     *planState
	byCluster map[*targetCluster][]manifest.Finding
}

func (c deployedFindings) findingsIn(s *targetCluster) []manifest.Finding {
	found, known := c.byCluster[s]
	if known {
		return found
	}
	t, cluster := c.state.deployedTopology(s)
	for _, p := range s.pools {
		for _, w := range c.state.deployedWorkloads(s, p.name) {
			found = append(found, w.WithTopology(t, cluster).Findings()...)
		}
	}
	for _, o := range s.objects {
		found = append(found, manifest.CheckSchema(o.Live)...)
	}
	c.byCluster[s] = found
	return found
}

// deployedTopology returns the topology of the latest run, to compare the live objects with: against the new one, a changed storage.size
// would look like an existing override. It falls back to the new topology if none is recorded.
func (ps *planState) deployedTopology(s *targetCluster) (*regions.Topology, regions.Cluster) {
	if latest, found := regions.LatestTopology(ps.clusterStates, ps.Now); found {
		if t, problems := load.Parse([]byte(latest.Text), "topology.yaml"); len(problems.Errors()) == 0 {
			if c, has := t.ClusterByName(s.name); has {
				t.ProfileSource = ps.Topology.ProfileSource // a profile's directory is not recorded
				return t, c
			}
		}
	}
	return ps.Topology, s.spec
}

// isDeployed reports whether a fault is deployed in a cluster. A new or rebuilt StatefulSet may inherit one from its own cluster, or one
// that every other cluster has.
func (c deployedFindings) isDeployed(s *targetCluster, f manifest.Finding) bool {
	if f.IsListedIn(c.findingsIn(s)) {
		return true
	}
	if f.Kind != "StatefulSet" || len(c.state.deployedWorkloads(s, f.Name)) > 0 {
		return false
	}
	if slices.ContainsFunc(c.findingsIn(s), f.IsSameProblem) {
		return true
	}
	running := slices.DeleteFunc(slices.Clone(c.state.clusters), func(other *targetCluster) bool {
		return len(other.state.AllPods()) == 0 ||
			other.beingRemoved
	})
	lacksFault := func(other *targetCluster) bool { return !slices.ContainsFunc(c.findingsIn(other), f.IsSameProblem) }
	return len(running) > 0 && !slices.ContainsFunc(running, lacksFault)
}

// deployedWorkloads returns a StatefulSet with each pod template that its replicas run or last ran. It is empty for a new one.
func (ps *planState) deployedWorkloads(s *targetCluster, name string) []*manifest.Workload {
	p := ps.findPool(regions.ReplicaID{Cluster: s.name, Pool: name})
	if p == nil {
		return nil
	}
	var revisions []string
	var out []*manifest.Workload
	replicas := max(p.members, p.liveReplicas())
	if p.live != nil {
		replicas = max(replicas, 1) // a StatefulSet without replicas has a template too
	}
	for ordinal := range replicas {
		if revision := p.replicaRevision(ordinal); !slices.Contains(revisions, revision) {
			revisions = append(revisions, revision)
			if template := ps.revisionTemplate(p, revision); template != nil {
				out = append(out, ps.deployedWorkload(p, template, ps.liveObjects(s)))
			}
		}
	}
	return out
}

// replicaRevision returns the revision that a replica runs or, without a pod, the last one that all replicas ran.
func (p *pool) replicaRevision(ordinal int) string {
	if pod := p.findPod(ordinal); pod != nil {
		return pod.Revision
	}
	if p.live != nil {
		return p.live.CurrentRevision
	}
	return ""
}

// revisionTemplate returns the pod template of a revision. If that is gone, it returns the live or the recorded template, or nil.
func (ps *planState) revisionTemplate(p *pool, revision string) map[string]any {
	if p.live != nil {
		if at := slices.IndexFunc(p.live.Revisions, func(r regions.Revision) bool { return r.Name == revision }); at >= 0 {
			return p.live.Revisions[at].Template
		}
	}
	if object := findStatefulSetObject(p.cluster.objects, p.name); object != nil && object.Live != nil {
		return podTemplate(object.Live)
	}
	return ps.PreviousTemplates[p.cluster.name][p.name]
}

// deployedWorkload returns a pool's StatefulSet with a pod template, and with the live volume claim templates if there are any.
func (ps *planState) deployedWorkload(p *pool, template map[string]any, objects []map[string]any) *manifest.Workload {
	sts := p.cluster.desiredStatefulSet(p.name)
	if object := findStatefulSetObject(p.cluster.objects, p.name); object != nil && object.Live != nil {
		sts = object.Live
	}
	if sts == nil {
		return manifest.NewWorkload(ps.Topology, p.cluster.spec, nil, nil)
	}
	return manifest.NewWorkload(ps.Topology, p.cluster.spec, WithTemplate(sts, template), objects)
}

// liveObjects returns the objects of a cluster as they are now. Where one was not read, the desired object stands in for it.
func (ps *planState) liveObjects(s *targetCluster) []map[string]any {
	var out []map[string]any
	for _, o := range s.objects {
		// A live Secret's values are masked, so the desired one also stands in if it is the same.
		if o.Live != nil && (!o.Ref.IsBuiltinKind("Secret") || len(diffObjects(o.Live, o.After)) > 0) {
			out = append(out, o.Live)
		}
	}
	return slices.Concat(out, ps.ConfigMaps[s.name], s.desired)
}

// desiredObjects returns the objects of a cluster as they are after an apply.
func (ps *planState) desiredObjects(s *targetCluster) []map[string]any {
	return slices.Concat(s.desired, ps.ConfigMaps[s.name])
}

// ConfigMapsToRead returns, by cluster, the ConfigMaps that configure the database and are not in its overlay: those that users manage
// themselves, and earlier versions of generated ones. If the overlay was not compared, it also returns the overlay's own, which may have
// been edited. The caller reads them into Input.ConfigMaps. If any clusters are given, it omits the others.
func ConfigMapsToRead(in Input, clusters ...string) map[string][]string {
	in.ConfigMaps = nil
	ps, out := newPlanState(in), map[string][]string{}
	for _, p := range ps.everyPool() {
		s := p.cluster
		if s.isUnavailable() || s.beingRemoved || len(clusters) > 0 && !slices.Contains(clusters, s.name) {
			continue
		}
		desired := manifest.NewWorkload(ps.Topology, s.spec, s.desiredStatefulSet(p.name), s.desired)
		workloads := append(ps.deployedWorkloads(s, p.name), desired)
		if len(s.objects) == 0 && p.live != nil {
			for _, revision := range p.live.Revisions {
				if revision.Name == p.live.UpdateRevision || revision.Name == p.live.CurrentRevision {
					workloads = append(workloads, ps.deployedWorkload(p, revision.Template, nil))
				}
			}
		}
		for _, w := range workloads {
			for _, name := range append(w.MissingConfigMaps(), w.ReplacedScriptSources(desired)...) {
				if !slices.Contains(out[s.name], name) {
					out[s.name] = append(out[s.name], name)
				}
			}
		}
	}
	return out
}
