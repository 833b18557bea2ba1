package session

import (
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/go-multierror"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/access"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// Seat is a replica in whose container the user can run the database client.
type Seat struct {
	ID      regions.ReplicaID
	Profile kustomize.Profile // adapted to the commands that this replica can run
	ready   bool
}

// FindSeat returns a ready replica from the cluster that responds first, which is usually the nearest. Without permission to read pods,
// it returns a replica of unknown readiness. If cluster is set, only that cluster is searched.
func (w *Clusters) FindSeat(ctx context.Context, cluster string) (Seat, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type answer struct {
		seat Seat
		err  error
	}
	var asked []string
	for _, name := range w.Names() {
		if cluster == "" || cluster == name {
			asked = append(asked, name)
		}
	}
	answers := make(chan answer, len(asked))
	for _, name := range asked {
		go func() {
			seat, err := w.seatIn(ctx, name)
			answers <- answer{seat, err}
		}()
	}
	var unseen Seat
	var problems *multierror.Error
	for range asked {
		switch a := <-answers; {
		case a.seat.ready:
			return a.seat, nil
		case a.err != nil:
			problems = multierror.Append(problems, a.err)
		default:
			unseen = a.seat
		}
	}
	if unseen.ID != (regions.ReplicaID{}) {
		return unseen, nil
	}
	if ctx.Err() != nil {
		return Seat{}, context.Cause(ctx)
	}
	return Seat{}, failure.Advise(problems.ErrorOrNil(), "see `quorate status`")
}

// SeatOf returns the given replica, even if it is not ready.
func (w *Clusters) SeatOf(ctx context.Context, id regions.ReplicaID) (Seat, error) {
	c, scope := w.at(id.Cluster)
	pod, _, err := c.ReadPod(ctx, scope.Namespace, id.Pod())
	switch {
	case mayNotAsk(err):
		return Seat{ID: id, Profile: w.Profile}, nil
	case err != nil:
		return Seat{}, failure.Advise(err, "see `quorate status`")
	}
	return Seat{ID: id, Profile: planner.CommandsIn(w.Topology, w.Profile, pod)}, nil
}

// seatIn returns the first ready replica of a cluster.
func (w *Clusters) seatIn(ctx context.Context, name string) (Seat, error) {
	c, scope := w.at(name)
	var missing []string
	for _, r := range w.Topology.Replicas() {
		if r.ID.Cluster != name {
			continue
		}
		pod, ready, err := c.ReadPod(ctx, scope.Namespace, r.ID.Pod())
		switch {
		case ready:
			return Seat{ID: r.ID, Profile: planner.CommandsIn(w.Topology, w.Profile, pod), ready: true}, nil
		case mayNotAsk(err):
			return Seat{ID: r.ID, Profile: w.Profile}, nil
		case err != nil && !apierrors.IsNotFound(err):
			return Seat{}, err
		}
		missing = append(missing, r.ID.Pod())
	}
	return Seat{}, fmt.Errorf("%s: no replica is ready (%s)", name, strings.Join(missing, ", "))
}

// Work runs the database client in a replica's container and returns its exit code.
func (w *Clusters) Work(ctx context.Context, seat Seat, streams kube.Streams, words ...string) (int, error) {
	c, scope := w.at(seat.ID.Cluster)
	argv := seat.Profile.Client.Command(w.hostNow(ctx, seat.ID), seat.Profile.SeedPort, words...)
	request := kube.ExecRequest{Namespace: scope.Namespace, Pod: seat.ID.Pod(), Container: scope.Container, Argv: argv}
	if w.Topology.Spec.Base != "" {
		request.Argv = unshadowedClient(ctx, c.Exec, seat.Profile, planner.Host(w.Topology, seat.ID), request)
	}
	code, err := c.Attach(ctx, request, streams)
	if mayNotAsk(err) {
		err = failure.Advise(err, fmt.Sprintf("ask a cluster administrator to grant the permissions printed by `quorate rbac --mode %s "+
			"--cluster %s --user NAME`", access.SQL, seat.ID.Cluster))
	}
	return code, err
}
