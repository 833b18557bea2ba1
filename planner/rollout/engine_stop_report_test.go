package rollout

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// An unknown cause gets no hint, so that the caller derives one from the kind of error.
func TestRecoveryHintDependsOnCause(t *testing.T) {
	t.Parallel()
	advice := map[string]string{}
	for name, cause := range map[string]error{
		"asked to stop":   fmt.Errorf("step a: %w", ErrStopped),
		"an old plan":     fmt.Errorf("step a: %w", stalePlanError("use1/bank has 5 replicas now")),
		"a denied image":  fmt.Errorf("step a: %w", imagePullDeniedError{errors.New("use1/bank-2 does not start")}),
		"a broken pod":    fmt.Errorf("step a: %w", podStartError{errors.New("use1/bank-2 does not start")}),
		"anything else":   errors.New("disk full"),
		"a lost lock":     fmt.Errorf("renew: %w", errors.New("thief")),
		"foreign, so cut": errors.Join(&planner.TemplateDriftError{}, context.Canceled),
		"aborted, so cut": fmt.Errorf("%w: %w", context.Canceled, errors.New("cut")),
	} {
		advice[name] = recoveryHint(cause)
	}
	if advice["asked to stop"] == "" || advice["asked to stop"] != advice["aborted, so cut"] {
		t.Errorf("both should resume with the same command: %q", advice)
	}
	if advice["foreign, so cut"] == "" || advice["foreign, so cut"] == advice["aborted, so cut"] {
		t.Errorf("the cancellation hides the cause: %q", advice)
	}
	if advice["anything else"] != "" || advice["a lost lock"] != "" {
		t.Errorf("unexpected advice for an unknown cause: %q", advice)
	}
	if advice["an old plan"] == "" || advice["a broken pod"] == "" || advice["an old plan"] == advice["a broken pod"] ||
		advice["an old plan"] == advice["asked to stop"] {
		t.Errorf("different causes get the same advice: %q", advice)
	}
}

// Orphaned pods and terminating StatefulSets are reported, even next to an intact StatefulSet.
func TestDescribeClusterReportsLeftovers(t *testing.T) {
	t.Parallel()
	pod := regions.PodState{ID: regions.ReplicaID{Cluster: "use1", Pool: "bank"}, Phase: "Running", Orphaned: &regions.OrphanedPod{}}
	pods, terminating, other := []regions.PodState{pod}, []string{"bank"}, []regions.StatefulSetState{{Name: "other"}}
	reported := map[string]string{}
	for name, state := range map[string]regions.ClusterState{
		"nothing":                       {},
		"a pod":                         {Pods: pods},
		"a terminating StatefulSet":     {Terminating: terminating},
		"both":                          {Pods: pods, Terminating: terminating},
		"another StatefulSet":           {StatefulSets: other},
		"a pod and another StatefulSet": {StatefulSets: other, Pods: pods},
	} {
		line := describeCluster(clusterSnapshot{states: map[string]regions.ClusterState{"use1": state}}, "use1")
		if same, found := reported[line]; found {
			t.Errorf("%s and %s get the same report: %s", name, same, line)
		}
		reported[line] = name
	}
}
