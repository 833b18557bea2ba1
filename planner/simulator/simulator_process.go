package simulator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/database/dbimport"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/rollout/journal"
	"quorate.dev/quorate/regions"
)

// writeFault is a fault injected into one write.
type writeFault int

const (
	noFault           writeFault = iota
	faultConflict                // rejected with a conflict
	faultRequestLost             // fails, and is not applied
	faultResponseLost            // fails, but is applied
	faultCrashBeforeWrite
	faultCrashAfterWrite
)

var (
	errProcessCrashed  = errors.New("the quorate process crashed")
	errConnectionReset = errors.New("connection reset")
)

// simulatedRun is one quorate process that runs the engine, with its ports, journal and injected faults.
type simulatedRun struct {
	// editReplannedInput, if set, lets a test add to an observation what the simulator does not model.
	editReplannedInput func(planner.Input) planner.Input
	input              planner.Input // from which the plan was built
	sim                *Simulator
	recoveryRun
	id                   string
	cancel               context.CancelFunc
	crashed              bool
	writes               int
	fault                func(op string, number int) writeFault
	journalEntries       []journal.Entry
	lastIntents          map[string]journal.Entry // by cluster
	openSteps            map[string]journal.Entry // steps with an intent but no outcome
	minResourceVersion   map[string]int           // by cluster: no decision may rest on an older read
	onEvent              func(rollout.Event)
	steps                map[string]planner.Step
	skippedClusters      map[string]bool // unreachable or evacuated when it was planned
	excludedRegions      []string        // excluded from the lock quorum
	epoch                int
	lockValidity         lockCheckCache
	seenLeases           map[string]observedLease // by cluster
	misroutedWatch       string                   // a cluster whose watch reaches a different, empty cluster
	startedWithoutQuorum bool
	planAcceptsOutage    bool
	revertsDrill         bool
	removedReplicas      []regions.ReplicaID // these may be down
	expandedPVCs         []*fakePVC
	replacesVolume       bool
	isInstallation       bool // a static cluster may start serving while members are still starting
}

func (r *simulatedRun) enginePorts() rollout.Ports {
	ports := rollout.Ports{
		Observer: r, Objects: objectsPort{r}, StatefulSets: statefulSetsPort{r}, Pods: podsPort{r}, State: stateConfigMapPort{r},
		Leases: leasesPort{r}, Fence: fencePort{r}, Evictions: evictionsPort{r}, DNS: r, Credentials: dnsCredentialsPort{r},
		Certificates: certificatesPort{r}, Distributor: certificatesPort{r}, Faults: faultsPort{r}, Destroyer: destroyPort{r}, Journal: r,
		MemberLists: memberListsPort{r}, Volumes: volumeRetainerPort{r}, Cleaner: clusterRemovalPort{r}, Now: r.sim.now,
		Clock: r.sim.clock, Emit: r.emitEvent, DNSNames: newNamesPort{r},
		Discarder: volumeDeletionPort{r}, Expander: expansionPort{r}, Retention: retainedPVManagerPort{r}, Deletions: deletionsPort{r},
	}
	ports.Workspaces, ports.Attacher = workspacesPort{r}, volumeAttacherPort{r}
	ports.Planner, ports.ConfigMaps, ports.Strategies = r, r, statefulSetsPort{r}
	ports.Secrets, ports.Images, ports.Proxies, ports.Accounts = profilePort{r}, profilePort{r}, proxiesPort{r}, accountsPort{r}
	ports.Webhooks, ports.Lender = evictionsPort{r}, leasesPort{r}
	ports.Services, ports.Hairpin = loadBalancersPort{r}, loadBalancersPort{r}
	ports.MountedCertificates, ports.UserCertificates, ports.Imports = certificatesPort{r}, unsimulatedPort{}, unsimulatedPort{}
	if r.isRecovery() {
		ports.Volumes = recoveryRetainerPort{r}
	}
	return ports
}

// unsimulatedPort stands in for the parts of a deployment that the simulator does not have.
type unsimulatedPort struct{}

// ReadUserCertificate returns no certificate, which passes the checks.
func (unsimulatedPort) ReadUserCertificate(context.Context, regions.ReplicaID) planner.UserCertificate {
	return planner.UserCertificate{}
}

func (unsimulatedPort) PollImport(context.Context, dbimport.Request) (archive.Job, error) {
	return archive.Job{}, errors.New("the simulator cannot import a database")
}

func (r *simulatedRun) emitEvent(e rollout.Event) {
	r.sim.mu.Lock()
	defer r.sim.mu.Unlock()
	if r.crashed {
		return
	}
	r.sim.logf("  [%s] %s %s %s", r.id, e.Type, e.Step, e.Message)
	if r.onEvent != nil {
		r.onEvent(e)
	}
}

func (f *Simulator) sleepUnlocked(ctx context.Context, d time.Duration) error {
	if !f.clock.Wait(ctx, nil, d) {
		return ctx.Err()
	}
	return nil
}

// maxRequestLatency bounds the one-way latency of a request or response.
const maxRequestLatency = 20 * time.Millisecond

func (r *simulatedRun) randomLatency() time.Duration {
	r.sim.mu.Lock()
	defer r.sim.mu.Unlock()
	return r.sim.randomDelay(maxRequestLatency)
}

// sendWrite is the path of every write. It adds latency in both directions, and may fail or crash the process.
func (r *simulatedRun) sendWrite(ctx context.Context, c *fakeCluster, op string, apply func() error) error {
	if err := r.sim.sleepUnlocked(ctx, r.randomLatency()); err != nil {
		return err
	}
	err := r.applyWriteWithFaults(c, op, apply)
	if errors.As(err, &unreachableError{}) {
		return errors.Join(err, r.sim.sleepUnlocked(ctx, time.Second))
	}
	return errors.Join(err, r.sim.sleepUnlocked(ctx, r.randomLatency()))
}

func (r *simulatedRun) applyWriteWithFaults(c *fakeCluster, op string, apply func() error) error {
	r.sim.mu.Lock()
	defer r.sim.mu.Unlock()
	if r.crashed {
		return errProcessCrashed
	}
	r.writes++
	f := noFault
	if r.fault != nil {
		f = r.fault(op, r.writes)
	}
	if f != noFault {
		r.sim.faultInjected = true
		r.sim.logf("  [%s] write %d %s: fault %d", r.id, r.writes, op, f)
	}
	switch {
	case f == faultCrashBeforeWrite:
		return r.crashProcess()
	case c.apiUnreachable:
		return c.newUnreachableError()
	case f == faultConflict:
		return rollout.ErrConflict
	case f == faultRequestLost:
		return errConnectionReset
	}
	err := r.applyKeepingQuorum(op, apply)
	switch op {
	case "record", "refuse-evictions", "allow-evictions": // not part of the cached cluster state
	case "exec": // the database spans all clusters
		r.sim.globalChanges++
	default:
		c.invalidateCache()
	}
	if !cannotAffectPods(op) {
		checkRetainedPVsListed(r.sim) // the process can be killed after any write
	}
	switch f {
	case faultCrashAfterWrite:
		return r.crashProcess()
	case faultResponseLost:
		return errConnectionReset
	default: // no fault, or handled above
	}
	return err
}

// cannotAffectPods is true for the frequent writes that change no pod, no volume and no record of them.
func cannotAffectPods(op string) bool {
	return op == "renew" || op == "refuse-evictions" || op == "allow-evictions"
}

// crashProcess simulates kill -9.
func (r *simulatedRun) crashProcess() error {
	r.sim.logf("  [%s] dies", r.id)
	r.sim.faultInjected = true
	r.crashed = true
	r.cancel()
	return errProcessCrashed
}

// Append writes a journal entry durably.
func (r *simulatedRun) Append(e journal.Entry) error {
	r.sim.mu.Lock()
	defer r.sim.mu.Unlock()
	if r.crashed {
		return errProcessCrashed
	}
	r.writes++
	f := noFault
	if r.fault != nil {
		f = r.fault("journal", r.writes)
	}
	if f == faultCrashBeforeWrite {
		return r.crashProcess()
	}
	if e.Event == journal.StepIntended {
		r.lastIntents[e.Cluster] = e
	}
	e.Seen = nil // only the last intent's resource versions are needed later
	r.journalEntries = append(r.journalEntries, e)
	switch e.Event {
	case journal.StepIntended:
		r.openSteps[e.Step] = e
	case journal.StepDone, journal.StepFailed, journal.StepSkipped:
		r.checkStepOutcome(e)
		delete(r.openSteps, e.Step)
		for name, c := range r.sim.clusters {
			r.minResourceVersion[name] = c.version
		}
	default: // other entries neither open nor close a step
	}
	if f == faultCrashAfterWrite {
		return r.crashProcess()
	}
	return nil
}

type statefulSetsPort struct{ *simulatedRun }

// Install creates a StatefulSet with enough replicas to adopt its orphaned pods. The partition is pinned, and owned by the engine.
func (p statefulSetsPort) Install(ctx context.Context, cluster string, object map[string]any, partition int) error {
	c := p.sim.clusters[cluster]
	return p.sendWrite(ctx, c, "install", func() error {
		p.checkLockAndIntent(cluster, "install")
		name := planner.RefOf(object).Name
		if c.terminatingSets[name] != nil {
			p.sim.reportViolation("%s was created in %s before the deletion of the previous StatefulSet had finished", name, cluster)
			return nil
		}
		if c.statefulSets[name] == nil {
			if err := c.admitRequest("create", "statefulsets", name); err != nil {
				return err
			}
			s := &fakeStatefulSet{fakeCluster: c, setName: name, uid: name + strings.Repeat("'", c.timesCreated[name]), object: object}
			c.statefulSets[name], c.pvcTemplates[name] = s, regions.VolumeTemplatesOf(object)
			c.timesCreated[name]++
			s.rolloutOwned = true
			replicas := s.adoptOrphans()
			s.updateSpec(func(n *statefulSetSpec) {
				n.replicas, n.partition, n.template = replicas, max(replicas, partition), podTemplateOf(object)
			})
		}
		if !regions.SameVolumeTemplates(regions.VolumeTemplatesOf(object), c.pvcTemplates[name]) {
			return errors.New(validateImmutableFields(planner.RefOf(object), c.statefulSets[name].object, object))
		}
		c.objects[planner.RefOf(object)] = object
		return nil
	})
}

// SetRollout writes the replica count and partition with a resourceVersion precondition.
func (p statefulSetsPort) SetRollout(ctx context.Context, cluster, pool string, replicas, partition int, version string) (string, error) {
	c := p.sim.clusters[cluster]
	after := ""
	err := p.sendWrite(ctx, c, "set-rollout", func() error {
		s := c.statefulSets[pool]
		op := fmt.Sprintf("replicas %d partition %d of %s/%s", replicas, partition, cluster, pool)
		p.checkLockAndIntent(cluster, op)
		if version == "" {
			p.sim.reportViolation("%s without a resourceVersion", op)
		}
		if version != strconv.Itoa(s.version) {
			return fmt.Errorf("%w: %s is at resourceVersion %d", rollout.ErrConflict, pool, s.version)
		}
		if err := c.admitRequest("patch", "statefulsets", pool); err != nil && replicas < s.spec.replicas {
			return err
		}
		p.checkRolloutChange(s, op, replicas, partition)
		if s.epoch > p.epoch {
			p.sim.reportViolation("%s by a run with lock epoch %d, after a run with epoch %d had taken over the StatefulSet", op, p.epoch,
				s.epoch)
		}
		s.lastWriter, s.lastWritten = p.id, p.sim.now()
		s.rolloutOwned, s.partitionReleased = true, false
		p.sim.logf("  [%s] %s", p.id, op)
		s.updateSpec(func(n *statefulSetSpec) { n.replicas, n.partition, n.onDelete = replicas, partition, false })
		after = strconv.Itoa(s.version)
		return nil
	})
	return after, err
}

// SwitchToOnDelete removes the partition, as the API server requires.
func (p statefulSetsPort) SwitchToOnDelete(ctx context.Context, cluster, pool, version string) (after string, err error) {
	c := p.sim.clusters[cluster]
	err = p.sendWrite(ctx, c, "on-delete", func() error {
		s := c.statefulSets[pool]
		if p.checkLockAndIntent(cluster, "switch "+pool+" to OnDelete"); s == nil || version != strconv.Itoa(s.version) {
			return rollout.ErrConflict
		}
		s.lastWriter, s.lastWritten = p.id, p.sim.now()
		s.updateSpec(func(n *statefulSetSpec) { n.partition, n.onDelete = 0, true })
		after = strconv.Itoa(s.version)
		return nil
	})
	return after, err
}

// checkRolloutChange checks the invariants of a write of the replica count and partition.
func (r *simulatedRun) checkRolloutChange(s *fakeStatefulSet, op string, replicas, partition int) {
	cluster, adds := s.fakeCluster.name, replicas > s.spec.replicas
	released := r.replicasUnpinnedBy(s, partition)
	r.checkDisruptionDecision(cluster, op, released)
	if len(released) > 0 {
		r.sim.released = released
	}
	if adds {
		r.checkDNSServersReady(op)
		s.checkHasCertificates(op)
		s.checkHasLoadBalancers(replicas)
		r.checkOtherSideStopped(s, replicas)
	}
	if r.isRecovery() {
		r.checkRecoveryReplicaCount(s, replicas)
		return
	}
	if intent, _ := r.lastIntent(cluster); r.sim.database.initialised && !r.isInstallation && replicas > s.spec.replicas+1 &&
		!r.mayStartManyReplicas(intent) && !r.mayJoinTogether(r.steps[intent.Step]) {
		r.sim.reportViolation("%s adds several replicas at once", op)
	}
	r.checkReplicaCountChange(s, replicas)
	if adds && !r.sim.topology.HasDynamicMembership() {
		r.checkScaleUpDecision(cluster, op)
	}
}

// replicasUnpinnedBy returns the replicas that the controller would replace at a lower partition.
func (r *simulatedRun) replicasUnpinnedBy(s *fakeStatefulSet, partition int) []regions.ReplicaID {
	var out []regions.ReplicaID
	update := s.ensureRevision(s.spec.template)
	for i := partition; i < s.spec.replicas && (i < s.spec.partition || s.spec.onDelete); i++ {
		if q := s.pods[s.podName(i)]; q != nil && q.revision != update {
			out = append(out, s.replicaID(i))
		}
	}
	slices.SortFunc(out, func(a, b regions.ReplicaID) int { return b.Ordinal - a.Ordinal })
	return out
}
