package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/fleet"
	"quorate.dev/quorate/regions"
)

// scene describes the initial and desired state of a rehearsal. It can be simulated any number of times.
type scene struct {
	wanted  planner.Input
	before  *planner.Input    // nil means empty clusters
	file    string            // the file that describes the initial state
	saved   *planner.Plan     // if nil, a new plan is built
	replace regions.ReplicaID // the replica that loses its volume; zero simulates an apply
	restart time.Duration
	uids    map[string]string // from a saved plan
}

// start returns a new simulator in the initial state, with the planner input and the plan to run.
func (s scene) start(ctx context.Context) (*fleet.Fleet, planner.Input, *planner.Plan, error) {
	model := fleet.New(s.wanted.Topology, fleet.Assumptions{
		Start: modelStart(), Restart: s.restart, UIDs: s.uids, GrowsAtMount: s.wanted.RestartToGrow,
	})
	if s.before != nil {
		if err := bring(ctx, model, *s.before, s.file); err != nil {
			return nil, s.wanted, nil, err
		}
	}
	if s.replace != (regions.ReplicaID{}) {
		model.LoseDisk(ctx, s.replace)
		in, plan := model.Replace(s.wanted, s.replace)
		return model, in, modelled(plan), nil
	}
	if s.saved != nil && s.before != nil {
		fleet.LoseClusters(ctx, model, s.saved.Untouched())
	}
	in := model.Observe(s.wanted)
	if s.saved != nil {
		return model, in, s.saved, nil
	}
	plan := modelled(planner.Build(in))
	noteNameServer(plan, in.Topology)
	return model, in, plan, nil
}

// losable returns a topology that also includes the replicas that the plan removes.
func (s scene) losable() *regions.Topology {
	if s.before == nil {
		return s.wanted.Topology
	}
	return fleet.Spanning(s.before.Topology, s.wanted.Topology)
}

// mostRehearsed limits a rehearsal to a few minutes (see docs/benchmarks.md).
const mostRehearsed = 1000

func (a rehearseCmd) scene(ctx context.Context, o rehearseOptions, planFile string) (scene, error) {
	d, err := a.session.Load(ctx)
	if err != nil {
		return scene{}, err
	}
	if n := len(d.Topology.Replicas()); n > mostRehearsed {
		return scene{}, failure.Invalid(fmt.Errorf("%s has %d replicas, but the simulator supports at most %d. Simulate the same change "+
			"with fewer replicas per cluster", d.File, n, mostRehearsed))
	}
	s := scene{wanted: d.Wanted(), restart: o.restart}
	s.wanted.PromptsForRemoval = true // a rehearsal needs no --allow-removal
	s.wanted.SkipDataVolumeChecks = a.wishes.SkipDataVolumeChecks
	switch {
	case o.replace != "":
		var named planner.Restart
		named, err = toRestart(d.Topology, []string{o.replace})
		s.before, s.file, s.replace = new(d.Wanted()), d.File, named.Replica
	case planFile != "":
		err = a.savedScene(&s, d, planFile)
	case o.from != "":
		err = a.sceneFrom(ctx, &s, o.from)
	}
	return s, err
}

// sceneFrom sets the initial state from the --from topology.
func (a rehearseCmd) sceneFrom(ctx context.Context, s *scene, file string) error {
	data, err := session.ReadFile(ctx, file, a.session.AlsoRead...)
	if err != nil {
		return failure.Advise(fmt.Errorf("--from: %w", err), "pass an earlier version of the topology file to --from. To get that "+
			"version from git, run `git show main:topology.yaml > before.yaml`")
	}
	read, err := session.Parse(data, file)
	if err != nil {
		return err
	}
	wanted := s.wanted.Topology
	if was, is := read.Topology.Metadata.Name, wanted.Metadata.Name; was != is {
		return failure.Invalid(fmt.Errorf("--from must be an earlier topology of the same deployment: %s describes deployment \"%s\", "+
			"but %s describes deployment \"%s\"", file, was, a.settings.GetString("file"), is))
	}
	if !slices.ContainsFunc(read.Topology.OrderedClusters(), func(c regions.Cluster) bool { return has(wanted, c.Name) }) {
		return failure.Advise(failure.Unsafe(fmt.Errorf("%s and %s have no cluster in common, so this change would install a second, "+
			"empty database alongside the existing one", file, a.settings.GetString("file"))),
			"keep the existing cluster names in the new topology. To simulate a new installation, omit --from")
	}
	d, err := a.session.Build(read)
	if err != nil {
		return err
	}
	s.before, s.file = new(d.Wanted()), file
	return nil
}

func has(t *regions.Topology, cluster string) bool {
	_, found := t.ClusterByName(cluster)
	return found
}

// savedScene sets the initial state to the one recorded in a saved plan.
func (a rehearseCmd) savedScene(s *scene, d *session.Deployment, file string) error {
	saved, err := readPlan(file)
	if err != nil {
		return err
	}
	if name := s.wanted.Topology.Metadata.Name; saved.Deployment != name {
		return failure.Invalid(fmt.Errorf("%s is a plan for deployment \"%s\", but the topology describes deployment \"%s\". Select the "+
			"matching topology file with -f", file, saved.Deployment, name))
	}
	if moved := saved.MovedOffline(s.wanted); len(moved) > 0 {
		return a.stale(file, moved)
	}
	all, err := a.withRemovedClusters(d, saved)
	if err != nil {
		return failure.Advise(failure.Invalid(fmt.Errorf("cannot simulate the clusters that %s removes: %w", file, err)),
			"start from a topology that still includes the removed clusters: quorate rehearse --from FILE")
	}
	if before, installed := fleet.Former(saved, all); installed {
		s.before = &before
	}
	s.wanted.NewDisks, s.wanted.RestartToGrow = saved.Basis.NewDisks, saved.Basis.RestartToGrow // for re-runs after an injected failure
	s.wanted.Without, s.wanted.SkipDataVolumeChecks = saved.Without, saved.Basis.SkipDataVolumeChecks
	s.saved, s.file, s.uids = saved.Plan, file, fleet.UIDs(saved)
	noteNameServer(s.saved, s.wanted.Topology)
	return nil
}

// withRemovedClusters returns the deployment together with the clusters that a saved plan removes, and notes that assumption in the plan.
func (a rehearseCmd) withRemovedClusters(d *session.Deployment, saved *planner.Saved) (planner.Input, error) {
	in := d.Wanted()
	if len(saved.Leavers) == 0 {
		return in, nil
	}
	in.Topology = fleet.WithRemovedClusters(saved, d.Topology)
	wider, err := a.session.Build(session.Declaration{File: d.File, Topology: in.Topology})
	if err != nil {
		return in, err
	}
	in.Desired = maps.Clone(wider.Desired)
	maps.Copy(in.Desired, d.Desired) // the plan's changes refer to these
	saved.Notes = append(saved.Notes, "the saved plan lacks some settings of the cluster that is being removed. For those settings, the "+
		"simulation uses the values of the smallest remaining cluster")
	return in, nil
}

func bring(ctx context.Context, model *fleet.Fleet, in planner.Input, file string) error {
	in.CheckManifests = false // this deployment is already running
	in = model.Observe(in)
	plan := planner.Build(in)
	err := session.Runnable(plan)
	if err == nil {
		err = model.Bring(ctx, in, plan)
	}
	if err != nil {
		return fmt.Errorf("cannot simulate the starting state from %s: %w", file, errors.Join(err, faults(model)))
	}
	return nil
}
