package fleet

import (
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// pod is one pod and the behaviour of its kubelet.
type pod struct {
	*set
	id          regions.ReplicaID
	uid         string
	node        int // the node's index, or noNode
	revision    string
	image       string
	phase       string
	ready       bool
	readySince  time.Time
	terminating bool
	ip          string
	waiting     string
	trusts      string // the CA bundle
	files       known  // as last synced by the kubelet
	reads       known  // as last read by the database
	gone        bool
	taken       time.Time
	evicted     bool // an eviction was admitted and is imminent
	loose       bool
	mountedAll  bool
	disk        *volume       // nil until the container starts
	backOff     time.Duration // the current restart delay
	given       bool          // the user approved discarding its volume
}

func (p *pod) up() bool { return p.phase == "Running" && p.ready && !p.terminating && p.waiting == "" }

func (p *pod) state() regions.PodState {
	state := regions.PodState{
		ID: p.id, UID: p.uid, Revision: p.revision, Phase: p.phase, Ready: p.ready, ReadySince: p.readySince,
		Terminating: p.terminating, Image: p.image, Waiting: p.waiting,
	}
	if p.node != nowhere {
		state.Node, state.Zone = nodeName(p.cluster, p.node), p.zone(p.node)
	}
	if p.up() {
		place := p.place()
		state.Return, state.ReturnUpdated = place, place
	}
	if p.ip != "" {
		state.IPs = p.opts.stack.addresses(p.ip)
	}
	if p.loose {
		state.Loose = &regions.LoosePod{Labels: planner.SelectorOf(p.object), Claims: p.claimNames()}
	}
	if broken(p.image) && p.waiting != "" {
		state.WaitingMessage = "manifest for " + p.image + " not found"
	}
	return state
}

// seat returns the index of the node that the pod first ran on. Pods are spread round-robin over the zones, each on its own node.
func (p *pod) seat() int {
	declared := p.declared()
	pools, zones := p.topology.Pools(declared), max(1, len(declared.Zones))
	at := max(0, slices.IndexFunc(pools, func(pool regions.PoolSize) bool { return pool.Name == p.id.Pool }))
	if zone := pools[at].Zone; zone != "" {
		return zones*p.id.Ordinal + slices.Index(declared.Zones, zone)
	}
	round, zone := p.id.Ordinal/zones, p.id.Ordinal%zones
	return zones*(len(pools)*round+at) + zone
}

func (s *set) create(ordinal int, revision string) {
	s.address++
	p := &pod{
		set: s, id: s.id(ordinal), uid: fmt.Sprintf("%s-%s-%d", s.cluster.name, s.podName(ordinal), s.address),
		revision: revision, phase: "Pending", image: s.imageOf(s.templateNamed(revision)),
	}
	s.pods[s.podName(ordinal)] = p
	s.provide(p.id)
	s.logf("%s created at %s", p.id, revision)
	p.settle()
}

func (s *set) service() string {
	spec, _ := s.object["spec"].(map[string]any)
	name, _ := spec["serviceName"].(string)
	return name
}

func (s *set) templateNamed(revision string) map[string]any {
	for _, r := range s.revisions {
		if r.Name == revision {
			return r.Template
		}
	}
	return nil
}

// start pulls the image and runs it, and retries after a failure.
func (p *pod) start() {
	if p.terminating || p.gone {
		return
	}
	if !p.mountedAll {
		p.mountedAll = true
		p.driver.mount(p)
	}
	if broken(p.image) {
		p.waiting = map[string]string{"": "ErrImagePull", "ErrImagePull": "ImagePullBackOff", "ImagePullBackOff": "ErrImagePull"}[p.waiting]
		p.touch()
		p.later(10*time.Second, p.start)
		return
	}
	if p.ip == "" {
		p.ip, p.disk = fmt.Sprintf("10.%d.0.%d", len(p.cluster.name), p.address), p.provide(p.id).volume
	}
	if waiting := p.refusal(); waiting != "" {
		p.publish()
		p.fail(waiting)
		return
	}
	p.phase, p.waiting = "Running", ""
	if p.certificates != nil {
		p.trusts = p.certificates.Trusted
		p.files = p.mounted()
		p.reread("the start of " + p.id.String())
	}
	p.tell()
	p.poke()
	p.publish()
	p.becomeReady()
}

// The reasons for which a container waits.
const (
	crashLoop   = "CrashLoopBackOff"
	configError = "CreateContainerConfigError"
)

// refusal returns the container's waiting reason, or "" if the process runs.
func (p *pod) refusal() string {
	if !p.disk.whole() || p.disk.full {
		return crashLoop
	}
	return p.played.admits(p)
}

// fail stops the pod's process. The kubelet retries after ten seconds, and backs off to five minutes in a crash loop.
func (p *pod) fail(waiting string) {
	if p.terminating || p.gone {
		return
	}
	pause := 10 * time.Second
	if waiting == crashLoop {
		p.phase, p.backOff = "Running", min(max(pause, 2*p.backOff), 5*time.Minute)
		pause = p.backOff
	}
	if p.waiting != waiting {
		p.logf("%s waits: %s", p.id, waiting)
		p.waiting = waiting
		p.played.left(p.id)
		p.unready()
	}
	p.later(pause, p.start)
}

func (p *pod) unready() {
	p.ready = false
	p.touch()
	p.poke()
}

func (p *pod) alive() bool { return p.phase == "Running" && p.waiting == "" && !p.away() }

// retired is the cause of deletion of a pod whose replica a run has removed.
const retired = "retired"

// whyUnwanted returns whether a run or a manual change scaled the pod's StatefulSet down.
func (p *pod) whyUnwanted() string {
	if disk := p.diskOf(p.id); disk == nil || disk.retired {
		return retired
	}
	return "hand"
}

// becomeReady makes the pod ready after a delay, provided that the database is initialised.
func (p *pod) becomeReady() {
	if !p.database.initialised && !p.opts.selfReady && !p.unattended {
		return // initialiseDatabase calls this again
	}
	p.later(p.some(p.opts.startTime), func() {
		if p.terminating || p.gone || p.ready || p.waiting != "" {
			return
		}
		if p.database.initialised && !p.unattended && !p.mostRun() {
			p.becomeReady()
			return
		}
		if !p.played.begins(p) {
			return // the database calls this again
		}
		p.ready, p.readySince = true, p.now()
		p.logf("%s ready at %s", p.id, p.revision)
		p.played.joined(p.id)
		p.gain()
		p.poke()
	})
}

// remove deletes a pod with its grace period. cause identifies who deleted it.
func (s *set) remove(p *pod, why string) {
	if p.terminating || p.gone {
		return
	}
	s.logf("%s deleted: %s", p.id, why)
	if why != "destroy" && why != retired { // the survival goal no longer covers those
		s.takenDown(p, why)
	}
	p.terminating = true
	if why == "hand" {
		p.taken = s.now()
	}
	s.played.left(p.id)
	s.touch()
	p.later(s.some(s.opts.startTime), func() {
		p.gone = true
		delete(s.pods, s.podName(p.id.Ordinal))
		s.driver.unmount(p)
		s.endClaim(p.id)
		p.publish()
		s.touch()
		s.schedule()
		s.endNamespace()
		if now := s.sets[s.setName]; now != nil { // it may have been recreated
			now.poke()
		}
	})
}

// publish updates the pod's DNS record after a delay.
func (p *pod) publish() {
	ip := p.ip
	if p.gone {
		ip = ""
	}
	p.after(p.some(p.opts.nameLag), func() {
		if now := p.pods[p.podName(p.id.Ordinal)]; ip == "" && now != nil && now.ip != "" {
			return
		}
		if ip != "" && p.gone {
			return // the update could arrive after the pod's deletion
		}
		p.database.published[p.name()] = ip
	})
}

func (p *pod) name() string {
	return dns.ReplicaName(p.topology, p.id)
}
