package fleet

import (
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// takeUp gives a new set the pods that run without one, and their revisions. It returns how many replicas it needs for them.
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

// claimNames are the volume claims that the pod mounts.
func (p *pod) claimNames() []string {
	var out []string
	for _, name := range planner.ClaimTemplatesOf(p.object) {
		out = append(out, name+"-"+p.id.Pod())
	}
	return out
}

// vanish takes a set away. Its controller does nothing any more.
func (s *set) vanish() {
	s.spec.replicas, s.seen.replicas, s.seen.generation = 0, 0, 0
	delete(s.sets, s.setName)
	maps.DeleteFunc(s.objects, func(ref regions.ObjectRef, _ map[string]any) bool {
		return ref.Is("StatefulSet") && ref.Name == s.setName
	})
}

// collectorTime is the longest time that the garbage collector usually takes to let go of what a StatefulSet owned.
const collectorTime = 3 * time.Second

// orphan deletes a set around its pods. The API server has the object until the garbage collector has let go of them.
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

// collect ends the deletion of a set after a while.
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

// letGo lets the pods of a set that has vanished run on without an owner.
func (s *set) letGo() {
	for _, p := range s.pods {
		p.loose = p.loose || p.set == s && !p.terminating
	}
}

// leaveRevisions leaves the revisions of a set that has vanished to the next one with its name.
func (s *set) leaveRevisions() {
	if s.former == nil {
		s.former = map[string][]regions.Revision{}
	}
	s.former[s.setName] = s.revisions
}
