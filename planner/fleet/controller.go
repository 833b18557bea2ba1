package fleet

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

type spec struct {
	generation          int64
	replicas, partition int
	template            map[string]any
}

// set is a StatefulSet and the state of its controller, which observes each write after a delay.
type set struct {
	*cluster
	setName, uid    string
	object          map[string]any
	spec            spec
	seen            spec // the controller's cache
	version         int
	rolloutOwned    bool
	released        bool // no field manager owns the partition
	observed        int64
	current, update string
	ready, avail    int
	revisions       []regions.Revision
	syncing         bool
	lastWriter      string // the ID of the run that wrote it last
	lastWritten     time.Time
	writers         []regions.FieldConflict // other managers of fields in the pod template
	epoch           int                     // the lock epoch of the last run that fenced it
}

func (s *set) podName(ordinal int) string { return s.setName + "-" + strconv.Itoa(ordinal) }

func (s *set) id(ordinal int) regions.ReplicaID {
	return regions.ReplicaID{Cluster: s.cluster.name, Pool: s.setName, Ordinal: ordinal}
}

func (s *set) state() regions.StatefulSetState {
	var managers, partitionManagers []string
	if s.rolloutOwned {
		managers = []string{planner.RolloutManager}
	}
	if !s.released {
		partitionManagers = managers
	}
	return regions.StatefulSetState{
		Name: s.setName, Service: s.service(), UID: s.uid, ResourceVersion: strconv.Itoa(s.version),
		Generation: s.spec.generation, ObservedGeneration: s.observed,
		Replicas: s.spec.replicas, Partition: s.spec.partition, Parallel: !s.ordered(),
		CurrentRevision: s.current, UpdateRevision: s.update,
		AvailableReplicas: s.avail, ReadyReplicas: s.ready, MinReadySeconds: s.opts.minReady,
		Revisions: slices.Clone(s.revisions), ReplicasManagers: managers, PartitionManagers: partitionManagers,
		TemplateWriters: slices.Clone(s.writers), Epoch: s.epoch, Volumes: s.templates[s.setName],
	}
}

// write changes the spec. The controller observes the change after a delay.
func (s *set) write(change func(*spec)) {
	before := s.spec
	change(&s.spec)
	if before.replicas == s.spec.replicas && before.partition == s.spec.partition && reflect.DeepEqual(before.template, s.spec.template) {
		return
	}
	s.spec.generation++
	s.version = s.touch()
	now := s.spec
	s.after(s.some(s.opts.controllerLag), func() {
		if now.generation > s.seen.generation {
			s.seen = now
			s.sync()
		}
	})
}

func (s *set) poke() {
	if s.syncing || s.seen.generation == 0 {
		return
	}
	s.syncing = true
	s.after(s.some(s.opts.controllerLag/4), func() {
		s.syncing = false
		s.sync()
	})
}

// sync is one reconciliation (Kubernetes v1.37, pkg/controller/statefulset/stateful_set_control.go, updateStatefulSet).
func (s *set) sync() {
	if s.sets[s.setName] != s {
		return // it was deleted
	}
	s.update = s.revisionFor(s.seen.template)
	if s.current == "" {
		s.current = s.update
	}
	for _, p := range s.sortedPods() {
		if p.id.Pool == s.setName && p.id.Ordinal >= s.seen.replicas {
			s.remove(p, p.whyUnwanted())
		}
	}
	if s.replicate() {
		s.roll()
	}
	s.report()
}

// revisionFor finds or creates the ControllerRevision of a template. An existing one becomes the newest again.
func (s *set) revisionFor(template map[string]any) string {
	newest := int64(len(s.revisions))
	for _, r := range s.revisions {
		newest = max(newest, r.Number)
	}
	for i, r := range s.revisions {
		if !reflect.DeepEqual(regions.CanonicalQuantities(r.Template), regions.CanonicalQuantities(template)) {
			continue
		}
		if r.Number != newest {
			s.revisions[i].Number = newest + 1
		}
		return r.Name
	}
	name := fmt.Sprintf("%s-r%d", s.setName, len(s.revisions)+1)
	s.revisions = append(s.revisions, regions.Revision{Name: name, Number: newest + 1, Template: template})
	return name
}

// replicate returns false under OrderedReady while a pod is not available, which blocks all other actions.
func (s *set) replicate() bool {
	for i := range s.seen.replicas {
		p := s.pods[s.podName(i)]
		if p == nil {
			revision := s.update
			if i < s.seen.partition {
				revision = s.current
			}
			s.create(i, revision)
			if s.ordered() {
				return false
			}
			continue
		}
		if s.ordered() && (p.terminating || !s.available(p)) {
			return false
		}
	}
	return true
}

func (s *set) available(p *pod) bool {
	if !p.ready || p.phase != "Running" {
		return false
	}
	wait := p.readySince.Add(time.Duration(s.opts.minReady) * time.Second).Sub(s.now())
	if wait > 0 {
		s.after(wait, s.poke)
		return false
	}
	return true
}

func (s *set) unavailable(p *pod) bool { return p == nil || p.terminating || !s.available(p) }

// outdated returns the pods that the controller may delete, highest ordinal first.
func (s *set) outdated(from int) []*pod {
	var out []*pod
	for i := s.seen.replicas - 1; i >= from; i-- {
		if p := s.pods[s.podName(i)]; p != nil && p.revision != s.update && !p.terminating {
			out = append(out, p)
		}
	}
	return out
}

// roll deletes outdated pods within a budget of one unavailable pod. A strict controller also counts pods of a Parallel StatefulSet that
// cannot start, and so never replaces them (kubernetes/kubernetes#137409).
func (s *set) roll() {
	if s.opts.gateOff {
		s.rollOne()
		return
	}
	down := 0
	for i := range s.seen.replicas {
		if s.unavailable(s.pods[s.podName(i)]) {
			down++
		}
	}
	budget := 1 - down
	for _, p := range s.outdated(s.seen.partition) {
		switch {
		case !s.ordered() && !s.opts.strict && !s.available(p):
			s.remove(p, "update")
		case budget > 0:
			budget--
			s.remove(p, "update")
		}
	}
}

// rollOne is the behaviour without MaxUnavailableStatefulSet: it deletes the highest pod that is not at the update revision, unless a
// higher one is unavailable.
func (s *set) rollOne() {
	for i := s.seen.replicas - 1; i >= s.seen.partition; i-- {
		p := s.pods[s.podName(i)]
		if p != nil && p.revision != s.update && !p.terminating {
			s.remove(p, "update")
			return
		}
		if s.unavailable(p) {
			return
		}
	}
}

// report makes the update revision current once every replica is updated and ready.
func (s *set) report() {
	before := s.state()
	s.ready, s.avail = 0, 0
	updated, total := 0, 0
	for _, p := range s.sortedPods() {
		if p.id.Pool != s.setName {
			continue
		}
		total++
		if p.ready && p.phase == "Running" {
			s.ready++
			if s.available(p) {
				s.avail++
			}
		}
		if p.revision == s.update && !p.terminating {
			updated++
		}
	}
	if updated == s.seen.replicas && s.ready == s.seen.replicas && total == s.seen.replicas {
		s.current = s.update
	}
	s.observed = s.seen.generation
	if !reflect.DeepEqual(before, s.state()) {
		s.version = s.touch()
	}
}

func templateOf(object map[string]any) map[string]any {
	spec, _ := object["spec"].(map[string]any)
	template, _ := spec["template"].(map[string]any)
	return template
}

func setObject(object, template map[string]any, replicas int) map[string]any {
	out, spec := maps.Clone(object), maps.Clone(object["spec"].(map[string]any))
	spec["template"], spec["replicas"] = template, replicas
	out["spec"] = spec
	return out
}

func (s *set) ordered() bool {
	spec, _ := s.object["spec"].(map[string]any)
	return spec["podManagementPolicy"] != "Parallel" && (s.database.initialised || !s.broughtUp)
}

// imageOf falls back to the first container if the name of the database's container is unknown.
func (f *Fleet) imageOf(template map[string]any) string {
	if image := planner.ImageIn(template, f.container); image != "" {
		return image
	}
	return planner.ImageIn(template, firstContainer(template))
}

func firstContainer(template map[string]any) string {
	spec, _ := template["spec"].(map[string]any)
	containers, _ := spec["containers"].([]any)
	if len(containers) == 0 {
		return ""
	}
	container, _ := containers[0].(map[string]any)
	name, _ := container["name"].(string)
	return name
}

func broken(image string) bool { return strings.HasSuffix(image, ":broken") }
