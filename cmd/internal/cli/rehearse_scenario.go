package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/simulator"
	"quorate.dev/quorate/regions"
)

// rehearsalScenario describes the initial and desired state of a rehearsal. It can be simulated any number of times.
type rehearsalScenario struct {
	desired     planner.Input
	initial     *planner.Input    // nil means empty clusters
	initialFile string            // the file that describes the initial state
	saved       *planner.Plan     // if nil, a new plan is built
	replace     regions.ReplicaID // the replica that loses its volume; zero simulates an apply
	recovery    *recoveryScenario // nil unless a restore or recovery is simulated
	restartTime time.Duration
	clusterUIDs map[string]string // from a saved plan
	unreachable []string          // the clusters of --exclude-region
}

// newSimulation returns a new simulator in the initial state, with the planner input and the plan to run.
func (s rehearsalScenario) newSimulation(ctx context.Context) (*simulator.Simulator, planner.Input, *planner.Plan, error) {
	sim := simulator.New(s.desired.Topology, simulator.Assumptions{
		Start: simulationStartTime(), Restart: s.restartTime, UIDs: s.clusterUIDs, ExpandsAtMount: s.desired.RestartToExpand,
	})
	if s.initial != nil {
		if err := installInitialState(ctx, sim, *s.initial, s.initialFile); err != nil {
			return nil, s.desired, nil, err
		}
	}
	simulator.LoseClusters(ctx, sim, s.unreachable)
	if s.recovery != nil {
		in, plan := s.recovery.planAfterDisaster(ctx, sim, s.desired)
		return sim, in, plan, nil
	}
	if s.replace != (regions.ReplicaID{}) {
		sim.LoseVolume(ctx, s.replace)
		in, plan := sim.Replace(s.desired, s.replace)
		return sim, in, clearSimulatedClusterInfo(plan), nil
	}
	if s.saved != nil && s.initial != nil {
		simulator.AssumeSavedReplication(sim, s.desired, s.saved)
		simulator.AssumeDataIsReadable(sim, s.desired)
		simulator.LoseClusters(ctx, sim, s.saved.UntouchedRemovedClusters())
	}
	in := sim.Observe(s.desired)
	if s.saved != nil {
		return sim, in, s.savedPlanOrRefusal(in), nil
	}
	plan := clearSimulatedClusterInfo(planner.Build(in))
	noteMissingDNSServer(plan, in.Topology)
	return sim, in, plan, nil
}

// savedPlanOrRefusal returns the saved plan, or a refused plan if its removal lacks --allow-removal. No other refusal is evaluated again,
// because the simulator only approximates the state from which the plan was built.
func (s rehearsalScenario) savedPlanOrRefusal(in planner.Input) *planner.Plan {
	if s.saved.Removal == nil {
		return s.saved
	}
	fresh := planner.Build(in)
	if slices.ContainsFunc(fresh.Refusals, func(r planner.Refusal) bool { return r.Code == planner.CodeRemovalNotAllowed }) {
		return clearSimulatedClusterInfo(fresh)
	}
	return s.saved
}

// assumptions returns the notes on how the simulator models a database whose commands it does not implement.
func (s rehearsalScenario) assumptions() []string {
	return simulator.ProfileAssumptions(s.desired.Topology, s.desired.Profile)
}

// topologyWithAllReplicas returns a topology that also includes the replicas that the plan removes.
func (s rehearsalScenario) topologyWithAllReplicas() *regions.Topology {
	if s.initial == nil {
		return s.desired.Topology
	}
	return simulator.TopologyUnion(s.initial.Topology, s.desired.Topology)
}

// maxSimulatedReplicas limits a rehearsal to a few minutes (see docs/benchmarks.md).
const maxSimulatedReplicas = 1000

func (a rehearseCmd) loadScenario(ctx context.Context, o rehearseOptions, planFile string) (rehearsalScenario, error) {
	d, err := a.session.LoadDeployment(ctx)
	if err != nil {
		return rehearsalScenario{}, err
	}
	if n := len(d.Topology.Replicas()); n > maxSimulatedReplicas {
		return rehearsalScenario{}, failure.InvalidInput(fmt.Errorf("%s has %d replicas, but the simulator supports at most %d. "+
			"Simulate the same change "+
			"with fewer replicas per cluster", d.File, n, maxSimulatedReplicas))
	}
	if err := cmp.Or(a.validatePlanOptions(false), a.session.ValidateRebuiltFlag(d)); err != nil {
		return rehearsalScenario{}, err
	}
	s := rehearsalScenario{desired: d.OfflinePlanInputWith(a.session.PlanOptions), restartTime: o.restartTime}
	switch {
	case o.recovery.isSet():
		err = a.startFromDisaster(ctx, &s, d, o.recovery)
	case o.replace != "":
		var named planner.Restart
		named, err = parseRestartTarget(d.Topology, []string{o.replace})
		s.initial, s.initialFile, s.replace = new(d.OfflinePlanInput()), d.File, named.Replica
	case planFile != "":
		err = a.startFromSavedPlan(&s, d, planFile)
	case o.from != "":
		err = a.startFromTopologyFile(ctx, &s, o.from)
	}
	if err != nil {
		return s, err
	}
	for _, region := range a.planOptions.ExcludedRegions {
		clusters := planner.ClustersInRegions(s.topologyWithAllReplicas(), []string{region})
		if len(clusters) == 0 {
			return s, failure.InvalidInput(fmt.Errorf("--exclude-region %s: no such region in the topology", region))
		}
		s.unreachable = append(s.unreachable, clusters...)
	}
	return s, nil
}

// startFromTopologyFile sets the initial state from the --from topology.
func (a rehearseCmd) startFromTopologyFile(ctx context.Context, s *rehearsalScenario, file string) error {
	data, err := session.ReadFile(ctx, file, a.session.AlsoRead...)
	if err != nil {
		return failure.WithHint(fmt.Errorf("--from: %w", err), "pass an earlier version of the topology file to --from. To get that "+
			"version from git, run `git show main:topology.yaml > before.yaml`")
	}
	declared, err := session.ParseTopology(data, file, a.session.AlsoRead...)
	if err != nil {
		return err
	}
	wanted := s.desired.Topology
	if oldName, newName := declared.Topology.Metadata.Name, wanted.Metadata.Name; oldName != newName {
		return failure.InvalidInput(fmt.Errorf("--from must be an earlier topology of the same deployment: %s describes deployment "+
			"\"%s\", "+
			"but %s describes deployment \"%s\"", file, oldName, a.settings.GetString("file"), newName))
	}
	if !slices.ContainsFunc(declared.Topology.OrderedClusters(), func(c regions.Cluster) bool { return hasCluster(wanted, c.Name) }) {
		return failure.WithHint(failure.UnsafePlan(fmt.Errorf("%s and %s have no cluster in common, so this change would install a "+
			"second, "+
			"empty database alongside the existing one", file, a.settings.GetString("file"))),
			"keep the existing cluster names in the new topology. To simulate a new installation, omit --from")
	}
	d, err := a.session.BuildDeployment(declared)
	if err != nil {
		return err
	}
	s.initial, s.initialFile, s.desired.TrustsImageTags = new(d.OfflinePlanInput()), file, true
	return nil
}

func hasCluster(t *regions.Topology, cluster string) bool {
	_, found := t.ClusterByName(cluster)
	return found
}

// startFromSavedPlan sets the initial state to the one recorded in a saved plan.
func (a rehearseCmd) startFromSavedPlan(s *rehearsalScenario, d *session.Deployment, file string) error {
	saved, err := readSavedPlan(file)
	if err != nil {
		return err
	}
	if name := s.desired.Topology.Metadata.Name; saved.Deployment != name {
		return failure.InvalidInput(fmt.Errorf("%s is a plan for deployment \"%s\", but the topology describes deployment \"%s\". "+
			"Select the "+
			"matching topology file with -f", file, saved.Deployment, name))
	}
	if err := a.checkOverrides(file, saved.Baseline); err != nil {
		return err
	}
	if drift := saved.OfflineDrift(s.desired); len(drift) > 0 {
		return a.reportStalePlan(file, drift)
	}
	all, err := a.withRemovedClusters(d, saved)
	if err != nil {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("cannot simulate the clusters that %s removes: %w", file, err)),
			"start from a topology that still includes the removed clusters: quorate rehearse --from FILE")
	}
	if before, installed := simulator.InputBeforePlan(saved, all); installed {
		s.initial = &before
	}
	s.desired.ExcludedRegions = saved.ExcludedRegions // for re-runs after an injected failure
	// The simulator has no rebuilt or tombstoned clusters, and no terminating PVCs.
	s.desired.Rebuilt, s.desired.CleanUp, s.desired.DropTombstones, s.desired.DiscardVolume = nil, nil, nil, regions.ReplicaID{}
	s.saved, s.initialFile, s.clusterUIDs = saved.Plan, file, simulator.ClusterUIDs(saved)
	noteMissingDNSServer(s.saved, s.desired.Topology)
	return nil
}

// withRemovedClusters returns the deployment together with the clusters that a saved plan removes, and notes that assumption in the plan.
func (a rehearseCmd) withRemovedClusters(d *session.Deployment, saved *planner.SavedPlan) (planner.Input, error) {
	in := d.OfflinePlanInput()
	if len(saved.RemovedClusters) == 0 {
		return in, nil
	}
	in.Topology = simulator.WithRemovedClusters(saved, d.Topology)
	full, err := a.session.BuildDeployment(session.TopologyFile{File: d.File, Topology: in.Topology})
	if err != nil {
		return in, err
	}
	in.Desired = maps.Clone(full.Desired)
	maps.Copy(in.Desired, d.Desired) // the plan's changes refer to these
	saved.Notes = append(saved.Notes, "the saved plan lacks some settings of the cluster that is being removed. For those settings, the "+
		"simulation uses the values of the smallest remaining cluster")
	return in, nil
}

func installInitialState(ctx context.Context, sim *simulator.Simulator, in planner.Input, file string) error {
	in.CheckManifests = false // this deployment is already running
	in = sim.Observe(in)
	plan := planner.Build(in)
	err := session.CheckPlanRunnable(plan)
	if err == nil {
		err = sim.RunSetup(ctx, in, plan)
	}
	if err != nil {
		return fmt.Errorf("cannot simulate the starting state from %s: %w", file, errors.Join(err, invariantViolationError(sim)))
	}
	return nil
}
