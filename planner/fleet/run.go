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

// Assumptions are what a model of a fleet takes for granted.
type Assumptions struct {
	Start   time.Time     // when it is, when it begins
	Restart time.Duration // how long a replica is away when it is restarted
	// UIDs are the UIDs of the clusters that a plan names (see UIDs); others get some.
	UIDs map[string]string
	// GrowsAtMount: a file system follows its volume only as a pod starts.
	GrowsAtMount bool
}

// New gives a fleet without anything in it, under a virtual clock of its own. The same runs on it take the same
// course each time.
func New(topology *regions.Topology, a Assumptions) *Fleet {
	const moment = 10 * time.Millisecond
	// Nobody watches, and nobody else wants the lock: a soak of days needs neither a message nor a renewal every few
	// seconds.
	const year = 365 * 24 * time.Hour
	f := newFleet(clock.NewVirtual(a.Start), options{
		even: true, controllerLag: moment, watchLag: moment, nameLag: moment,
		startTime:      a.Restart * 2 / 3, // a pod takes half of it to end, to run, and to be ready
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

// Now is the time in the fleet.
func (f *Fleet) Now() time.Time { return f.clock.Now() }

// Broken are the rules of a run that were broken, each with when and by whom. There are none
// unless quorate has a fault.
func (f *Fleet) Broken() []string { return slices.Clone(f.violations) }

// Observe returns the input with what is true in the fleet now. Its topology is the one that is wanted from now on.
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

// Run lets the engine run a plan on the fleet, under the run's ID. tell gets every event as it happens.
func (f *Fleet) Run(ctx context.Context, in planner.Input, plan *planner.Plan, id string, tell func(rollout.Event)) error {
	r := f.process(in, plan, id)
	r.on = tell
	return r.execute(ctx, in, plan)
}

// execute runs the engine. It waits neither for people nor for a time of day.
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

// Bring runs a plan for its outcome alone: how long replicas take to start does not matter.
func (f *Fleet) Bring(ctx context.Context, in planner.Input, plan *planner.Plan) error {
	usual := f.opts.startTime
	f.do(func() { f.opts.startTime, f.broughtUp = min(usual, time.Second), true })
	defer f.do(func() { f.opts.startTime, f.broughtUp = usual, false })
	return f.Run(ctx, in, plan, "before", func(rollout.Event) {})
}

// process returns a process that is to run the plan.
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
