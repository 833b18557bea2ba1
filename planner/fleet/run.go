package fleet

import (
	"cmp"
	"context"
	"slices"
	"time"

	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/planner/journal"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// Assumptions holds the parameters of a simulation.
type Assumptions struct {
	Start   time.Time     // the initial time of the virtual clock
	Restart time.Duration // how long a replica is down during a restart
	// UIDs are the clusters' UIDs (see ClusterUIDs). Other clusters get generated ones.
	UIDs map[string]string
	// GrowsAtMount means that a file system is expanded only when its pod starts.
	GrowsAtMount bool
}

// New returns an empty simulator with its own virtual clock. Its runs are deterministic.
func New(topology *regions.Topology, a Assumptions) *Fleet {
	const moment = 10 * time.Millisecond
	// Nothing reads the progress or competes for the lock, so a soak of days needs neither heartbeats nor Lease renewals.
	const year = 365 * 24 * time.Hour
	f := newFleet(clock.NewVirtual(a.Start), options{
		even: true, controllerLag: moment, watchLag: moment, nameLag: moment,
		startTime:      a.Restart * 2 / 3, // terminating, starting and becoming ready each take half of this
		nameServerTime: 20 * time.Second,
		rebuild:        figuresAge,
		leaseTTL:       year, heartbeat: year,
	}, topology)
	for name, c := range f.clusters {
		c.uid = cmp.Or(a.UIDs[name], c.uid)
		if a.GrowsAtMount {
			c.driver.grows = atNextMount
		}
	}
	return f
}

// Now returns the simulated time.
func (f *Fleet) Now() time.Time { return f.clock.Now() }

// Broken returns the safety invariants that runs have violated. Any violation is a bug in quorate.
func (f *Fleet) Broken() []string { return slices.Clone(f.violations) }

// Observe returns the input with the simulator's current state, and makes its topology the desired one.
func (f *Fleet) Observe(in planner.Input) planner.Input {
	f.do(func() {
		in.Topology = regions.Staying(in.Topology)
		f.want(in.Topology)
		f.hasGate = in.Profile.Hooks.Gate != nil
		f.container, f.unattended = in.Profile.Container, in.Profile.Hooks.Init == nil
		in.Observed, in.Now, f.rules = nil, f.now(), f.replication(in)
		for _, name := range f.names() {
			in.Observed = append(in.Observed, f.clusters[name].observation(in.Desired[name]))
		}
		in.ConfigMaps, in.Replication = liveConfigMaps(f), f.queryReplication(in)
		in = f.queryForPlan(f.askMoves(withLeavers(f, in)))
		in.Offers = f.askStorage(in)
		if in.Prechecks = nil; planner.NeedsPrecheck(in) {
			in = withPrechecks(f, in, planner.Build)
		}
	})
	return in
}

// liveConfigMaps returns the ConfigMaps of every cluster that can be reached.
func liveConfigMaps(f *Fleet) map[string][]map[string]any {
	out := map[string][]map[string]any{}
	for name, c := range f.clusters {
		for ref, object := range c.objects {
			if ref.Is("ConfigMap") && !c.silent {
				out[name] = append(out[name], object)
			}
		}
	}
	return out
}

// replication returns the simulated database's actual replication rules, even while no query would succeed; nil before it exists.
func (f *Fleet) replication(in planner.Input) []regions.Replication {
	hook := answers.AsksVoters(in.Profile.Hooks)
	if hook == nil {
		return nil
	}
	stdout, known := f.played.printVoters(hook.Argv)
	if !known {
		return nil
	}
	rules, err := answers.ReadRules(in.Profile.Hooks, stdout)
	if err != nil {
		f.violation("cannot query the simulated database: %v", err)
	}
	return rules
}

// Run runs a plan on the simulator with the given run ID. emit receives every event.
func (f *Fleet) Run(ctx context.Context, in planner.Input, plan *planner.Plan, id string, tell func(rollout.Event)) error {
	r := f.process(in, plan, id)
	r.on = tell
	return r.execute(ctx, in, plan)
}

// execute runs the plan without waiting for approvals or maintenance windows.
func (r *run) execute(ctx context.Context, in planner.Input, plan *planner.Plan) error {
	r.approve(in.Topology.Spec.Rollout.Approve, r.id)
	work := r.work(in)
	work.Topology, work.TopologyText = atAnyTime(in.Topology), onRecord(in.Topology)
	work.By.Topology = regions.TopologyID(work.TopologyText)
	ctx, r.cancel = context.WithCancel(ctx)
	defer r.cancel()
	var err error
	r.clock.Run(func() { err = rollout.Run(ctx, r.ports(), work, plan) })
	return err
}

// Bring runs a plan only to set up its result, with shortened startup times.
func (f *Fleet) Bring(ctx context.Context, in planner.Input, plan *planner.Plan) error {
	usual := f.opts.startTime
	f.do(func() { f.opts.startTime, f.broughtUp = min(usual, time.Second), true })
	defer f.do(func() { f.opts.startTime, f.broughtUp = usual, false })
	return f.Run(ctx, in, plan, "before", func(rollout.Event) {})
}

func (f *Fleet) process(in planner.Input, plan *planner.Plan, id string) *run {
	r := &run{
		Fleet: f, id: id, intents: map[string]journal.Entry{}, open: map[string]journal.Entry{}, oldestUsable: map[string]int{},
		steps: map[string]planner.Step{},
		away:  map[string]bool{}, without: plan.Without, removes: plan.Removed(),
		installs: in.Topology.ListsMembers() && !plan.Promise.InForce, stood: !f.serving(),
	}
	f.do(func() { f.expecting[id] = plan.ExpectsNodes })
	for _, s := range plan.Steps {
		r.steps[s.ID] = s
		r.returns = r.returns || s.Traits().BringsBack
		r.replaces = r.replaces || s.Payload.Replaces
	}
	for _, cluster := range slices.Concat(plan.Away(), plan.Untouched()) {
		r.away[cluster] = true
	}
	return r
}

func (r *run) work(in planner.Input) rollout.Work {
	return rollout.Work{
		Run: r.id, By: regions.RunRecord{Who: "operator@machine", Command: "quorate apply", Version: "devel"}, Topology: in.Topology,
		Profile: in.Commands(), Desired: in.Desired, Former: in.Former, Slots: planner.Slots(in),
		Templates: planner.PlannedTemplates(in), LeaseTTL: r.opts.leaseTTL, Term: in.Term(), Heartbeat: r.opts.heartbeat,
	}
}
