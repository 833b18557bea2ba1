package planner_test

import (
	"maps"
	"slices"

	"quorate.dev/quorate/regions"
)

// reconcileStatefulSets simulates the StatefulSet controller of one cluster, or of all if cluster is empty, until it converges. It follows
// stateful_set_control.go of Kubernetes 1.37 with maxUnavailable 1. A rollout caused by a partition that was left low is assumed to be
// slower than the plan's first steps.
func (e fakeEngine) reconcileStatefulSets(cluster string) {
	for name, k := range e.clusters {
		if cluster != "" && cluster != name {
			continue
		}
		for _, s := range k.statefulSets {
			for e.reconcileOnce(s) {
			}
			s.updateCurrentRevision()
		}
	}
}

// reconcileOnce makes one change and reports whether there may be more.
func (e fakeEngine) reconcileOnce(s *fakeStatefulSet) bool {
	for ordinal := range s.replicas {
		p := s.pods[ordinal]
		if p == nil {
			e.createPod(s, ordinal, 0)
			return true
		}
		if s.ordered && !p.ready {
			return false // OrderedReady waits for this pod
		}
	}
	// With Parallel pod management, unavailable outdated pods are deleted first.
	for _, unavailable := range []bool{true, false} {
		for ordinal := s.replicas - 1; ordinal >= s.partition; ordinal-- {
			p := s.pods[ordinal]
			if p.image == s.image || p.reason == "terminating" || p.ready == unavailable {
				continue
			}
			if p.ready && slices.ContainsFunc(slices.Collect(maps.Values(s.pods)), func(o *fakePod) bool { return !o.ready }) {
				return false // maxUnavailable is reached
			}
			e.createPod(s, ordinal, p.incarnation+1)
			return true
		}
	}
	return false
}

// createPod creates or replaces a pod. Image Z cannot be pulled.
func (e fakeEngine) createPod(s *fakeStatefulSet, ordinal, incarnation int) {
	image := s.image
	if ordinal < s.partition {
		image = s.current
	}
	p := &fakePod{image: image, ready: e.isBootstrapped(), incarnation: incarnation}
	if image == "Z" {
		p.ready, p.reason = false, "ImagePullBackOff"
	}
	s.pods[ordinal] = p
	s.pvcs = max(s.pvcs, ordinal+1)
}

// updateCurrentRevision completes the update once all pods are ready on the new template, even if there are no pods.
func (s *fakeStatefulSet) updateCurrentRevision() {
	for ordinal := range s.replicas {
		if p := s.pods[ordinal]; p == nil || !p.ready || p.image != s.image {
			return
		}
	}
	s.current = s.image
}

// isBootstrapped reports whether pods can become ready.
func (e fakeEngine) isBootstrapped() bool {
	if e.profile.Hooks.Init == nil || len(e.readyReplicas()) > 0 {
		return true
	}
	for _, k := range e.clusters {
		if d := k.state.Stored.Database; d.ClusterID != "" || d.Installed != "" {
			return true
		}
	}
	return false
}

func (e fakeEngine) recreatePod(id regions.ReplicaID) {
	s := e.clusters[id.Cluster].statefulSets[id.Pool]
	old := s.pods[id.Ordinal]
	if s.ordered {
		for ordinal := range id.Ordinal {
			e.recoverPods([]regions.ReplicaID{{Cluster: id.Cluster, Pool: id.Pool, Ordinal: ordinal}})
			if p := s.pods[ordinal]; p == nil || !p.ready {
				e.Fatalf("%s is deleted, and OrderedReady makes it only after pod %d is ready", id, ordinal)
			}
		}
	}
	e.createPod(s, id.Ordinal, old.incarnation+1)
}

// recoverPods makes the targets ready if they can recover without intervention. nil means all pods.
func (e fakeEngine) recoverPods(targets []regions.ReplicaID) {
	for cluster, k := range e.clusters {
		for pool, s := range k.statefulSets {
			for ordinal, p := range s.pods {
				id := regions.ReplicaID{Cluster: cluster, Pool: pool, Ordinal: ordinal}
				switch {
				case targets != nil && !slices.Contains(targets, id), p.image == "Z" && p.reason != "terminating":
				case p.reason == "terminating":
					e.createPod(s, ordinal, p.incarnation+1)
				case e.isBootstrapped():
					p.ready, p.reason = true, ""
				}
			}
		}
	}
}

// readyReplicas maps each ready replica to the incarnation of its pod.
func (e fakeEngine) readyReplicas() map[regions.ReplicaID]int {
	out := map[regions.ReplicaID]int{}
	for cluster, k := range e.clusters {
		for pool, s := range k.statefulSets {
			for ordinal, p := range s.pods {
				if p.ready {
					out[regions.ReplicaID{Cluster: cluster, Pool: pool, Ordinal: ordinal}] = p.incarnation
				}
			}
		}
	}
	return out
}

func (e fakeEngine) findPod(id regions.ReplicaID) *fakePod {
	if s := e.clusters[id.Cluster].statefulSets[id.Pool]; s != nil {
		return s.pods[id.Ordinal]
	}
	return nil
}
