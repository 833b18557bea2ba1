package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// StoppedError is the error of a run that did not complete its plan: the cause, the state of the clusters, and what to do next. Nothing is
// rolled back automatically, because a rollback is disruptive too.
type StoppedError struct {
	Err   error
	Where []string // one status line per cluster
	Next  string   // what to do next; if empty, the caller derives it from the kind of Err
	Pods  []string // lines about the failing pods, which the caller may add
}

// Error returns only the cause. Report includes the cluster status.
func (s *StoppedError) Error() string { return s.Err.Error() }

func (s *StoppedError) Unwrap() error { return s.Err }

// Report returns the cause and the status of every cluster, as human-readable lines.
func (s *StoppedError) Report() string {
	lines := append([]string{splitStepErrors(s.Err.Error(), s.Err), "cluster status:"}, s.Where...)
	if len(s.Pods) > 0 {
		lines = append(append(lines, "failing pods:"), s.Pods...)
	}
	return strings.Join(lines, "\n")
}

// stepError is the error of a step that did not finish.
type stepError struct {
	summary string
	cause   error
}

func (e stepError) Error() string { return e.summary + ": " + e.cause.Error() }

func (e stepError) Unwrap() error { return e.cause }

// splitStepErrors rewrites each stepError of err in text, so that the step is on one line and its cause on the next.
func splitStepErrors(text string, err error) string {
	switch e := err.(type) { //nolint:errorlint // walks the error tree itself, because parallel steps can each fail
	case stepError:
		return strings.Replace(text, e.Error(), "step \""+e.summary+"\" did not finish\ncause: "+e.cause.Error(), 1)
	case interface{ Unwrap() error }:
		return splitStepErrors(text, e.Unwrap())
	case interface{ Unwrap() []error }:
		for _, joined := range e.Unwrap() {
			text = splitStepErrors(text, joined)
		}
	}
	return text
}

// newStoppedError re-reads every cluster for the report, even after an abort.
func (x *planExecution) newStoppedError(ctx context.Context, cause error) error {
	drillHint := x.endStoppedDrill(ctx)
	ctx, cancel := x.Clock.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
	defer cancel()
	x.emitHealthIfChanged() // an abort ends the health events before it ends the health check
	v := x.observeReachable(ctx, x.activeClusters())
	timeoutHint := x.withLoadBalancerHint(v, cause, x.restartHint(v, cause))
	stopped := &StoppedError{Err: cause, Next: cmp.Or(x.replaceHint(v, cause), recoveryHint(cause), timeoutHint)}
	if drillHint != "" && (stopped.Next == "" || stopped.Next == resumeHint) {
		stopped.Next = drillHint
	}
	for _, cluster := range x.activeClusters() {
		stopped.Where = append(stopped.Where, "  "+describeCluster(v, cluster))
	}
	for _, cluster := range x.plan.ClustersWithTerminatingNamespace() {
		stopped.Where = append(stopped.Where, "  "+cluster+": skipped, because its namespace is terminating")
	}
	for _, cluster := range x.plan.UnreachableClusters() {
		stopped.Where = append(stopped.Where, "  "+cluster+": skipped, because it was unreachable when the run started")
	}
	for _, region := range x.plan.EvacuatedRegions() {
		stopped.Where = append(stopped.Where, "  region "+region+": skipped, because it is evacuated")
	}
	return stopped
}

// waitTimeoutError is the error of a wait that timed out while all clusters were reachable.
type waitTimeoutError string

func (l waitTimeoutError) Error() string { return string(l) }

// restartHint names a replica that may be hung: a wait timed out, and no step of the plan restarts that replica.
func (x *planExecution) restartHint(v clusterSnapshot, cause error) string {
	if _, waited := errors.AsType[waitTimeoutError](cause); !waited || x.plan.Lifecycle().IsNew() {
		return ""
	}
	for _, id := range replicasInRolloutOrder(x.Topology, v) {
		touched := slices.ContainsFunc(x.plan.Steps, func(s planner.Step) bool { return slices.Contains(s.Disrupts, id) })
		if v.replica(id).Process == replicas.Unready && !touched && regions.FindLostNode(v.states[id.Cluster], id) == nil {
			return fmt.Sprintf("find out why the step timed out (see the cluster status above), then re-run the command to continue "+
				"from that step. If pod %s is hung, first restart it with `quorate restart %s`", id, id)
		}
	}
	return ""
}

// replaceHint names a replica that the run waited for in vain, and that may never start with its current volume.
func (x *planExecution) replaceHint(v clusterSnapshot, cause error) string {
	if r := x.plan.Recovery; r != nil && r.ReplacesData {
		return "" // `quorate replace` needs a quorum, and is refused during a restore
	}
	_, waited := errors.AsType[waitTimeoutError](cause)
	if _, broken := errors.AsType[podStartError](cause); !waited && !broken || x.plan.Lifecycle().IsNew() {
		return ""
	}
	for _, id := range replicasInRolloutOrder(x.Topology, v) {
		state := v.states[id.Cluster]
		if reason := regions.LostVolumeReason(state, id); reason != "" {
			return fmt.Sprintf("%s. Run `quorate replace %s` to give the replica a new volume, then re-run the command", reason, id)
		}
		r := v.replica(id)
		if r.Pod != nil && !r.IsUp() && x.hasGivenEmptyVolume(state, id) {
			return fmt.Sprintf("find out why %s is not ready with its new volume: `quorate logs %s`. If its pod template is the cause, "+
				"correct the topology and run `quorate apply`, which updates this replica before any healthy one. After the fix, "+
				"re-run the command that failed", id, id)
		}
		if r.IsExiting(x.Now()) && x.Topology.HasDynamicMembership() {
			return fmt.Sprintf("fix the error shown in the logs of pod %s. If the pod's volume is empty or corrupt, run `quorate "+
				"replace %s`. Then re-run the command", id, id)
		}
	}
	return ""
}

// hasGivenEmptyVolume reports whether the plan replaces or discards the replica's volume, and the previous volume is gone.
func (x *planExecution) hasGivenEmptyVolume(state regions.ClusterState, id regions.ReplicaID) bool {
	change := state.Stored.MembershipChangeOf(id)
	isReplaced := change != nil &&
		!slices.ContainsFunc(change.Disks, func(old regions.RetainedVolumeRef) bool { return old.FindPVC(state) != nil })
	return slices.ContainsFunc(x.plan.Steps, func(s planner.Step) bool {
		return slices.Contains(s.Payload.Targets, id) &&
			(s.Payload.Replaces && isReplaced || s.Payload.DiscardVolume && planner.VolumeAtRiskReason(state, id) == "")
	})
}

// stalePlanError describes a change since planning that invalidates a step.
type stalePlanError string

func (e stalePlanError) Error() string { return string(e) }

// ErrOutdated matches (errors.Is) the error of a step that no longer fits the clusters. The remedy is a new plan.
var ErrOutdated = errors.New("the clusters have changed since the plan was created")

// Is makes errors.Is(err, ErrOutdated) true.
func (e stalePlanError) Is(target error) bool { return target == ErrOutdated }

// podStartError is the error of a pod that will not start without intervention.
type podStartError struct{ error }

// blockedByDrillError is the error of a pod that a drill's injected failure keeps from being created.
type blockedByDrillError struct{ error }

type imagePullDeniedError struct{ error }

// imageMismatchError is the error of a pod whose image differs from that in its StatefulSet.
type imageMismatchError struct{ error }

const resumeHint = "re-run the command to continue"

// recoveryHint returns what to do about a cause that only the engine understands, or "".
func recoveryHint(cause error) string {
	var foreign *planner.TemplateDriftError
	var pod imageMismatchError
	var scaledDown externalScaleDownError
	var stale stalePlanError
	var startErr podStartError
	var denied imagePullDeniedError
	var drill blockedByDrillError
	var replace needsReplaceError
	var paused removalPausedError
	var hinted hintedError
	var check *CheckError
	switch {
	case errors.As(cause, &check):
		return check.hint()
	case errors.As(cause, &hinted):
		return hinted.hint
	case errors.As(cause, &paused):
		return paused.hint
	case errors.As(cause, &replace):
		return "replace the replica with `quorate replace " + replace.replica.String() + "`, then re-run the command"
	case errors.As(cause, &drill):
		return "run `quorate drill revert` to remove the failure that an earlier drill injected, then re-run the command"
	case errors.As(cause, &stale):
		return "re-run the command to create a new plan"
	case errors.As(cause, &foreign):
		return "find out which user or controller is modifying the StatefulSet, then re-run the command to plan from the current state"
	case errors.As(cause, &scaledDown):
		return "restore the StatefulSet's replica count (kubectl scale), then re-run the command"
	case errors.As(cause, &pod):
		return "wait until all other replicas are ready, then delete the modified pod. The StatefulSet controller recreates the pod " +
			"from the planned template"
	case errors.As(cause, &denied):
		return "add imagePullSecrets to the pods with a patch in the topology, then re-run the command"
	case errors.As(cause, &startErr):
		return "fix the error that prevents the pod from starting (for example, a wrong image in the topology), then re-run the command " +
			"to continue the rollout"
	case errors.Is(cause, ErrStopped), errors.Is(cause, context.Canceled): // last, because any abort also cancels the run's requests
		return resumeHint
	}
	return ""
}

// describeCluster returns one line with the ready replicas, the partition and any failing replicas.
func describeCluster(v clusterSnapshot, cluster string) string {
	if err := v.errs[cluster]; err != nil {
		return fmt.Sprintf("%s: unreachable: %s", cluster, describeClusterError(err))
	}
	state := v.states[cluster]
	var parts []string
	for _, sts := range state.StatefulSets {
		parts = append(parts, describeStatefulSet(state, sts))
	}
	return cluster + ": " + cmp.Or(strings.Join(append(parts, describeLeftovers(state)...), "; "), "not installed")
}

// describeLeftovers lists terminating StatefulSets and orphaned pods.
func describeLeftovers(state regions.ClusterState) []string {
	var out, pods []string
	for _, name := range state.Terminating {
		out = append(out, "StatefulSet "+name+" is being deleted")
	}
	for _, r := range replicas.WithReadReplicas(state) {
		switch {
		case r.Set != nil:
		case r.Process == replicas.Terminating:
			pods = append(pods, r.ID.Pod()+" (terminating)")
		default:
			pods = append(pods, r.ID.Pod())
		}
	}
	if len(pods) > 0 {
		out = append(out, "pods without a StatefulSet: "+strings.Join(pods, ", "))
	}
	return out
}

func describeStatefulSet(state regions.ClusterState, sts regions.StatefulSetState) string {
	up, updated := 0, 0
	var problems []string
	for i := range sts.Replicas {
		id := regions.ReplicaID{Cluster: state.Cluster, Pool: sts.Name, Ordinal: i}
		pod := planner.FindPod(state, id)
		if pod != nil && pod.Revision == sts.UpdateRevision {
			updated++
		}
		if blocker := planner.ReadinessBlocker(state, id, planner.ConditionReady); blocker != "" {
			problems = append(problems, strings.TrimPrefix(blocker, state.Cluster+"/"))
			continue
		}
		up++
	}
	slices.Sort(problems)
	line := fmt.Sprintf("%s %d/%d ready, %d up to date, partition %d", sts.Name, up, sts.Replicas, updated, sts.Partition)
	if len(problems) > 0 {
		line += " (" + strings.Join(problems, "; ") + ")"
	}
	return line
}
