package dbclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize/scripts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dbconfig"
	"quorate.dev/quorate/planner/database/diagnosis"
	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/regions"
)

// CompareConfiguration runs configuration.compare in every running member and ready read replica. It fails if a ready member does not
// respond, or if none does, and then still returns the other reports. states must be in rollout order.
func (c Client) CompareConfiguration(ctx context.Context, p profiles.Profile, states []regions.ClusterState) (dbconfig.Reports, error) {
	hook := dbconfig.WithDesired(p.Configuration.Compare, c.Topology)
	readers, members, err := queryWithReadReplicas(ctx, c, states, regions.PodState.IsUp, hook, dbconfig.ParseReport)
	if len(members) == 0 {
		return nil, err
	}
	return append(lists.Map(readers, func(r dbconfig.Report) dbconfig.Report {
		return dbconfig.Report{Replica: r.Replica, IsReadReplica: true, Loaded: r.Loaded, Restarts: r.Restarts}
	}), members...), err
}

// Diagnose runs hooks.diagnosis in every running replica, and returns the reports of those that responded. A ready member that did not
// has a diagnosis.FailedReport, unless the command was forbidden.
func (c Client) Diagnose(ctx context.Context, hook profiles.Hook, states []regions.ClusterState) (diagnosis.Reports, error) {
	var failed diagnosis.Reports
	c.isDiagnosis, c.onMemberFailure = true, func(id regions.ReplicaID, err error) {
		if c.Forbidden == nil || !c.Forbidden(err) {
			failed = append(failed, diagnosis.FailedReport(id, strings.TrimPrefix(LastMessage(err.Error()), id.String()+": ")))
		}
	}
	readers, members, err := queryWithReadReplicas(ctx, c, states, isRunning, hook, diagnosis.ParseReport)
	for _, r := range readers { // only a member knows whether the database accepts writes
		own := diagnosis.Report{Replica: r.Replica, FormatVersion: r.FormatVersion, Volume: r.Volume, Findings: r.Findings}
		members = append(members, own)
	}
	return append(members, failed...), err
}

// ScriptChecksums returns the output of scripts.checksums.
func (c Client) ScriptChecksums(ctx context.Context, spec *profiles.Scripts, pod Pod) (string, error) {
	return c.query(ctx, pod, spec.Checksums)
}

// OutdatedScripts returns the running replicas that are known to lack the scripts in their cluster's desired objects.
func (c Client) OutdatedScripts(ctx context.Context, in planner.Input, states []regions.ClusterState) ([]regions.ReplicaID, error) {
	spec := in.Profile.Scripts
	found, err := queryRunning(ctx, c, states, spec.Checksums, func(id regions.ReplicaID, stdout string) ([]regions.ReplicaID, error) {
		if scripts.FilesOf(scripts.Find(in.Topology, spec, in.Desired[id.Cluster])).AreMounted(stdout) {
			return nil, nil
		}
		return []regions.ReplicaID{id}, nil
	})
	return slices.Concat(found...), err
}

// RunningPods returns the cluster's members whose database container runs, even if it is not ready.
func (c Client) RunningPods(state regions.ClusterState) []Pod {
	isReachable := func(pod regions.PodState) bool { return isRunning(pod) && !quorum.IsOnFailedNode(state, pod) }
	return lists.Map(lists.Filter(state.MemberPods(), isReachable), func(pod regions.PodState) Pod { return c.PodOf(state, pod.ID) })
}

func isRunning(pod regions.PodState) bool {
	return pod.Container == regions.ContainerRunning && !pod.Terminating || pod.Running()
}

// ReadReplicaPods returns the cluster's read replicas that match, unless their node has failed.
func (c Client) ReadReplicaPods(state regions.ClusterState, matches func(regions.PodState) bool) (pods []Pod) {
	for _, pod := range state.Pods {
		if state.IsReadReplica(pod.ID) && matches(pod) && !quorum.IsOnFailedNode(state, pod) {
			pods = append(pods, c.PodOf(state, pod.ID))
		}
	}
	return pods
}

// queryWithReadReplicas is queryRunning, and also queries the matching read replicas. It omits those that fail.
func queryWithReadReplicas[R any](ctx context.Context, c Client, states []regions.ClusterState, matches func(regions.PodState) bool,
	hook profiles.Hook, parse func(regions.ReplicaID, string) (R, error),
) (readers, members []R, err error) {
	pods := lists.FlatMap(states, func(state regions.ClusterState) []Pod { return c.ReadReplicaPods(state, matches) })
	found := make([][]R, len(pods))
	c.RunConcurrently(len(pods)+1, 0, func(i int) {
		if i == len(pods) {
			members, err = queryRunning(ctx, c, states, hook, parse)
		} else if stdout, failed := c.query(ctx, pods[i], hook); failed == nil {
			if report, invalid := parse(pods[i].ID, stdout); invalid == nil {
				found[i] = []R{report}
			}
		}
	})
	return slices.Concat(found...), members, err
}

func queryRunning[R any](ctx context.Context, c Client, states []regions.ClusterState, hook profiles.Hook,
	parse func(regions.ReplicaID, string) (R, error),
) ([]R, error) {
	var pods []Pod
	var ready []bool
	for _, state := range states {
		for _, pod := range c.RunningPods(state) {
			pods, ready = append(pods, pod), append(ready, regions.FindPod(state, pod.ID).IsUp())
		}
	}
	all, errs := make([]R, len(pods)), make([]error, len(pods))
	c.RunConcurrently(len(pods), 0, func(i int) {
		var stdout string
		if stdout, errs[i] = c.query(ctx, pods[i], hook); errs[i] == nil {
			if all[i], errs[i] = parse(pods[i].ID, stdout); errs[i] != nil {
				errs[i] = fmt.Errorf("%s: %w", pods[i].ID, errs[i])
			}
		}
	})
	var reports []R
	var failed error
	for i, err := range errs {
		if err == nil {
			reports = append(reports, all[i])
		} else if ready[i] {
			if failed = cmp.Or(failed, err); c.onMemberFailure != nil {
				c.onMemberFailure(pods[i].ID, err)
			}
		}
	}
	if len(reports) == 0 {
		return nil, cmp.Or(c.mostRelevant(errs), errors.New("no replica is running"))
	}
	return reports, failed
}
