package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/dbclient"
	"quorate.dev/quorate/internal/replicas"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// database runs the profile's hooks in replicas, and records the database's identity.
type database struct{ stepBase }

// verifyIdentity fails if a replica reports a different database cluster ID than the state ConfigMap or a replica in another cluster.
// With two databases under one name, quorate cannot know which is right. Replicas that do not respond are ignored.
func (d database) verifyIdentity(ctx context.Context, v view) error {
	if d.Profile.Hooks.ClusterID == nil {
		return nil
	}
	recorded, err := databaseOf(v)
	if err != nil {
		return err
	}
	_, _, err = d.agreedID(ctx, v, recorded)
	return err
}

// agreedID queries one replica of every cluster for the database cluster ID, and lists those that did not respond. It fails if the IDs
// differ from each other or from the recorded one.
func (d database) agreedID(ctx context.Context, v view, recorded string) (id string, missing []string, err error) {
	id, whence := recorded, "the state ConfigMap"
	for _, t := range d.askIDs(ctx, v) {
		switch {
		case t.missing != "":
			missing = append(missing, t.missing)
		case id == "":
			id, whence = t.id, t.replica.String()
		case t.id != id:
			return "", nil, fmt.Errorf("found two separate databases: %s reports database cluster ID %s, but %s has %s. Do not change "+
				"either database until you know which one holds your data", t.replica, regions.InLine(t.id), whence, regions.InLine(id))
		}
	}
	return id, missing, nil
}

// reportedID is the ID that a replica reports, or what to wait for.
type reportedID struct {
	replica     regions.ReplicaID
	id, missing string
}

// askIDs queries one replica of every cluster in parallel.
func (d database) askIDs(ctx context.Context, v view) []reportedID {
	var out []reportedID
	for _, cluster := range slices.Sorted(maps.Keys(v.states)) {
		if replica, found := firstUp(v.states[cluster]); found {
			out = append(out, reportedID{replica: replica})
		}
	}
	group := d.Clock.Group()
	for i := range out {
		group.Go(func() error {
			out[i].id, out[i].missing = d.readID(ctx, out[i].replica)
			return nil
		})
	}
	_ = group.Wait() // the goroutines return no errors
	return out
}

// readID sets missing to what to wait for if the replica reports no ID.
func (d database) readID(ctx context.Context, id regions.ReplicaID) (clusterID, missing string) {
	hook := d.Profile.Hooks.ClusterID
	result, err := d.runHook(ctx, id, *hook)
	if err != nil {
		return "", fmt.Sprintf("%s to report its database cluster ID (%v)", id, err)
	}
	clusterID, err = hook.Extract(result.Stdout)
	if err != nil {
		return "", fmt.Sprintf("%s to report its database cluster ID (%s)", id, firstLine(result.Stderr+result.Stdout))
	}
	return clusterID, ""
}

func firstUp(state regions.ClusterState) (regions.ReplicaID, bool) {
	return replicas.FirstUp(state, planner.Expected(state))
}

// exec runs argv in a replica's container, with its own timeout.
func (d database) exec(ctx context.Context, id regions.ReplicaID, argv []string, timeout time.Duration) (answers.Output, error) {
	return d.client().Run(ctx, id, argv, timeout)
}

// runHook runs one of the profile's commands in a replica, against the replica itself.
func (d database) runHook(ctx context.Context, id regions.ReplicaID, hook kustomize.Hook) (answers.Output, error) {
	return d.client().RunHook(ctx, dbclient.Pod{ID: id, Host: d.dialled(id)}, hook)
}

func (d database) client() dbclient.Client {
	return dbclient.Client{Exec: d.execInPod, Topology: d.Topology, Port: d.Profile.SeedPort, Clock: d.Clock}
}

// execInPod sends a command through the Pods port, adding the database's cluster name if the command requires it.
func (d database) execInPod(ctx context.Context, id regions.ReplicaID, argv []string) (answers.Output, error) {
	if d.Profile.Members.ClusterName.RequiredBy(argv) {
		seen, _ := d.fleet.look()
		if planner.FindPod(seen.states[id.Cluster], id) == nil { // in the first step of a run, the watch may not have reported yet
			if seen = d.observeAll(ctx, []string{id.Cluster}); seen.firstError() != nil {
				return answers.Output{}, seen.firstError()
			}
		}
		argv = planner.WithClusterName(d.Profile, seen.states[id.Cluster], id, argv)
	}
	result, err := d.Pods.Exec(ctx, id, argv)
	return result.Output(), err
}

// dialled returns the host at which a command in a replica's container reaches that replica. The running pod may not know a new name from
// the topology yet.
func (d database) dialled(id regions.ReplicaID) string {
	v, _ := d.fleet.look()
	return planner.HostNow(d.Topology, v.states[id.Cluster], id)
}

// host returns the replica's DNS name according to the topology.
func (d database) host(id regions.ReplicaID) string {
	return planner.Host(d.Topology, id)
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	return regions.OneLine(line)
}

// databaseOf returns the database cluster ID in a majority of the state ConfigMaps.
func databaseOf(v view) (string, error) {
	return regions.RecordedDatabase(v.all())
}

// serves reports whether there is data, or a cluster is unreachable. Readiness proves nothing, since some replicas are ready before the
// database exists.
func (d database) serves(ctx context.Context) bool {
	v := d.observeAll(ctx, d.clusters())
	return len(v.silent(d.clusters())) > 0 || d.hasData(v)
}

func (d database) hasData(v view) bool {
	return d.plan.Promise.InForce || regions.HoldsData(d.Topology, v.all())
}

// stillEmpty guards actions that are safe only before the first initialisation. It fails if another run has installed the database since
// planning.
func (d database) stillEmpty(ctx context.Context) error {
	if d.plan.Promise.InForce {
		return nil
	}
	return d.waits().poll(ctx, wait{
		clusters: d.clusters(), deadline: d.timeout(), recheck: guardRecheck,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			v := d.observeAll(ctx, d.clusters())
			for _, state := range v.all() {
				if record := state.Record.Database; record.ClusterID != "" || record.Installed != "" {
					return nil, outdated("the state ConfigMap in " + state.Cluster + " shows that a database was installed after the " +
						"plan was created")
				}
			}
			return v.silent(d.clusters()), nil
		},
	})
}

// record changes the state ConfigMap in every cluster.
func (d database) record(ctx context.Context, change func(*regions.DatabaseRecord)) error {
	for _, cluster := range d.clusters() {
		err := d.Records.Update(ctx, cluster, func(r *regions.Record) error {
			change(&r.Database)
			return nil
		})
		if err != nil {
			return fmt.Errorf("cannot record the database in the state ConfigMap in %s: %w", cluster, err)
		}
	}
	return nil
}

// readMembership returns a replica's own member ID and that of the leader it follows.
func (d database) readMembership(ctx context.Context, id regions.ReplicaID) (membership, error) {
	ask := d.Profile.Hooks.Handover.Ask
	result, err := d.runHook(ctx, id, ask.Hook)
	if err != nil {
		return membership{}, notYet(fmt.Sprintf("%s to report whether it is the leader (%v)", id, err))
	}
	if result.ExitCode != 0 {
		return membership{}, fmt.Errorf("%w: exit code %d: %s", errNoAnswer, result.ExitCode, lastLine(result.Stderr+result.Stdout))
	}
	var s membership
	s.member, s.leader, err = answers.ReadLeader(ask, result.Stdout)
	return s, err
}
