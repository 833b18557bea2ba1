package fleet

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// crew is the part of a fleet that knows which members and clusters come and go.
type crew struct{ *Fleet }

type listsPort struct{ *run }

// Write writes the list of members under its resourceVersion.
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

// setList writes the ConfigMap with the list of members.
func (c *cluster) setList(list regions.MemberList) {
	list.ResourceVersion = strconv.Itoa(c.version + 1)
	c.list = list
	c.touch()
}

// LoseDisk deletes the volume of a replica, and lets time pass until its pod waits for that in vain.
func (f crew) LoseDisk(ctx context.Context, id regions.ReplicaID) {
	f.do(func() {
		f.spoil(id, func(v *volume) {
			v.gone = true
			delete(f.clusters[id.Cluster].volumes, v.name)
		})
	})
	f.clock.Run(func() { f.clock.Wait(ctx, nil, f.opts.startTime+time.Minute) })
}

// spoil makes the disk of a replica useless. Its pod is made anew, and does not start.
func (f crew) spoil(id regions.ReplicaID, how func(*volume)) {
	f.logf("%s: its disk is spoilt", id)
	how(f.diskOf(id))
	f.database.members[id].emptied = true
	if p := f.clusters[id.Cluster].pods[id.Pod()]; p != nil {
		p.remove(p, "hand")
	}
}

// Replace returns what is true in the fleet now, and the plan that gives a replica an empty disk.
func (f crew) Replace(in planner.Input, id regions.ReplicaID) (planner.Input, *planner.Plan) {
	in = f.Observe(in)
	build := func(in planner.Input) *planner.Plan { return planner.BuildReplace(in, id) }
	f.do(func() {
		in.Observed, in.VolumesDenied = f.askMembers(in), f.denying([]string{id.Cluster})
		in.RemovalCheck = checkRemoval(f.Fleet, in, id)
		in = withPrechecks(f.Fleet, in, build)
	})
	return in, build(in)
}

// askMoves asks what a plan needs to know if members may come or go.
func (f crew) askMoves(in planner.Input) planner.Input {
	if planner.AsksMembers(in) {
		in.Observed = f.askMembers(in)
	}
	if leaving := planner.Departing(in); len(leaving) > 0 {
		in.Room, in.VolumesDenied = f.askRoom(in), f.denying(planner.ClustersWith(leaving))
	}
	return in
}

// denying returns those of the clusters in which volumes may not be changed.
func (f crew) denying(clusters []string) []string {
	return slices.DeleteFunc(clusters, func(name string) bool { return f.clusters[name] == nil || !f.clusters[name].volumesDenied })
}

// askMembers asks one replica of each cluster for the members of the database.
func (f crew) askMembers(in planner.Input) []planner.Observation {
	how, states := in.Commands().Members, planner.States(in.Observed)
	if how.List == nil {
		return in.Observed
	}
	var said []regions.DatabaseMembers
	for _, state := range states {
		for _, id := range planner.MemberSources(how, state, states) {
			var execErr error
			members, err := planner.QueryMembers(in.Topology, how, func(hook kustomize.Hook) (stdout string, _ error) {
				stdout, execErr = f.queryReplica(in, state, id, hook)
				return stdout, execErr
			}, states...)
			if err == nil {
				said = append(said, members)
				break
			}
			if execErr == nil {
				f.violation("cannot list the members of the simulated database: %v", err)
			}
		}
	}
	return planner.WithMembers(in.Observed, said)
}

// askRoom asks the first replica that answers how full the disks are.
func (f crew) askRoom(in planner.Input) planner.Room {
	var room planner.Room
	how := in.Commands().Hooks.Stores
	if how == nil {
		return room
	}
	for _, state := range planner.States(in.Observed) {
		stdout, err := f.askIn(in, state, how.Show)
		if err == nil {
			room.Disks, err = answers.ReadDisks(*how, stdout)
		}
		if err == nil {
			return planner.Room{Disks: room.Disks}
		}
		room.Problem = err.Error()
	}
	return room
}

// askSpace asks one replica of each cluster how large the data of the members is.
func (f crew) askSpace(in planner.Input) []answers.Space {
	how := planner.SpaceAsks(in)
	if how == nil {
		return nil
	}
	var said [][]answers.Space
	for _, state := range planner.States(in.Observed) {
		if stdout, err := f.askIn(in, state, how.Show); err == nil {
			members, err := answers.ReadSpace(*how, stdout)
			if err != nil {
				f.violation("cannot read the size of the simulated database: %v", err)
			}
			said = append(said, members)
		}
	}
	return answers.AgreedSpace(said)
}

// askIn runs a command that only reads in the first replica of a cluster that serves.
func (f crew) askIn(in planner.Input, state regions.ClusterState, hook kustomize.Hook) (string, error) {
	up := slices.IndexFunc(state.Pods, regions.PodState.Up)
	if up < 0 {
		return "", errors.New("no replica is serving")
	}
	return f.queryReplica(in, state, state.Pods[up].ID, hook)
}

// queryReplica runs a read-only command in a replica.
func (f crew) queryReplica(in planner.Input, state regions.ClusterState, id regions.ReplicaID, hook kustomize.Hook) (string, error) {
	if !f.clusters[state.Cluster].pods[id.Pod()].runs() {
		return "", errors.New("no replica is serving")
	}
	result := f.played.exec(id, hook.Command(planner.HostNow(in.Topology, state, id), in.Commands().SeedPort))
	if result.ExitCode != 0 {
		return "", errors.New(result.Stderr)
	}
	return result.Stdout, nil
}
