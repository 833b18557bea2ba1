package simulator

import (
	"cmp"
	"context"
	"slices"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/rollout/journal"
	"quorate.dev/quorate/planner/safety/collector"
	"quorate.dev/quorate/regions"
)

// Assumptions holds the parameters of a simulation.
type Assumptions struct {
	Start   time.Time     // the initial time of the virtual clock
	Restart time.Duration // how long a replica is down during a restart
	// UIDs are the clusters' UIDs (see ClusterUIDs). Other clusters get generated ones.
	UIDs map[string]string
	// ExpandsAtMount means that a file system is expanded only when its pod starts.
	ExpandsAtMount bool
}

// New returns an empty simulator with its own virtual clock. Its runs are deterministic.
func New(topology *regions.Topology, a Assumptions) *Simulator {
	const lag = 10 * time.Millisecond
	// Nothing reads the progress or competes for the lock, so a soak of days needs neither heartbeats nor Lease renewals.
	const year = 365 * 24 * time.Hour
	f := newSimulator(clock.NewVirtual(a.Start), simulatorOptions{
		fixedDelays: true, controllerLag: lag, watchLag: lag, dnsLag: lag,
		startTime:          a.Restart * 2 / 3, // terminating, starting and becoming ready each take half of this
		dnsServerStartTime: 20 * time.Second,
		catchUpTime:        metricsLag,
		loadBalancers:      loadBalancerOptions{provisionTime: 20 * time.Second},
		leaseTTL:           year, heartbeat: year,
	}, topology)
	for name, c := range f.clusters {
		c.uid = cmp.Or(a.UIDs[name], c.uid)
		if a.ExpandsAtMount {
			c.driver.expansion = expandAtNextMount
		}
	}
	return f
}

// Now returns the simulated time.
func (f *Simulator) Now() time.Time { return f.clock.Now() }

// Violations returns the safety invariants that runs have violated. Any violation is a bug in quorate.
func (f *Simulator) Violations() []string { return slices.Clone(f.violations) }

// Observe returns the input with the simulator's current state, and makes its topology the desired one.
func (f *Simulator) Observe(in planner.Input) planner.Input {
	f.mutateLocked(func() {
		if in = f.observeClusters(in); in.ChangesTombstones() {
			in = observeClustersToCleanUp(f, in)
			return
		}
		if in.Topology.UsesCertManager() { // the pod templates may count the changes of the trust bundle
			in.Desired = planner.CopyDesired(in.Desired) // simulators share it
			if planner.SetTrustAnnotation(in) {
				in = f.observeClusters(in)
			}
		}
		in = observeRemovedClusters(f, in)
		in = f.newCollector(in).ForApply(context.Background(), in)
	})
	return in
}

// observeClusters observes the clusters of the topology file, without querying the database. The caller must hold f.mu.
func (f *Simulator) observeClusters(in planner.Input) planner.Input {
	in.Topology = regions.WithoutRemovedClusters(cmp.Or(in.FileTopology, in.Topology))
	in.Tombstoned, in.FileTopology = nil, nil
	f.setTopology(in.Topology)
	if in.TopologyID != "" { // it identifies the file's text, but a simulated run records the canonical form
		in.TopologyID = regions.TopologyID(recordedTopologyText(in.Topology))
	}
	in.Profile = f.simulateProfile(in.Profile)
	f.hasHealthCheck = in.Profile.Hooks.HealthCheck != nil
	f.containerName, f.noInitCommand = cmp.Or(in.Topology.Spec.Container, in.Profile.Container), in.Profile.Hooks.Init == nil
	in.Observed, in.Now = nil, f.now()
	for _, name := range f.clusterNames() {
		in.Observed = append(in.Observed, f.clusters[name].observeForPlan(in.Desired[name]))
	}
	return collector.Reset(in)
}

// Run runs a plan on the simulator with the given run ID. emit receives every event.
func (f *Simulator) Run(ctx context.Context, in planner.Input, plan *planner.Plan, id string, emit func(rollout.Event)) error {
	r := f.newRun(in, plan, id)
	r.onEvent = emit
	return r.runEngine(ctx, in, plan)
}

// runEngine runs the plan without waiting for approvals or maintenance windows.
func (r *simulatedRun) runEngine(ctx context.Context, in planner.Input, plan *planner.Plan) error {
	r.sim.approveRun(in.Topology.Spec.Rollout.Approve, r.id)
	if r.sim.declaredDatabase() != nil {
		plan = withoutUnsimulatedSteps(plan)
	}
	work := r.runConfig(in)
	work.Topology, work.TopologyText = withoutMaintenanceWindows(in.Topology), recordedTopologyText(in.Topology)
	work.By.Topology = regions.TopologyID(work.TopologyText)
	ctx, r.cancel = context.WithCancel(ctx)
	defer r.cancel()
	var err error
	r.sim.clock.Run(func() { err = rollout.Run(ctx, r.enginePorts(), work, plan) })
	return err
}

// RunSetup runs a plan only to set up its result, with shortened startup times.
func (f *Simulator) RunSetup(ctx context.Context, in planner.Input, plan *planner.Plan) error {
	usual := f.opts.startTime
	f.mutateLocked(func() { f.opts.startTime, f.preinstalling = min(usual, time.Second), true })
	defer f.mutateLocked(func() { f.opts.startTime, f.preinstalling = usual, false })
	return f.Run(ctx, in, plan, "before", func(rollout.Event) {})
}

func (f *Simulator) newRun(in planner.Input, plan *planner.Plan, id string) *simulatedRun {
	r := &simulatedRun{
		sim: f, id: id, input: in, lastIntents: map[string]journal.Entry{}, openSteps: map[string]journal.Entry{},
		minResourceVersion: map[string]int{}, seenLeases: map[string]observedLease{},
		steps:           map[string]planner.Step{},
		skippedClusters: map[string]bool{}, excludedRegions: plan.ExcludedRegions, removedReplicas: plan.RemovedReplicas(),
		startedWithoutQuorum: !f.lockAndCheckMajorityRunning(), planAcceptsOutage: plan.AcceptsOutage,
	}
	f.mutateLocked(func() {
		r.recoveryRun = f.recovery.requests[plan]
		bootstrapsItself := in.Topology.UsesMemberList() || f.declaredDatabase() != nil && f.noInitCommand
		r.isInstallation = bootstrapsItself && len(plan.UnavailableClusters()) == 0 && !f.hasFinishedInstallation(in.Topology)
		f.skipsHealthCheck[id] = in.ExpectsOutage || slices.ContainsFunc(plan.Unknown, func(u planner.UnknownResult) bool {
			return u.Check == "health" && u.Assumed
		})
		f.expectsNodes[id], f.recovery.protectsVolumes = plan.ExpectsNodes, r.isRecovery()
	})
	for _, s := range plan.Steps {
		r.steps[s.ID] = s
		r.revertsDrill = r.revertsDrill || s.Traits().RestoresReplicas
		r.replacesVolume = r.replacesVolume || s.Payload.Replaces
	}
	for _, cluster := range slices.Concat(plan.UnavailableClusters(), plan.UntouchedRemovedClusters()) {
		r.skippedClusters[cluster] = true
	}
	return r
}

// hasFinishedInstallation is the simulator's own judgement. The caller has locked the simulator.
func (f *Simulator) hasFinishedInstallation(t *regions.Topology) bool {
	ready := 0
	for _, c := range f.clusters {
		if recordsDatabase(c.stateConfigMap) {
			return true
		}
		ready += len(lists.Filter(c.sortedPods(), func(p *fakePod) bool { return p.isUp() && !p.isReadReplica() }))
	}
	return ready > 0 && !t.UsesMemberList() || 2*ready > len(t.MemberReplicas())
}

func recordsDatabase(s regions.StateConfigMap) bool {
	return s.Database.ClusterID != "" || s.Database.Installed != ""
}

func (r *simulatedRun) runConfig(in planner.Input) rollout.RunConfig {
	return rollout.RunConfig{
		Run: r.id, By: regions.RunRecord{User: "operator@machine", Command: "quorate apply", Version: "devel"}, Topology: in.Topology,
		Profile: in.EffectiveProfile(), Desired: in.Desired, PreviousTemplates: in.PreviousTemplates, Slots: planner.SeedReplicas(in),
		Templates: planner.PlannedTemplates(in), LeaseTTL: r.sim.opts.leaseTTL, Term: in.LockTerm(), Heartbeat: r.sim.opts.heartbeat,
	}
}
