package session

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/go-multierror"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/access"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// ExecTarget is a replica in whose container the user can run the database client.
type ExecTarget struct {
	ID      regions.ReplicaID
	Profile profiles.Profile // adapted to the commands that this replica can run
	ready   bool
}

// FindExecTarget returns a ready replica from the cluster that responds first, which is usually the nearest. Without permission to read
// pods, it returns a replica of unknown readiness. If cluster is set, only that cluster is searched.
func (w *Clusters) FindExecTarget(ctx context.Context, cluster string) (ExecTarget, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type answer struct {
		target ExecTarget
		err    error
	}
	candidates := lists.Filter(w.ClusterNames(), func(name string) bool { return cluster == "" || cluster == name })
	answers := make(chan answer, len(candidates))
	for _, name := range candidates {
		go func() {
			target, err := w.findExecTargetIn(ctx, name)
			answers <- answer{target, err}
		}()
	}
	var unverified ExecTarget
	var problems *multierror.Error
	for range candidates {
		switch a := <-answers; {
		case a.target.ready:
			return a.target, nil
		case a.err != nil:
			problems = multierror.Append(problems, a.err)
		default:
			unverified = a.target
		}
	}
	if unverified.ID != (regions.ReplicaID{}) {
		return unverified, nil
	}
	if ctx.Err() != nil {
		return ExecTarget{}, context.Cause(ctx)
	}
	return ExecTarget{}, failure.WithHint(problems.ErrorOrNil(), "see `quorate status`")
}

func (w *Clusters) findLeader(ctx context.Context) (regions.ReplicaID, error) {
	return w.database().FindLeader(ctx, dbclient.LeaderSearch{
		Query: w.Profile.Hooks.LeadershipTransfer.Query, HostOf: w.currentAdvertisedHost,
		Replicas: lists.Map(w.Topology.MemberReplicas(), func(r regions.Replica) regions.ReplicaID { return r.ID }),
	})
}

// FindLeaderExecTarget returns the first replica that reports that it is the leader. It needs no permission to read pods.
func (w *Clusters) FindLeaderExecTarget(ctx context.Context) (ExecTarget, error) {
	id, err := w.findLeader(ctx)
	switch {
	case err == nil:
		return w.ExecTargetForReplica(ctx, id)
	case ctx.Err() != nil:
		return ExecTarget{}, context.Cause(ctx)
	case errors.Is(err, regions.ErrProfileNotApproved):
		return ExecTarget{}, err // it has its own hint
	case isForbidden(err):
		return ExecTarget{}, failure.WithHint(err, fmt.Sprintf("ask a cluster administrator to grant the permissions printed by "+
			"`quorate rbac --mode %s --user NAME` in every cluster", access.SQL))
	}
	return ExecTarget{}, failure.WithHint(err, "see `quorate status`. To connect to another replica, pass --replica or --cluster")
}

// ExecTargetForReplica returns the given replica, even if it is not ready.
func (w *Clusters) ExecTargetForReplica(ctx context.Context, id regions.ReplicaID) (ExecTarget, error) {
	c, scope := w.clientAndScope(id.Cluster)
	pod, _, err := c.ReadPod(ctx, scope.Namespace, id.Pod())
	switch {
	case isForbidden(err):
		return ExecTarget{ID: id, Profile: w.Profile}, nil
	case err != nil:
		return ExecTarget{}, failure.WithHint(err, "see `quorate status`")
	}
	return ExecTarget{ID: id, Profile: planner.EffectiveProfileForPod(w.Topology, w.Profile, pod)}, nil
}

// findExecTargetIn returns the first ready replica of a cluster.
func (w *Clusters) findExecTargetIn(ctx context.Context, name string) (ExecTarget, error) {
	c, scope := w.clientAndScope(name)
	var missing []string
	for _, r := range w.Topology.Replicas() {
		if r.ID.Cluster != name {
			continue
		}
		pod, ready, err := c.ReadPod(ctx, scope.Namespace, r.ID.Pod())
		switch {
		case ready:
			return ExecTarget{ID: r.ID, Profile: planner.EffectiveProfileForPod(w.Topology, w.Profile, pod), ready: true}, nil
		case isForbidden(err):
			return ExecTarget{ID: r.ID, Profile: w.Profile}, nil
		case err != nil && !apierrors.IsNotFound(err):
			return ExecTarget{}, err
		}
		missing = append(missing, r.ID.Pod())
	}
	return ExecTarget{}, fmt.Errorf("%s: no replica is ready (%s)", name, strings.Join(missing, ", "))
}

// RunDatabaseClient runs the database client in a replica's container and returns its exit code. A loader replaces the client.
func (w *Clusters) RunDatabaseClient(ctx context.Context, target ExecTarget, loader *profiles.Loader, streams kube.Streams,
	args ...string,
) (int, error) {
	c, scope := w.clientAndScope(target.ID.Cluster)
	argv := target.Profile.Client.Command(w.currentAdvertisedHost(ctx, target.ID), target.Profile.SeedPort, args...)
	request := kube.ExecRequest{Namespace: scope.Namespace, Pod: target.ID.Pod(), Container: scope.Container, Argv: argv}
	if w.Topology.Spec.Base != "" {
		request.Argv = clientArgvWithoutShadowedFlags(ctx, c.Exec, target.Profile, planner.Hostname(w.Topology, target.ID), request)
	}
	if loader != nil {
		request.Argv = slices.Concat(loader.Argv, args)
	}
	request.DiscardsUnreadInput = target.Profile.Client.DiscardsUnreadInput && streams.In != nil && streams.Sizes == nil
	code, err := c.Attach(ctx, request, streams)
	if isForbidden(err) && !errors.Is(err, regions.ErrProfileNotApproved) {
		err = failure.WithHint(err, fmt.Sprintf("ask a cluster administrator to grant the permissions printed by `quorate rbac --mode %s "+
			"--cluster %s --user NAME`", access.SQL, target.ID.Cluster))
	}
	return code, err
}
