package planner

import (
	"slices"

	"quorate.dev/quorate/internal/manifest"
	"quorate.dev/quorate/regions"
)

// deployedFaults computes the findings for the live objects. It does so on demand, because most manifests have no findings to compare.
type deployedFaults struct {
	pic    *picture
	bySite map[*site][]manifest.Finding
}

func (c deployedFaults) in(s *site) []manifest.Finding {
	found, known := c.bySite[s]
	if known {
		return found
	}
	t, cluster := c.pic.deployedTopology(s)
	for _, p := range s.pools {
		for _, w := range c.pic.deployedWorkloads(s, p.name) {
			found = append(found, w.Under(t, cluster).Findings()...)
		}
	}
	for _, o := range s.objects {
		found = append(found, manifest.CheckSchema(o.Live)...)
	}
	c.bySite[s] = found
	return found
}

// deployedTopology returns the topology of the latest run, to compare the live objects with: against the new one, a changed storage.size
// would look like an existing override. It falls back to the new topology if none is recorded.
func (pic *picture) deployedTopology(s *site) (*regions.Topology, regions.Cluster) {
	if latest, found := regions.LatestTopology(pic.answers, pic.Now); found {
		if t, problems := regions.Parse([]byte(latest.Text), "topology.yaml"); len(problems.Errors()) == 0 {
			if c, has := t.ClusterByName(s.name); has {
				return t, c
			}
		}
	}
	return pic.Topology, s.cluster
}

// has reports whether a fault is deployed in a cluster. A new or rebuilt StatefulSet may inherit one from its own cluster, or one
// that every other cluster has.
func (c deployedFaults) has(s *site, f manifest.Finding) bool {
	if f.In(c.in(s)) {
		return true
	}
	if f.Kind != "StatefulSet" || len(c.pic.deployedWorkloads(s, f.Name)) > 0 {
		return false
	}
	if slices.ContainsFunc(c.in(s), f.SameFault) {
		return true
	}
	running := slices.DeleteFunc(slices.Clone(c.pic.sites), func(other *site) bool { return len(other.state.Pods) == 0 || other.leaves })
	lacksFault := func(other *site) bool { return !slices.ContainsFunc(c.in(other), f.SameFault) }
	return len(running) > 0 && !slices.ContainsFunc(running, lacksFault)
}

// deployedWorkloads returns a StatefulSet with each pod template that its replicas run or last ran. It is empty for a new one.
func (pic *picture) deployedWorkloads(s *site, name string) []*manifest.Workload {
	p := pic.findPool(regions.ReplicaID{Cluster: s.name, Pool: name})
	if p == nil {
		return nil
	}
	var revisions []string
	var out []*manifest.Workload
	replicas := max(p.members, p.replicas())
	if p.live != nil {
		replicas = max(replicas, 1) // a StatefulSet without replicas has a template too
	}
	for ordinal := range replicas {
		if revision := p.replicaRevision(ordinal); !slices.Contains(revisions, revision) {
			revisions = append(revisions, revision)
			if template := pic.revisionTemplate(p, revision); template != nil {
				out = append(out, pic.deployedWorkload(p, template, pic.liveObjects(s)))
			}
		}
	}
	return out
}

// replicaRevision returns the revision that a replica runs or, without a pod, the last one that all replicas ran.
func (p *pool) replicaRevision(ordinal int) string {
	if pod := p.pod(ordinal); pod != nil {
		return pod.Revision
	}
	if p.live != nil {
		return p.live.CurrentRevision
	}
	return ""
}

// revisionTemplate returns the pod template of a revision. If that is gone, it returns the live or the recorded template, or nil.
func (pic *picture) revisionTemplate(p *pool, revision string) map[string]any {
	if p.live != nil {
		if at := slices.IndexFunc(p.live.Revisions, func(r regions.Revision) bool { return r.Name == revision }); at >= 0 {
			return p.live.Revisions[at].Template
		}
	}
	if object := findSetObject(p.site.objects, p.name); object != nil && object.Live != nil {
		return podTemplate(object.Live)
	}
	return pic.Former[p.site.name][p.name]
}

// deployedWorkload returns a pool's StatefulSet with a pod template, and with the live volume claim templates if there are any.
func (pic *picture) deployedWorkload(p *pool, template map[string]any, objects []map[string]any) *manifest.Workload {
	set := p.site.desiredSet(p.name)
	if object := findSetObject(p.site.objects, p.name); object != nil && object.Live != nil {
		set = object.Live
	}
	if set == nil {
		return manifest.NewWorkload(pic.Topology, p.site.cluster, nil, nil)
	}
	return manifest.NewWorkload(pic.Topology, p.site.cluster, WithTemplate(set, template), objects)
}

// liveObjects returns the objects of a cluster as they are now. Where one was not read, the desired object stands in for it.
func (pic *picture) liveObjects(s *site) []map[string]any {
	var out []map[string]any
	for _, o := range s.objects {
		if o.Live != nil {
			out = append(out, o.Live)
		}
	}
	return slices.Concat(out, pic.desiredObjects(s))
}

// desiredObjects returns the objects of a cluster as they are after an apply.
func (pic *picture) desiredObjects(s *site) []map[string]any {
	return slices.Concat(s.desired, pic.ConfigMaps[s.name])
}

// ConfigMapsToRead returns, by cluster, the ConfigMaps that configure the database and are not in its overlay: those that users manage
// themselves, and earlier versions of generated ones. The caller reads them into Input.ConfigMaps.
func ConfigMapsToRead(in Input) map[string][]string {
	in.ConfigMaps = nil
	pic, out := newPicture(in), map[string][]string{}
	for _, p := range pic.pools() {
		s := p.site
		if s.away() || s.leaves {
			continue
		}
		desired := manifest.NewWorkload(pic.Topology, s.cluster, s.desiredSet(p.name), s.desired)
		for _, w := range append(pic.deployedWorkloads(s, p.name), desired) {
			for _, name := range w.MissingConfigMaps() {
				if !slices.Contains(out[s.name], name) {
					out[s.name] = append(out[s.name], name)
				}
			}
		}
	}
	return out
}
