package simulator

import (
	"fmt"
	"slices"
	"time"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// fakePod is one pod and the behaviour of its kubelet.
type fakePod struct {
	*fakeStatefulSet
	id                regions.ReplicaID
	uid               string
	node              int // the node's index, or noNode
	revision          string
	templateText      string // caches printedTemplate
	image             string
	minorVersion      string // such as v3.6; empty if the image tag shows none
	phase             string
	ready             bool
	readySince        time.Time
	unreadySince      time.Time
	runningSince      time.Time
	sickness          sickness
	terminating       bool
	ip                string
	waiting           string
	trustedAtStart    string           // the CA bundle
	mountedFiles      certificateFiles // as last synced by the kubelet
	loadedFiles       certificateFiles // as last read by the database
	deleted           bool
	manuallyDeletedAt time.Time
	evicted           bool // an eviction was admitted and is imminent
	orphaned          bool
	volumesMounted    bool
	dataVolume        *fakePV           // nil until the container starts
	backOff           time.Duration     // the current restart delay
	parameters        map[string]string // those with which the server became ready
	scripts           mountedScripts
	restartVersion    string // of the scripts with which the process started
	discardApproved   bool   // the user approved discarding its volume
}

func (p *fakePod) isUp() bool {
	return p.phase == "Running" && p.ready && !p.terminating && p.waiting == ""
}

// printedTemplate returns the pod's template as text, in which the simulated databases search for their flags.
func (p *fakePod) printedTemplate() string {
	if p.templateText == "" {
		p.templateText = fmt.Sprint(p.revisionTemplate(p.revision))
	}
	return p.templateText
}

func (p *fakePod) observedState() regions.PodState {
	state := regions.PodState{
		ID: p.id, UID: p.uid, Revision: p.revision, Phase: p.phase, Ready: p.ready, ReadySince: p.readySince,
		Terminating: p.terminating, Image: p.image, Waiting: p.waiting,
	}
	p.reportContainers(&state)
	if p.node != noNode {
		state.Node, state.Zone = nodeName(p.fakeCluster, p.node), p.nodeZone(p.node)
	}
	if p.isUp() {
		place := p.schedulability()
		state.Return, state.ReturnUpdated = place, place
	}
	if p.ip != "" {
		state.IPs = p.sim.opts.ipFamilies.podIPs(p.ip)
	}
	if p.orphaned {
		state.Orphaned = &regions.OrphanedPod{Labels: planner.SelectorOf(p.object), PVCs: p.pvcNames()}
	}
	if isBrokenImage(p.image) && p.waiting != "" {
		state.WaitingMessage = "manifest for " + p.image + " not found"
	}
	return state
}

// originalNode returns the index of the node that the pod first ran on. Pods are spread round-robin over the zones, each on its own node.
func (p *fakePod) originalNode() int {
	declared := p.clusterSpec()
	if p.isReadReplica() {
		return declared.Replicas + p.id.Ordinal
	}
	declared.ReadReplicas = 0 // adding some moves no member
	pools, zones := p.sim.topology.Pools(declared), max(1, len(declared.Zones))
	at := max(0, slices.IndexFunc(pools, func(pool regions.PoolSize) bool { return pool.Name == p.id.Pool }))
	if zone := pools[at].Zone; zone != "" {
		return zones*p.id.Ordinal + slices.Index(declared.Zones, zone)
	}
	round, zone := p.id.Ordinal/zones, p.id.Ordinal%zones
	return zones*(len(pools)*round+at) + zone
}

func (s *fakeStatefulSet) createPod(ordinal int, revision string) {
	s.podsCreated++
	p := &fakePod{
		fakeStatefulSet: s, id: s.replicaID(ordinal), uid: fmt.Sprintf("%s-%s-%d", s.fakeCluster.name, s.podName(ordinal), s.podsCreated),
		revision: revision, phase: "Pending", unreadySince: s.sim.now(),
		image: s.sim.databaseImage(s.revisionTemplate(revision)),
	}
	p.minorVersion = semver.MajorMinor(profiles.ImageVersion(p.image))
	s.pods[s.podName(ordinal)] = p
	s.ensurePVCs(p.id)
	s.sim.logf("%s created at %s", p.id, revision)
	p.assignNode()
}

func (s *fakeStatefulSet) serviceName() string {
	spec, _ := s.object["spec"].(map[string]any)
	name, _ := spec["serviceName"].(string)
	return name
}

func (s *fakeStatefulSet) revisionTemplate(revision string) map[string]any {
	for _, r := range s.revisions {
		if r.Name == revision {
			return r.Template
		}
	}
	return nil
}

// startContainer pulls the image and runs it, and retries after a failure.
func (p *fakePod) startContainer() {
	if p.terminating || p.deleted {
		return
	}
	if !p.volumesMounted {
		p.volumesMounted = true
		p.driver.mountVolumes(p)
	}
	if isBrokenImage(p.image) {
		p.waiting = map[string]string{"": "ErrImagePull", "ErrImagePull": "ImagePullBackOff", "ImagePullBackOff": "ErrImagePull"}[p.waiting]
		p.recordChange()
		p.runOnNodeAfter(10*time.Second, p.startContainer)
		return
	}
	if p.ip == "" {
		p.ip, p.dataVolume = fmt.Sprintf("10.%d.0.%d", len(p.fakeCluster.name), p.podsCreated), p.ensurePVCs(p.id).volume
	}
	if waiting := p.tryStartProcess(); waiting != "" {
		p.publishDNSRecord()
		p.failContainer(waiting)
		return
	}
	p.phase, p.waiting, p.runningSince = "Running", "", p.sim.now()
	if p.certificates != nil {
		p.trustedAtStart = p.certificates.Trusted
		p.mountedFiles = p.secretContents()
		p.reloadCertificates("the start of " + p.id.String())
	}
	p.recordChange()
	p.enqueueSync()
	p.publishDNSRecord()
	p.scheduleReadinessProbe()
}

// The reasons for which a container waits.
const (
	reasonCrashLoop   = "CrashLoopBackOff"
	reasonConfigError = "CreateContainerConfigError"
)

// tryStartProcess returns the container's waiting reason, or "" if the process runs.
func (p *fakePod) tryStartProcess() string {
	if p.diagnose(); p.sickness.crashes || !p.dataVolume.isIntact() || p.dataVolume.full ||
		p.image != "" && p.image == p.sim.opts.crashingImage {
		return reasonCrashLoop
	}
	if p.lacksGeneratedSecret() {
		return reasonConfigError
	}
	p.restartVersion = p.mountedRestartVersion()
	return p.sim.databaseOf(p.id).startProcess(p)
}

// failContainer stops the pod's process. The kubelet retries after ten seconds, and backs off to five minutes in a crash loop.
func (p *fakePod) failContainer(waiting string) {
	if p.terminating || p.deleted {
		return
	}
	delay := 10 * time.Second
	if waiting == reasonCrashLoop {
		p.phase, p.backOff = "Running", min(max(delay, 2*p.backOff), 5*time.Minute)
		delay = p.backOff
	}
	if p.waiting != waiting {
		p.sim.logf("%s waits: %s", p.id, waiting)
		p.waiting = waiting
		p.sim.databaseOf(p.id).onReplicaDown(p.id)
		p.markUnready()
	}
	p.runOnNodeAfter(delay, p.startContainer)
}

func (p *fakePod) markUnready() {
	if p.ready {
		p.ready, p.unreadySince = false, p.sim.now()
	}
	p.recordChange()
	p.enqueueSync()
}

func (p *fakePod) isProcessRunning() bool {
	return p.phase == "Running" && p.waiting == "" && !p.isOnLostNode()
}

// causeReplicaRemoved is the cause of deletion of a pod whose replica a run has removed.
const causeReplicaRemoved = "retired"

// scaleDownCause returns whether a run or a manual change scaled the pod's StatefulSet down.
func (p *fakePod) scaleDownCause() string {
	if disk := p.sim.dataVolumeOf(p.id); disk == nil || disk.replicaRemoved || disk.stoppedForRemoval || p.isReadReplica() {
		return causeReplicaRemoved
	}
	return "hand"
}

// scheduleReadinessProbe makes the pod ready after a delay, provided that the database is initialised.
func (p *fakePod) scheduleReadinessProbe() {
	if !p.sim.database.initialised && !p.sim.opts.readyBeforeInit && !p.sim.noInitCommand {
		return // initialiseDatabase calls this again
	}
	p.runOnNodeAfter(p.sim.randomDelay(p.sim.opts.startTime), func() {
		if p.terminating || p.deleted || p.ready || p.waiting != "" {
			return
		}
		if p.sim.database.initialised && (!p.sim.noInitCommand || p.sim.opts.crashingImage != "") && !p.sim.isMajorityRunning() {
			p.scheduleReadinessProbe()
			return
		}
		if !p.sim.databaseOf(p.id).finishStartup(p) {
			return // the database calls this again
		}
		if p.sickness != (sickness{}) {
			p.finishSickStartup()
			return
		}
		p.ready, p.readySince = true, p.sim.now()
		p.sim.logf("%s ready at %s", p.id, p.revision)
		p.sim.databaseOf(p.id).onReplicaUp(p.id)
		p.recordChange()
		p.enqueueSync()
	})
}

// terminatePod deletes a pod with its grace period. cause identifies who deleted it.
func (s *fakeStatefulSet) terminatePod(p *fakePod, cause string) {
	if p.terminating || p.deleted {
		return
	}
	s.sim.logf("%s deleted: %s", p.id, cause)
	if cause != "destroy" && cause != causeReplicaRemoved { // the survival goal no longer covers those
		s.sim.checkPodTakedown(p, cause)
	}
	p.terminating = true
	if cause == "hand" {
		p.manuallyDeletedAt = s.sim.now()
	}
	s.sim.databaseOf(p.id).onReplicaDown(p.id)
	s.recordChange()
	p.runOnNodeAfter(s.sim.randomDelay(s.sim.opts.startTime), func() {
		p.deleted = true
		delete(s.pods, s.podName(p.id.Ordinal))
		s.driver.detachVolumes(p)
		s.finishPVCDeletion(p.id)
		p.publishDNSRecord()
		s.recordChange()
		s.schedulePendingPods()
		s.finishNamespaceDeletion()
		if now := s.statefulSets[s.setName]; now != nil { // it may have been recreated
			now.enqueueSync()
		}
	})
}

// publishDNSRecord updates the pod's DNS record after a delay.
func (p *fakePod) publishDNSRecord() {
	ip := p.ip
	if p.deleted {
		ip = ""
	}
	p.runAfter(p.sim.randomDelay(p.sim.opts.dnsLag), func() {
		if now := p.pods[p.podName(p.id.Ordinal)]; ip == "" && now != nil && now.ip != "" {
			return
		}
		if ip != "" && p.deleted {
			return // the update could arrive after the pod's deletion
		}
		p.sim.database.dnsRecords[p.dnsName()] = ip
	})
}

func (p *fakePod) dnsName() string {
	return dns.ReplicaName(p.sim.topology, p.id)
}
