package fleet

import (
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// takeUp gives a new StatefulSet the orphaned pods and their revisions. It returns the replica count that they need.
func (s *set) takeUp() int {
	room := 0
	for _, p := range s.sortedPods() {
		if p.loose && p.id.Pool == s.setName {
			p.set, p.loose = s, false
			room = max(room, p.id.Ordinal+1)
		}
	}
	s.revisions = slices.Clone(s.former[s.setName])
	delete(s.former, s.setName)
	return room
}

func (p *pod) claimNames() []string {
	var out []string
	for _, name := range planner.ClaimTemplatesOf(p.object) {
		out = append(out, name+"-"+p.id.Pod())
	}
	return out
}

// vanish also stops the StatefulSet's controller.
func (s *set) vanish() {
	s.spec.replicas, s.seen.replicas, s.seen.generation = 0, 0, 0
	delete(s.sets, s.setName)
	maps.DeleteFunc(s.objects, func(ref regions.ObjectRef, _ map[string]any) bool {
		return ref.Is("StatefulSet") && ref.Name == s.setName
	})
}

// collectorTime is the longest time that the garbage collector usually takes to orphan a StatefulSet's dependents.
const collectorTime = 3 * time.Second

// orphan simulates --cascade=orphan. The API server keeps the object until the garbage collector has finished.
func (s *set) orphan() {
	c := s.cluster
	object := setObject(s.object, s.spec.template, s.spec.replicas)
	metadata := maps.Clone(object["metadata"].(map[string]any))
	metadata["deletionTimestamp"], metadata["finalizers"] = c.now().UTC().Format(time.RFC3339), []any{"orphan"}
	object["metadata"] = metadata
	s.vanish()
	s.letGo()
	c.ending[s.setName] = object
	c.touch()
	s.collect()
}

func (s *set) collect() {
	c := s.cluster
	c.after(c.some(collectorTime), func() {
		if c.collectorAway {
			s.collect()
			return
		}
		delete(c.ending, s.setName)
		s.leaveRevisions()
		c.touch()
	})
}

func (s *set) letGo() {
	for _, p := range s.pods {
		p.loose = p.loose || p.set == s && !p.terminating
	}
}

// leaveRevisions leaves the ControllerRevisions for the next StatefulSet with the same name.
func (s *set) leaveRevisions() {
	if s.former == nil {
		s.former = map[string][]regions.Revision{}
	}
	s.former[s.setName] = s.revisions
}
