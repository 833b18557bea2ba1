package simulator

import (
	"cmp"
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

type statefulSetSpec struct {
	generation          int64
	replicas, partition int
	onDelete            bool // the strategy OnDelete, which has no partition
	onDeleteByUser      bool
	template            map[string]any
}

// fakeStatefulSet is a StatefulSet and the state of its controller, which observes each write after a delay.
type fakeStatefulSet struct {
	*fakeCluster
	setName, uid                     string
	object                           map[string]any
	spec                             statefulSetSpec
	observedSpec                     statefulSetSpec // the controller's cache
	version                          int
	rolloutOwned                     bool
	partitionReleased                bool // no field manager owns the partition
	observedGeneration               int64
	currentRevision, updateRevision  string
	readyReplicas, availableReplicas int
	revisions                        []regions.Revision
	syncing                          bool
	lastWriter                       string // the ID of the run that wrote it last
	lastWritten                      time.Time
	templateWriters                  []regions.FieldConflict // other managers of fields in the pod template
	epoch                            int                     // the lock epoch of the last run that fenced it
}

func (s *fakeStatefulSet) podName(ordinal int) string { return s.setName + "-" + strconv.Itoa(ordinal) }

func (s *fakeStatefulSet) replicaID(ordinal int) regions.ReplicaID {
	return regions.ReplicaID{Cluster: s.fakeCluster.name, Pool: s.setName, Ordinal: ordinal}
}

func (s *fakeStatefulSet) observedState() regions.StatefulSetState {
	var managers, partitionManagers []string
	if s.rolloutOwned {
		managers = []string{planner.RolloutManager}
	}
	partition := s.spec.partition
	isRepairing := s.spec.onDelete && !s.spec.onDeleteByUser
	if isRepairing {
		partition = s.spec.replicas // as regions/kube reports it during a repair
	} else if !s.partitionReleased {
		partitionManagers = managers
	}
	return regions.StatefulSetState{
		Name: s.setName, Service: s.serviceName(), UID: s.uid, ResourceVersion: strconv.Itoa(s.version),
		Generation: s.spec.generation, ObservedGeneration: s.observedGeneration,
		Replicas: s.spec.replicas, Partition: partition, Parallel: !s.isOrderedReady(),
		OnDelete: s.spec.onDelete, Repairing: isRepairing,
		CurrentRevision: s.currentRevision, UpdateRevision: s.updateRevision,
		AvailableReplicas: s.availableReplicas, ReadyReplicas: s.readyReplicas, MinReadySeconds: s.sim.opts.minReady,
		Revisions: slices.Clone(s.revisions), ReplicasManagers: managers, PartitionManagers: partitionManagers,
		TemplateWriters: slices.Clone(s.templateWriters), Epoch: s.epoch, Volumes: s.pvcTemplates[s.setName],
	}
}

// updateSpec changes the spec. The controller observes the change after a delay.
func (s *fakeStatefulSet) updateSpec(change func(*statefulSetSpec)) {
	before := s.spec
	change(&s.spec)
	if before.replicas == s.spec.replicas && before.partition == s.spec.partition && before.onDelete == s.spec.onDelete &&
		reflect.DeepEqual(before.template, s.spec.template) {
		return
	}
	s.spec.generation++
	s.version = s.recordChange()
	now := s.spec
	s.runAfter(s.sim.randomDelay(s.sim.opts.controllerLag), func() {
		if now.generation > s.observedSpec.generation {
			s.observedSpec = now
			s.syncStatefulSet()
		}
	})
}

func (s *fakeStatefulSet) enqueueSync() {
	if s.syncing || s.observedSpec.generation == 0 {
		return
	}
	s.syncing = true
	s.runAfter(s.sim.randomDelay(s.sim.opts.controllerLag/4), func() {
		s.syncing = false
		s.syncStatefulSet()
	})
}

// syncStatefulSet is one reconciliation (Kubernetes v1.37, pkg/controller/statefulset/stateful_set_control.go, updateStatefulSet).
func (s *fakeStatefulSet) syncStatefulSet() {
	if s.statefulSets[s.setName] != s {
		return // it was deleted
	}
	s.updateRevision = s.ensureRevision(s.observedSpec.template)
	s.currentRevision = cmp.Or(s.currentRevision, s.updateRevision)
	for _, p := range s.sortedPods() {
		if p.id.Pool == s.setName && p.id.Ordinal >= s.observedSpec.replicas {
			s.terminatePod(p, p.scaleDownCause())
		}
	}
	if s.createMissingPods() && !s.observedSpec.onDelete {
		s.rollingUpdate()
	}
	s.updateStatus()
}

// ensureRevision finds or creates the ControllerRevision of a template. An existing one becomes the newest again.
func (s *fakeStatefulSet) ensureRevision(template map[string]any) string {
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

// createMissingPods returns false under OrderedReady while a pod is not available, which blocks all other actions.
func (s *fakeStatefulSet) createMissingPods() bool {
	for i := range s.observedSpec.replicas {
		p := s.pods[s.podName(i)]
		if p == nil && s.drillFault != nil && s.drillFault.blocksPods {
			return false
		}
		if p == nil {
			revision := s.updateRevision
			if i < s.observedSpec.partition {
				revision = s.currentRevision
			}
			s.createPod(i, revision)
			if s.isOrderedReady() {
				return false
			}
			continue
		}
		if s.isOrderedReady() && (p.terminating || !s.isPodAvailable(p)) {
			return false
		}
	}
	return true
}

func (s *fakeStatefulSet) isPodAvailable(p *fakePod) bool {
	if !p.ready || p.phase != "Running" {
		return false
	}
	wait := p.readySince.Add(time.Duration(s.sim.opts.minReady) * time.Second).Sub(s.sim.now())
	if wait > 0 {
		s.runAfter(wait, s.enqueueSync)
		return false
	}
	return true
}

func (s *fakeStatefulSet) isPodUnavailable(p *fakePod) bool {
	return p == nil || p.terminating || !s.isPodAvailable(p)
}

// outdatedPods returns the pods that the controller may delete, highest ordinal first.
func (s *fakeStatefulSet) outdatedPods(from int) []*fakePod {
	var out []*fakePod
	for i := s.observedSpec.replicas - 1; i >= from; i-- {
		if p := s.pods[s.podName(i)]; p != nil && p.revision != s.updateRevision && !p.terminating {
			out = append(out, p)
		}
	}
	return out
}

// rollingUpdate deletes outdated pods within a budget of one unavailable pod. A strict controller also counts pods of a Parallel
// StatefulSet that cannot start, and so never replaces them (kubernetes/kubernetes#137409).
func (s *fakeStatefulSet) rollingUpdate() {
	if s.sim.opts.maxUnavailableGateOff {
		s.legacyRollingUpdate()
		return
	}
	down := 0
	for i := range s.observedSpec.replicas {
		if s.isPodUnavailable(s.pods[s.podName(i)]) {
			down++
		}
	}
	budget := 1 - down
	for _, p := range s.outdatedPods(s.observedSpec.partition) {
		switch {
		case !s.isOrderedReady() && !s.sim.opts.strictController && !s.isPodAvailable(p):
			s.terminatePod(p, "update")
		case budget > 0:
			budget--
			s.terminatePod(p, "update")
		}
	}
}

// legacyRollingUpdate is the behaviour without MaxUnavailableStatefulSet: it deletes the highest pod that is not at the update revision,
// unless a higher one is unavailable.
func (s *fakeStatefulSet) legacyRollingUpdate() {
	for i := s.observedSpec.replicas - 1; i >= s.observedSpec.partition; i-- {
		p := s.pods[s.podName(i)]
		if p != nil && p.revision != s.updateRevision && !p.terminating {
			s.terminatePod(p, "update")
			return
		}
		if s.isPodUnavailable(p) {
			return
		}
	}
}

// updateStatus makes the update revision current once every replica is updated and ready.
func (s *fakeStatefulSet) updateStatus() {
	before := s.observedState()
	s.readyReplicas, s.availableReplicas = 0, 0
	updated, total := 0, 0
	for _, p := range s.sortedPods() {
		if p.id.Pool != s.setName {
			continue
		}
		total++
		if p.ready && p.phase == "Running" {
			s.readyReplicas++
			if s.isPodAvailable(p) {
				s.availableReplicas++
			}
		}
		if p.revision == s.updateRevision && !p.terminating {
			updated++
		}
	}
	if !s.observedSpec.onDelete && updated == s.observedSpec.replicas && s.readyReplicas == s.observedSpec.replicas &&
		total == s.observedSpec.replicas {
		s.currentRevision = s.updateRevision
	}
	s.observedGeneration = s.observedSpec.generation
	if !reflect.DeepEqual(before, s.observedState()) {
		s.version = s.recordChange()
	}
}

func podTemplateOf(object map[string]any) map[string]any {
	spec, _ := object["spec"].(map[string]any)
	template, _ := spec["template"].(map[string]any)
	return template
}

func withTemplateAndReplicas(object, template map[string]any, replicas int) map[string]any {
	out, spec := maps.Clone(object), maps.Clone(object["spec"].(map[string]any))
	spec["template"], spec["replicas"] = template, replicas
	out["spec"] = spec
	return out
}

func (s *fakeStatefulSet) isOrderedReady() bool {
	spec, _ := s.object["spec"].(map[string]any)
	return spec["podManagementPolicy"] != "Parallel" && (s.sim.database.initialised || !s.sim.preinstalling)
}

// databaseImage falls back to the first container if the name of the database's container is unknown.
func (f *Simulator) databaseImage(template map[string]any) string {
	if image := planner.ContainerImage(template, f.containerName); image != "" {
		return image
	}
	return planner.ContainerImage(template, firstContainerName(template))
}

func firstContainerName(template map[string]any) string {
	spec, _ := template["spec"].(map[string]any)
	containers, _ := spec["containers"].([]any)
	if len(containers) == 0 {
		return ""
	}
	container, _ := containers[0].(map[string]any)
	name, _ := container["name"].(string)
	return name
}

func isBrokenImage(image string) bool { return strings.HasSuffix(image, ":broken") }
