package planner_test

import (
	"maps"
	"slices"

	"quorate.dev/quorate/regions"
)

// reconcileAll simulates the StatefulSet controller of one cluster, or of all if cluster is empty, until it converges. It follows
// stateful_set_control.go of Kubernetes 1.37 with maxUnavailable 1. A rollout caused by a partition that was left low is assumed to be
// slower than the plan's first steps.
func (e engine) reconcileAll(cluster string) {
	for name, k := range e.clusters {
		if cluster != "" && cluster != name {
			continue
		}
		for _, s := range k.sets {
			for e.reconcile(s) {
			}
			s.complete()
		}
	}
}

// reconcile makes one change and reports whether there may be more.
func (e engine) reconcile(s *set) bool {
	for ordinal := range s.replicas {
		p := s.pods[ordinal]
		if p == nil {
			e.create(s, ordinal, 0)
			return true
		}
		if s.ordered && !p.up {
			return false // OrderedReady waits for this pod
		}
	}
	// With Parallel pod management, unavailable outdated pods are deleted first.
	for _, unavailable := range []bool{true, false} {
		for ordinal := s.replicas - 1; ordinal >= s.partition; ordinal-- {
			p := s.pods[ordinal]
			if p.image == s.image || p.why == "terminating" || p.up == unavailable {
				continue
			}
			if p.up && slices.ContainsFunc(slices.Collect(maps.Values(s.pods)), func(o *pod) bool { return !o.up }) {
				return false // maxUnavailable is reached
			}
			e.create(s, ordinal, p.born+1)
			return true
		}
	}
	return false
}

// create creates or replaces a pod. Image Z cannot be pulled.
func (e engine) create(s *set, ordinal, born int) {
	image := s.image
	if ordinal < s.partition {
		image = s.current
	}
	p := &pod{image: image, up: e.founded(), born: born}
	if image == "Z" {
		p.up, p.why = false, "ImagePullBackOff"
	}
	s.pods[ordinal] = p
	s.claims = max(s.claims, ordinal+1)
}

// complete completes the update once all pods are ready on the new template, even if there are no pods.
func (s *set) complete() {
	for ordinal := range s.replicas {
		if p := s.pods[ordinal]; p == nil || !p.up || p.image != s.image {
			return
		}
	}
	s.current = s.image
}

// founded reports whether pods can become ready.
func (e engine) founded() bool {
	if e.profile.Hooks.Init == nil || len(e.serving()) > 0 {
		return true
	}
	for _, k := range e.clusters {
		if d := k.state.Record.Database; d.ClusterID != "" || d.Installed != "" {
			return true
		}
	}
	return false
}

func (e engine) delete(id regions.ReplicaID) {
	s := e.clusters[id.Cluster].sets[id.Pool]
	old := s.pods[id.Ordinal]
	if s.ordered {
		for ordinal := range id.Ordinal {
			e.heal([]regions.ReplicaID{{Cluster: id.Cluster, Pool: id.Pool, Ordinal: ordinal}})
			if p := s.pods[ordinal]; p == nil || !p.up {
				e.Fatalf("%s is deleted, and OrderedReady makes it only after pod %d is ready", id, ordinal)
			}
		}
	}
	e.create(s, id.Ordinal, old.born+1)
}

// heal makes the targets ready if they can recover without intervention. nil means all pods.
func (e engine) heal(targets []regions.ReplicaID) {
	for cluster, k := range e.clusters {
		for pool, s := range k.sets {
			for ordinal, p := range s.pods {
				id := regions.ReplicaID{Cluster: cluster, Pool: pool, Ordinal: ordinal}
				switch {
				case targets != nil && !slices.Contains(targets, id), p.image == "Z" && p.why != "terminating":
				case p.why == "terminating":
					e.create(s, ordinal, p.born+1)
				case e.founded():
					p.up, p.why = true, ""
				}
			}
		}
	}
}

// serving maps each ready replica to the incarnation of its pod.
func (e engine) serving() map[regions.ReplicaID]int {
	out := map[regions.ReplicaID]int{}
	for cluster, k := range e.clusters {
		for pool, s := range k.sets {
			for ordinal, p := range s.pods {
				if p.up {
					out[regions.ReplicaID{Cluster: cluster, Pool: pool, Ordinal: ordinal}] = p.born
				}
			}
		}
	}
	return out
}

func (e engine) pod(id regions.ReplicaID) *pod {
	if s := e.clusters[id.Cluster].sets[id.Pool]; s != nil {
		return s.pods[id.Ordinal]
	}
	return nil
}
