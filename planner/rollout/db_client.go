package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// databaseClient runs the profile's hooks in replicas, and records the database's identity.
type databaseClient struct{ stepBase }

// verifyClusterID fails if a replica reports a different database cluster ID than the state ConfigMap or a replica in another cluster.
// With two databases under one name, quorate cannot know which is right. Replicas that do not respond are ignored.
func (d databaseClient) verifyClusterID(ctx context.Context, v clusterSnapshot) error {
	if d.run.Profile.Hooks.ClusterID == nil {
		return nil
	}
	recorded, err := recordedClusterID(v)
	if err != nil {
		return err
	}
	_, _, err = d.agreedClusterID(ctx, v, recorded)
	return err
}

// agreedClusterID queries one replica of every cluster for the database cluster ID, and lists those that did not respond. It fails if the
// IDs differ from each other or from the recorded one.
func (d databaseClient) agreedClusterID(ctx context.Context, v clusterSnapshot, recorded string) (id string, missing []string, err error) {
	id, source := recorded, "the state ConfigMap"
	reports := d.queryClusterIDs(ctx, v)
	for _, t := range reports {
		switch {
		case t.missing != "":
			missing = append(missing, t.missing)
		case id == "":
			id, source = t.id, t.replica.String()
		case t.id != id:
			return "", nil, fmt.Errorf("found two separate databases: %s reports database cluster ID %s, but %s has %s. Do not change "+
				"either database until you know which one holds your data; %s", t.replica, texts.SafeValue(t.id), source,
				texts.SafeValue(id), databaseIDMismatchHint(reports, t.id))
		}
	}
	return id, missing, nil
}

// databaseIDMismatchHint suggests accepting an ID only if no replica reports another one.
func databaseIDMismatchHint(reports []clusterIDReport, id string) string {
	if slices.ContainsFunc(reports, func(r clusterIDReport) bool { return r.id != "" && r.id != id }) {
		return "run `quorate status` for the next step"
	}
	return quorum.AcceptDatabaseIDHint(id)
}

// clusterIDReport is the ID that a replica reports, or what to wait for.
type clusterIDReport struct {
	replica     regions.ReplicaID
	id, missing string
}

// queryClusterIDs queries one replica of every cluster in parallel.
func (d databaseClient) queryClusterIDs(ctx context.Context, v clusterSnapshot) []clusterIDReport {
	var out []clusterIDReport
	for _, cluster := range slices.Sorted(maps.Keys(v.states)) {
		if replica, found := firstReadyReplica(v.states[cluster]); found {
			out = append(out, clusterIDReport{replica: replica})
		}
	}
	group := d.run.Clock.Group()
	for i := range out {
		group.Go(func() error {
			out[i].id, out[i].missing = d.queryClusterID(ctx, out[i].replica)
			return nil
		})
	}
	_ = group.Wait() // the goroutines return no errors
	return out
}

// queryClusterID sets missing to what to wait for if the replica reports no ID.
func (d databaseClient) queryClusterID(ctx context.Context, id regions.ReplicaID) (clusterID, missing string) {
	hook := d.run.Profile.Hooks.ClusterID
	result, err := d.runHook(ctx, id, *hook)
	if err != nil {
		return "", fmt.Sprintf("%s to report its database cluster ID (retrying after an error: %v)", id, err)
	}
	clusterID, err = hook.Extract(result.Stdout)
	if err != nil {
		return "", fmt.Sprintf("%s to report its database cluster ID (retrying after an error: %s)", id,
			firstLine(result.Stderr+result.Stdout))
	}
	return clusterID, ""
}

func firstReadyReplica(state regions.ClusterState) (regions.ReplicaID, bool) {
	return replicas.FirstUp(state, planner.ExpectedMembers(state))
}

// execInReplica runs argv in a replica's container, with its own timeout.
func (d databaseClient) execInReplica(ctx context.Context, id regions.ReplicaID, argv []string, timeout time.Duration) (dboutput.Output,
	error,
) {
	return d.client().Run(ctx, id, argv, timeout)
}

// runHook runs one of the profile's commands in a replica, against the replica itself.
func (d databaseClient) runHook(ctx context.Context, id regions.ReplicaID, hook profiles.Hook) (dboutput.Output, error) {
	return d.client().RunHook(ctx, dbclient.Pod{ID: id, Host: d.advertisedHost(id)}, hook)
}

func (d databaseClient) client() dbclient.Client {
	return dbclient.Client{Exec: d.execInPod, Topology: d.run.Topology, Port: d.run.Profile.SeedPort, Clock: d.run.Clock}
}

// execInPod sends a command through the Pods port, adding the database's cluster name if the command requires it.
func (d databaseClient) execInPod(ctx context.Context, id regions.ReplicaID, argv []string) (dboutput.Output, error) {
	if d.run.Profile.Members.ClusterName.RequiredBy(argv) {
		seen, _ := d.run.watchCache.latestSnapshot()
		if planner.FindPod(seen.states[id.Cluster], id) == nil { // in the first step of a run, the watch may not have reported yet
			var err error
			if seen, err = d.run.observeAll(ctx, []string{id.Cluster}); err != nil {
				return dboutput.Output{}, err
			}
		}
		argv = planner.WithClusterName(d.run.Profile, seen.states[id.Cluster], id, argv)
	}
	result, err := d.run.Pods.Exec(ctx, id, argv)
	return result.Output(), err
}

// advertisedHost returns the host at which a command in a replica's container reaches that replica. The running pod may not know a new
// name from the topology yet.
func (d databaseClient) advertisedHost(id regions.ReplicaID) string {
	v, _ := d.run.watchCache.latestSnapshot()
	return planner.CurrentHostname(d.run.Topology, v.states[id.Cluster], id)
}

// declaredHost returns the replica's DNS name according to the topology.
func (d databaseClient) declaredHost(id regions.ReplicaID) string {
	return planner.Hostname(d.run.Topology, id)
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	return texts.SafeLine(line)
}

// recordedClusterID returns the database cluster ID in a majority of the state ConfigMaps.
func recordedClusterID(v clusterSnapshot) (string, error) {
	return regions.RecordedDatabaseID(v.sortedStates())
}

// mayBeServing reports whether there is data, or a cluster is unreachable. Readiness proves nothing, since some replicas are ready before
// the database exists.
func (d databaseClient) mayBeServing(ctx context.Context) bool {
	v, err := d.run.observeAll(ctx, d.run.activeClusters())
	return err != nil || d.hasData(v)
}

func (d databaseClient) hasData(v clusterSnapshot) bool {
	return !d.run.plan.Lifecycle().IsNew() || regions.DatabaseHasData(d.run.Topology, v.sortedStates())
}

// requireNotInstalled guards actions that are safe only before the first initialisation. It fails if another run has installed the
// database since planning.
func (d databaseClient) requireNotInstalled(ctx context.Context) error {
	if !d.run.plan.Lifecycle().IsNew() {
		return nil
	}
	return d.waiter().pollUntil(ctx, waitSpec{
		clusters: d.run.activeClusters(), timeout: d.waitTimeout(), pollInterval: guardPollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			v := d.run.observeReachable(ctx, d.run.activeClusters())
			for _, state := range v.sortedStates() {
				if record := state.Stored.Database; record.ClusterID != "" || record.Installed != "" {
					return nil, stalePlanError("the state ConfigMap in " + state.Cluster + " shows that a database was installed after " +
						"the " +
						"plan was created")
				}
			}
			return v.describeUnreachable(d.run.activeClusters()), nil
		},
	})
}

// updateDatabaseRecord changes the state ConfigMap in every cluster.
func (d databaseClient) updateDatabaseRecord(ctx context.Context, change func(*regions.DatabaseRecord)) error {
	for _, cluster := range d.run.activeClusters() {
		err := d.run.State.Update(ctx, cluster, func(r *regions.StateConfigMap) error {
			change(&r.Database)
			return nil
		})
		if err != nil {
			return fmt.Errorf("cannot record the database in the state ConfigMap in %s: %w", cluster, err)
		}
	}
	return nil
}

// queryLeaderStatus returns a replica's own member ID and that of the leader it follows.
func (d databaseClient) queryLeaderStatus(ctx context.Context, id regions.ReplicaID) (dboutput.Leadership, error) {
	hook := d.run.Profile.Hooks.LeadershipTransfer.Query
	result, err := d.runHook(ctx, id, hook.Hook)
	if err != nil {
		return dboutput.Leadership{}, pendingError(fmt.Sprintf("%s to report whether it is the leader (retrying after an error: %v)", id,
			err))
	}
	if result.ExitCode != 0 {
		return dboutput.Leadership{}, fmt.Errorf("%w: exit code %d: %s", errLeaderQueryFailed, result.ExitCode,
			lastLine(result.Stderr+result.Stdout))
	}
	return dboutput.ReadLeadership(hook, result.Stdout, d.advertisedHost(id), d.run.Profile.SeedPort)
}

// readAndRunQueryHook is runQueryHook with a fresh read of the clusters.
func (d databaseClient) readAndRunQueryHook(ctx context.Context, hook profiles.Hook) (string, error) {
	seen, err := d.run.observeAll(ctx, d.run.activeClusters())
	if err != nil {
		return "", err
	}
	return d.runQueryHook(ctx, seen, hook)
}
