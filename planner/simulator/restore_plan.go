package simulator

import (
	"context"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// PlanRecovery observes the simulator as `quorate backup restore` and `quorate recover` observe real clusters, and returns the input and
// the plan for the request. The input has only the remaining clusters, and file is the topology that may also list lost ones.
func PlanRecovery(ctx context.Context, f *Simulator, in planner.Input, file *regions.Topology, request planner.RecoveryRequest) (
	planner.Input, *planner.Plan,
) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.setTopology(file)
	in = f.observeClusters(in)
	run := recoveryRun{
		file: file, undo: request.Operation == planner.OperationUndo, remaining: regions.ClusterNames(in.Topology), lost: request.Lost,
		unfenced: request.Unfenced,
		members:  lists.Map(in.Topology.MemberReplicas(), func(r regions.Replica) regions.ReplicaID { return r.ID }),
	}
	if request.Snapshot != "" {
		run.snapshotFile = new(f.recovery.snapshots[request.Snapshot])
	}
	isLost := func(cluster, _ string) bool { return slices.Contains(request.Lost, cluster) }
	in = observeOtherClusters(f, in, regions.ClustersOutside(in.Topology, file, planner.ReachableStates(in.Observed), isLost,
		load.ParseRecorded))
	selectCurrentDatabase(f)
	in = f.newCollector(in).Collect(ctx, in, nil, evidence.Reports)
	in, plan := f.newCollector(in).Plan(ctx, in, func(in planner.Input) *planner.Plan { return planner.BuildRecovery(in, request) })
	f.recovery.requests[plan] = run
	return in, plan
}
