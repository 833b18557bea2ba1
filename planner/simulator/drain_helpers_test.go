package simulator

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/rollout/evictions"
	"quorate.dev/quorate/planner/rollout/journal"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
	"quorate.dev/quorate/regions/load"
)

func (w testTopology) withWebhook() testTopology {
	return w.withEdit(func(t *regions.Topology) {
		t.Spec.EvictionWebhook = &regions.EvictionWebhook{Image: "example.com/quorate:1"}
	})
}

// drainSimulator adds one webhook process to each cluster, and the part of the API server that evicts pods.
type drainSimulator struct {
	*testSimulator
	file      testTopology
	processes map[string]*webhookProcess
	running   sync.WaitGroup
	turns     int
	// landing returns how long an admitted eviction takes to happen, and false if a PodDisruptionBudget rejects it.
	landing func() (time.Duration, bool)
	// onAdmit is called with the simulator locked.
	onAdmit func(cluster string)
	// losesConnection returns whether the API server loses a request's connection, and after how long. It then ignores the webhook.
	losesConnection func() (time.Duration, bool)
	evicted         []regions.ReplicaID
	holds           map[[2]string]time.Time // by cluster and holder: when the hold expires
	local           map[string]*drains.Local
	topologies      map[string]*regions.Topology // by their text
}

type webhookProcess struct {
	queue   *evictions.Queue
	cancel  context.CancelFunc
	attempt *simulatedRun
	crashed bool
}

// withWebhooks installs the topology, and runs the scenario with the webhooks.
func (f *testSimulator) withWebhooks(w testTopology, scenario func(*drainSimulator)) {
	d := &drainSimulator{
		testSimulator: f, file: w.withWebhook(), processes: map[string]*webhookProcess{}, onAdmit: func(string) {},
		landing:         func() (time.Duration, bool) { return 10 * time.Millisecond, true },
		losesConnection: func() (time.Duration, bool) { return 0, false },
		holds:           map[[2]string]time.Time{}, local: map[string]*drains.Local{}, topologies: map[string]*regions.Topology{},
	}
	f.installWithLeader(d.file)
	f.mutateLocked(func() {
		for _, cluster := range f.clusterNames() {
			d.local[cluster] = &drains.Local{IsRegistered: true}
			d.startWebhook(cluster)
		}
	})
	defer d.running.Wait()
	defer f.mutateLocked(func() {
		for _, p := range d.processes {
			p.cancel()
		}
	})
	scenario(d)
}

func (d *drainSimulator) startWebhook(cluster string) {
	ctx, cancel := context.WithCancel(context.Background())
	p := &webhookProcess{cancel: cancel}
	judge := d.newJudge(cluster, p)
	p.queue = &evictions.Queue{
		Attempt: judge.Attempt,
		Publish: func(_ context.Context, e regions.WaitingEviction) error {
			d.mutateLocked(func() {
				report := &d.clusters[cluster].webhook.waiting
				*report = append(slices.DeleteFunc(*report, func(old regions.WaitingEviction) bool { return old.Pod == e.Pod }), e)
			})
			return nil
		},
	}
	d.processes[cluster], p.queue.Block = p, d.startBlock(ctx, judge)
	d.running.Go(func() { p.queue.Run(ctx) })
}

// crashWebhook kills a cluster's webhook, and starts another. The caller has locked the simulator.
func (d *drainSimulator) crashWebhook(cluster string) {
	p := d.processes[cluster]
	d.logf("the webhook in %s crashes", cluster)
	if p.crashed = true; p.attempt != nil {
		p.attempt.crashed = true
	}
	p.cancel()
	d.startWebhook(cluster)
}

// newJudge connects the webhook's own judge with the simulator.
func (d *drainSimulator) newJudge(cluster string, p *webhookProcess) evictions.Judge {
	return evictions.Judge{
		Cluster: cluster,
		ReadRecord: func(ctx context.Context) (record regions.StateConfigMap, _ error) {
			err := simulatedBudget{d: d, cluster: cluster}.request(ctx, func() { record = d.clusters[cluster].observedState().Stored })
			return record, err
		},
		NewRunID: func() (id string, _ error) {
			d.mutateLocked(func() { d.turns++; id = fmt.Sprint(cluster, "-", d.turns) })
			return id, nil
		},
		Observe: func(_ context.Context, text string, _ bool) (seen evictions.Observation, _ error) {
			d.mutateLocked(func() {
				if d.topologies[text] == nil {
					d.topologies[text], _ = load.ParseWithProfile([]byte(text), "topology.yaml", openTestProfile)
				}
				seen.Input = d.observeClusters(planner.Input{Topology: d.topologies[text], Profile: d.file.profileFor(d.topologies[text])})
			})
			in := seen.Input
			seen.Connect = func(run string, e *evictions.Eviction, live map[string][]map[string]any) (rollout.Ports, func()) {
				in.Desired = live
				return d.attemptPorts(p, in, run, e), func() {}
			}
			return seen, nil
		},
	}
}

func (d *drainSimulator) attemptPorts(p *webhookProcess, in planner.Input, run string, e *evictions.Eviction) rollout.Ports {
	r := d.newRun(in, planner.BuildEviction(in, e.Replica), "")
	d.mutateLocked(func() {
		r.id, r.crashed, p.attempt = run, p.crashed, r
		r.openSteps["evict"] = journal.Entry{} // a webhook has no journal
	})
	ports := r.enginePorts()
	ports.Evictions = drainHolds{d, r}
	if _, isDryRun := e.Target(); !isDryRun {
		ports.Pods, ports.Planner = queriesInTurn{podsPort{r}, d}, queriesInTurn{podsPort{r}, d}
	}
	return ports
}

// requestEviction sends one request, and returns why it was denied, or "".
func (d *drainSimulator) requestEviction(id regions.ReplicaID, isDryRun bool) string {
	var p *webhookProcess
	var uid string
	d.readLocked(func() {
		if c := d.clusters[id.Cluster]; !c.apiUnreachable && c.pods[id.Pod()] != nil && !c.pods[id.Pod()].terminating {
			p, uid = d.processes[id.Cluster], c.pods[id.Pod()].uid
		}
	})
	if p == nil {
		return "the cluster is unreachable, or the pod is gone"
	}
	var cutAfter, delay time.Duration
	var isCut, happens bool
	d.mutateLocked(func() { cutAfter, isCut = d.losesConnection() })
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	if isCut {
		time.AfterFunc(cutAfter, cancel)
	}
	if !isCut || cutAfter > 0 {
		if reason := p.queue.Review(ctx, id, uid, isDryRun); reason != "" && !isCut || isDryRun {
			return reason
		}
	}
	d.mutateLocked(func() {
		pod := d.clusters[id.Cluster].pods[id.Pod()]
		if pod == nil || pod.uid != uid || d.isBlocked(id.Cluster) && !slices.Contains(d.clusters[id.Cluster].downReplicas(), id) {
			return
		}
		if !slices.ContainsFunc(d.local[id.Cluster].Admitted, func(r regions.EvictionRecord) bool {
			return r.UID == uid && d.since(r.Time) < drains.AdmissionWindow
		}) {
			d.t.Errorf("%s was evicted without an admission\n%s", id, d.logTail())
		}
		d.logf("the eviction of %s is admitted", id)
		delay, happens = d.landing()
		d.onAdmit(id.Cluster)
	})
	time.Sleep(delay)
	d.mutateLocked(func() {
		c := d.clusters[id.Cluster]
		if pod := c.pods[id.Pod()]; happens && !c.apiUnreachable && pod != nil {
			pod.terminatePod(pod, "hand")
			d.evicted = append(d.evicted, id)
		} else {
			happens = false
		}
	})
	if !happens {
		return "the PodDisruptionBudget forbids it"
	}
	return ""
}

// drain retries as `kubectl drain` does, and returns the last reason if it gives up.
func (d *drainSimulator) drain(id regions.ReplicaID, timeout time.Duration) (reason string) {
	for deadline := time.Now().Add(timeout); time.Now().Before(deadline); time.Sleep(5 * time.Second) {
		if reason = d.requestEviction(id, false); reason == "" {
			return ""
		}
	}
	return reason
}

func (d *drainSimulator) mustDrain(id regions.ReplicaID, timeout time.Duration) {
	if reason := d.drain(id, timeout); reason != "" {
		d.readLocked(func() { d.t.Errorf("%s was not evicted within %s: %s\n%s", id, timeout, reason, d.logTail()) })
	}
}

// oneAtATime fails the test if two replicas are down at once while run executes, or if the database stops accepting writes.
func (d *drainSimulator) oneAtATime(run func()) {
	d.mutateLocked(func() { d.maxDown = 0 })
	d.withoutOutage(run)
	d.readLocked(func() {
		if d.maxDown > 1 {
			d.t.Errorf("%d replicas were down at once\n%s", d.maxDown, d.logTail())
		}
	})
}

func (d *drainSimulator) replicas() []regions.ReplicaID { return expectedUpdateOrder(d.file) }
