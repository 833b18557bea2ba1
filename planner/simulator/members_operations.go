package simulator

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// memberOperations is the part of the simulator that queries and changes the database's membership.
type memberOperations struct{ sim *Simulator }

type memberListsPort struct{ *simulatedRun }

// Write writes the member list with a resourceVersion precondition.
func (p memberListsPort) Write(ctx context.Context, cluster string, list regions.MemberList) error {
	c := p.sim.clusters[cluster]
	return p.sendWrite(ctx, c, "list", func() error {
		if list.ResourceVersion != c.memberList.ResourceVersion {
			return fmt.Errorf("%w: the member list is at resourceVersion %q", rollout.ErrConflict, c.memberList.ResourceVersion)
		}
		if !c.namespaceExists {
			return fmt.Errorf("write the member list in %s: namespace not found", cluster)
		}
		p.checkLockAndIntent(cluster, "list")
		p.checkMemberList(c, list)
		p.sim.logf("  [%s] list in %s: %s %s", p.id, cluster, list.State, list.List)
		c.setMemberList(list)
		return nil
	})
}

func (c *fakeCluster) setMemberList(list regions.MemberList) {
	list.ResourceVersion = strconv.Itoa(c.version + 1)
	c.memberList = list
	c.recordChange()
}

// LoseVolume deletes a replica's PV, and advances the clock until the recreated pod is unschedulable.
func (f memberOperations) LoseVolume(ctx context.Context, id regions.ReplicaID) {
	f.sim.mutateLocked(func() {
		f.breakVolume(id, func(v *fakePV) {
			v.deleted = true
			delete(f.sim.clusters[id.Cluster].pvs, v.name)
		})
	})
	f.sim.clock.Run(func() { f.sim.clock.Wait(ctx, nil, f.sim.opts.startTime+time.Minute) })
}

// breakVolume makes a replica's volume unusable and deletes its pod, which then fails to start.
func (f memberOperations) breakVolume(id regions.ReplicaID, damage func(*fakePV)) {
	f.sim.logf("%s: its disk is spoilt", id)
	damage(f.dataVolumeOf(id))
	if status := f.sim.database.replicaStatuses[id]; status != nil { // a read replica has none
		status.dataLost = true
	}
	if p := f.sim.clusters[id.Cluster].pods[id.Pod()]; p != nil {
		p.terminatePod(p, "hand")
	}
}

// Replace observes the simulator, and returns the input and the plan that gives a replica an empty volume.
func (f memberOperations) Replace(in planner.Input, id regions.ReplicaID) (planner.Input, *planner.Plan) {
	return PlanWithEvidence(context.Background(), f.sim, f.sim.Observe(in), func(in planner.Input) *planner.Plan {
		return planner.BuildReplace(in, id)
	})
}
