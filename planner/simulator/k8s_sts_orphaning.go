package simulator

import (
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// adoptOrphans gives a new StatefulSet the orphaned pods and their revisions. It returns the replica count that they need.
func (s *fakeStatefulSet) adoptOrphans() int {
	replicas := 0
	for _, p := range s.sortedPods() {
		if p.orphaned && p.id.Pool == s.setName {
			p.fakeStatefulSet, p.orphaned = s, false
			replicas = max(replicas, p.id.Ordinal+1)
		}
	}
	s.revisions = slices.Clone(s.orphanedRevisions[s.setName])
	delete(s.orphanedRevisions, s.setName)
	return replicas
}

func (p *fakePod) pvcNames() []string {
	return lists.Map(planner.PVCTemplateNames(p.object), func(name string) string { return name + "-" + p.id.Pod() })
}

// removeFromCluster also stops the StatefulSet's controller.
func (s *fakeStatefulSet) removeFromCluster() {
	s.spec.replicas, s.observedSpec.replicas, s.observedSpec.generation = 0, 0, 0
	delete(s.statefulSets, s.setName)
	maps.DeleteFunc(s.objects, func(ref regions.ObjectRef, _ map[string]any) bool {
		return ref.IsBuiltinKind("StatefulSet") && ref.Name == s.setName
	})
}

// garbageCollectorDelay is the longest time that the garbage collector usually takes to orphan a StatefulSet's dependents.
const garbageCollectorDelay = 3 * time.Second

// deleteOrphaningPods simulates --cascade=orphan. The API server keeps the object until the garbage collector has finished.
func (s *fakeStatefulSet) deleteOrphaningPods() {
	c := s.fakeCluster
	object := withTemplateAndReplicas(s.object, s.spec.template, s.spec.replicas)
	metadata := maps.Clone(object["metadata"].(map[string]any))
	metadata["deletionTimestamp"], metadata["finalizers"] = c.sim.now().UTC().Format(time.RFC3339), []any{"orphan"}
	object["metadata"] = metadata
	s.removeFromCluster()
	s.orphanPods()
	c.terminatingSets[s.setName] = object
	c.recordChange()
	s.scheduleGarbageCollection()
}

func (s *fakeStatefulSet) scheduleGarbageCollection() {
	c := s.fakeCluster
	c.runAfter(c.sim.randomDelay(garbageCollectorDelay), func() {
		if c.gcStopped {
			s.scheduleGarbageCollection()
			return
		}
		delete(c.terminatingSets, s.setName)
		s.orphanRevisions()
		c.recordChange()
	})
}

func (s *fakeStatefulSet) orphanPods() {
	for _, p := range s.pods {
		p.orphaned = p.orphaned || p.fakeStatefulSet == s && !p.terminating
	}
}

// orphanRevisions leaves the ControllerRevisions for the next StatefulSet with the same name.
func (s *fakeStatefulSet) orphanRevisions() {
	if s.orphanedRevisions == nil {
		s.orphanedRevisions = map[string][]regions.Revision{}
	}
	s.orphanedRevisions[s.setName] = s.revisions
}
