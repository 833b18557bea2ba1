package fleet

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// crew is the part of the simulator that queries and changes the database's membership.
type crew struct{ *Fleet }

type listsPort struct{ *run }

// Write writes the member list with a resourceVersion precondition.
func (p listsPort) Write(ctx context.Context, cluster string, list regions.MemberList) error {
	c := p.clusters[cluster]
	return p.write(ctx, c, "list", func() error {
		if list.ResourceVersion != c.list.ResourceVersion {
			return fmt.Errorf("%w: the member list is at resourceVersion %q", rollout.ErrChanged, c.list.ResourceVersion)
		}
		if !c.namespace {
			return fmt.Errorf("write the member list in %s: namespace not found", cluster)
		}
		p.permitted(cluster, "list")
		p.checkList(c, list)
		p.logf("  [%s] list in %s: %s %s", p.id, cluster, list.State, list.List)
		c.setList(list)
		return nil
	})
}

func (c *cluster) setList(list regions.MemberList) {
	list.ResourceVersion = strconv.Itoa(c.version + 1)
	c.list = list
	c.touch()
}

// LoseDisk deletes a replica's PV, and advances the clock until the recreated pod is unschedulable.
func (f crew) LoseDisk(ctx context.Context, id regions.ReplicaID) {
	f.do(func() {
		f.spoil(id, func(v *volume) {
			v.gone = true
			delete(f.clusters[id.Cluster].volumes, v.name)
		})
	})
	f.clock.Run(func() { f.clock.Wait(ctx, nil, f.opts.startTime+time.Minute) })
}

// spoil makes a replica's volume unusable and deletes its pod, which then fails to start.
func (f crew) spoil(id regions.ReplicaID, how func(*volume)) {
	f.logf("%s: its disk is spoilt", id)
	how(f.diskOf(id))
	f.database.members[id].emptied = true
	if p := f.clusters[id.Cluster].pods[id.Pod()]; p != nil {
		p.remove(p, "hand")
	}
}

// Replace observes the simulator, and returns the input and the plan that gives a replica an empty volume.
func (f crew) Replace(in planner.Input, id regions.ReplicaID) (planner.Input, *planner.Plan) {
	in = f.Observe(in)
	build := func(in planner.Input) *planner.Plan { return planner.BuildReplace(in, id) }
	f.do(func() {
		in.Observed, in.VolumesDenied = f.askMembers(in), f.denying([]string{id.Cluster})
		in.RemovalCheck = f.databaseClient(in).CheckRemoval(context.Background(), in, id)
		in = withPrechecks(f.Fleet, in, build)
	})
	return in, build(in)
}

// askMoves adds the query results that a plan needs in order to add or remove members.
func (f crew) askMoves(in planner.Input) planner.Input {
	if planner.AsksMembers(in) {
		in.Observed = f.askMembers(in)
	}
	if leaving := planner.Departing(in); len(leaving) > 0 {
		in.Room = planner.Room{} // the input may come from an earlier observation
		in.Room, in.VolumesDenied = f.databaseClient(in).DiskUsage(context.Background(), in), f.denying(planner.ClustersWith(leaving))
	}
	return in
}

func (f crew) denying(clusters []string) []string {
	return slices.DeleteFunc(clusters, func(name string) bool { return f.clusters[name] == nil || !f.clusters[name].volumesDenied })
}

// askMembers queries one replica of each cluster.
func (f crew) askMembers(in planner.Input) []planner.Observation {
	return f.databaseClient(in).Members(context.Background(), in)
}
