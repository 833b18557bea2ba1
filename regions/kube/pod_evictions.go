package kube

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
)

// evictionBlocker blocks evictions of a deployment's pods by updating the status of the existing PodDisruptionBudgets. An additional PDB
// would not work, because evicting a pod that two PDBs cover fails with a server error.
//
// This relies on the following behaviour of Kubernetes 1.29 and 1.37.2:
//
//   - An eviction is rejected with 429 while status.disruptionsAllowed is 0. An allowed eviction decrements it and adds the pod to
//     status.disruptedPods in one conditional write, and then deletes the pod (pkg/registry/core/pod/storage/eviction.go,
//     checkAndDecrement).
//   - The disruption controller recomputes disruptionsAllowed whenever the PDB or a pod changes, and counts pods in disruptedPods as
//     unhealthy. It drops an entry two minutes after its timestamp, with a NotDeleted event (pkg/controller/disruption/disruption.go,
//     DeletionTimeout and buildDisruptedPodMap).
//   - Entries only take effect at the controller's next sync, so the same write also sets disruptionsAllowed to 0.
//
// ManagerRollout owns the entries that quorate adds, and no other entry is ever removed. A pod has only one entry, so each holder of the
// block also has a status condition, which the controller preserves since Kubernetes 1.29.3 (kubernetes/kubernetes#122056).
type evictionBlocker struct {
	*connection
	// clockSkew is how far the local clock is ahead of the cluster's, in nanoseconds.
	clockSkew *atomic.Int64
}

const (
	clockSkewTolerance = 10 * time.Second
	// holdConditionPrefix precedes the holder in the type of its condition. The condition's time is that of the last renewal.
	holdConditionPrefix = "quorate.dev/BlockedBy"
)

// BlockEvictions is SetEvictionBlock for a run.
func (e evictionBlocker) BlockEvictions(ctx context.Context, scope Scope, now func() time.Time) (evicting []regions.ReplicaID, err error) {
	return e.SetEvictionBlock(ctx, scope, drains.HolderRun, "a run is restarting a replica in another cluster", now)
}

// UnblockEvictions releases the hold that any process set with BlockEvictions.
func (e evictionBlocker) UnblockEvictions(ctx context.Context, scope Scope) error {
	return e.ReleaseEvictionBlocks(ctx, scope, drains.HolderRun)
}

// SetEvictionBlock blocks evictions of the deployment's pods for two minutes; call it again to extend the hold. It does nothing if no PDB
// covers the pods. It returns the replicas whose eviction was already allowed but that are not terminating yet.
func (e evictionBlocker) SetEvictionBlock(ctx context.Context, scope Scope, holder, reason string, now func() time.Time) (
	evicting []regions.ReplicaID, err error,
) {
	err = e.updateEachPDB(ctx, scope, func(ctx context.Context, b coveringPDB) error {
		for _, id := range b.replicasBeingEvicted() {
			if !slices.Contains(evicting, id) { // a PDB is visited again after a conflict
				evicting = append(evicting, id)
			}
		}
		return e.writeEvictionBlock(ctx, b, holder, reason, now)
	})
	return evicting, err
}

// ReleaseEvictionBlocks releases the holds whose holder starts with one of the prefixes. The block lasts until the other holds expire.
func (e evictionBlocker) ReleaseEvictionBlocks(ctx context.Context, scope Scope, prefixes ...string) error {
	return e.updateEachPDB(ctx, scope, func(ctx context.Context, b coveringPDB) error {
		if !b.releaseBlocks(prefixes) {
			return nil
		}
		_, err := e.updatePDBStatus(ctx, b.PodDisruptionBudget)
		return err
	})
}

// DryRunEvictionBlock returns the error with which RBAC or an admission policy would reject a hold.
func (e evictionBlocker) DryRunEvictionBlock(ctx context.Context, scope Scope) error {
	return e.updateEachPDB(ctx, scope, func(ctx context.Context, b coveringPDB) error {
		b.markPodsDisrupted(b.CreationTimestamp.Time)
		b.renewBlock(drains.HolderWebhook+"test", "a dry run", b.CreationTimestamp.Time)
		_, err := e.updatePDBStatus(ctx, b.PodDisruptionBudget, metav1.DryRunAll)
		return err
	})
}

// ReadEvictionBudgets returns, for each replica that a PDB covers, whether that PDB allows a disruption now.
func (e evictionBlocker) ReadEvictionBudgets(ctx context.Context, scope Scope) (map[regions.ReplicaID]bool, error) {
	budgets, err := e.listCoveringPDBs(ctx, scope)
	allows := map[regions.ReplicaID]bool{}
	for _, b := range budgets {
		for _, id := range b.pods {
			allows[id] = b.Status.DisruptionsAllowed > 0
		}
	}
	return allows, err
}

// writeEvictionBlock writes the disruptedPods entries, and rewrites them with a corrected time if the local clock turns out to be skewed.
func (e evictionBlocker) writeEvictionBlock(ctx context.Context, b coveringPDB, holder, reason string, now func() time.Time) error {
	for range 2 {
		at := now().Add(-time.Duration(e.clockSkew.Load()))
		marked := b.markPodsDisrupted(at)
		b.renewBlock(holder, reason, at)
		written, err := e.updatePDBStatus(ctx, b.PodDisruptionBudget)
		if err != nil || len(marked) == 0 {
			return err
		}
		serverTime := fieldWriteTime(written.ManagedFields, disruptedPodPath(marked[0]), ManagerRollout)
		if serverTime.IsZero() || at.Sub(serverTime).Abs() < clockSkewTolerance {
			b.PodDisruptionBudget = written
			return e.dropExpiredBlocks(ctx, b, at)
		}
		e.clockSkew.Add(int64(at.Sub(serverTime)))
		b.PodDisruptionBudget = written
	}
	return nil
}

// dropExpiredBlocks removes the conditions of crashed holders. It is a second write, because the time must be known to be right.
func (e evictionBlocker) dropExpiredBlocks(ctx context.Context, b coveringPDB, now time.Time) (err error) {
	before := len(b.Status.Conditions)
	b.Status.Conditions = slices.DeleteFunc(b.Status.Conditions, func(c metav1.Condition) bool {
		return strings.HasPrefix(c.Type, holdConditionPrefix) && now.Sub(c.LastTransitionTime.Time) > drains.BlockDuration
	})
	if len(b.Status.Conditions) < before {
		_, err = e.updatePDBStatus(ctx, b.PodDisruptionBudget)
	}
	return err
}

// updateEachPDB calls change for every PDB that covers pods of the deployment, and starts over after a conflict.
func (e evictionBlocker) updateEachPDB(ctx context.Context, scope Scope, change func(context.Context, coveringPDB) error) error {
	backoff := wait.Backoff{Duration: 20 * time.Millisecond, Factor: 2, Jitter: 0.5, Steps: 8}
	var last error
	err := wait.ExponentialBackoffWithContext(ctx, backoff, func(ctx context.Context) (bool, error) {
		var budgets []coveringPDB
		budgets, last = e.listCoveringPDBs(ctx, scope)
		for _, b := range budgets {
			if last = change(ctx, b); last != nil {
				break
			}
		}
		return !apierrors.IsConflict(last) && !apierrors.IsNotFound(last), nil
	})
	if last == nil && err != nil {
		return e.classifyError(ctx, "update PodDisruptionBudgets in namespace "+scope.Namespace, err)
	}
	return last
}

func (e evictionBlocker) updatePDBStatus(ctx context.Context, b *policyv1.PodDisruptionBudget, dryRun ...string) (
	written *policyv1.PodDisruptionBudget, err error,
) {
	err = e.doRequest(ctx, "update the status of PodDisruptionBudget/"+b.Namespace+"/"+b.Name, func(ctx context.Context) (err error) {
		written, err = e.clientset.PolicyV1().PodDisruptionBudgets(b.Namespace).UpdateStatus(ctx, b,
			metav1.UpdateOptions{FieldManager: ManagerRollout, DryRun: dryRun})
		return err
	})
	return written, err
}

func (e evictionBlocker) listCoveringPDBs(ctx context.Context, scope Scope) ([]coveringPDB, error) {
	var list *policyv1.PodDisruptionBudgetList
	var pods *corev1.PodList
	err := runConcurrently(
		func() error {
			return e.doRead(ctx, "list poddisruptionbudgets in namespace "+scope.Namespace, func(ctx context.Context) (err error) {
				list, err = e.clientset.PolicyV1().PodDisruptionBudgets(scope.Namespace).List(ctx, metav1.ListOptions{})
				return err
			})
		},
		func() error {
			return e.doRead(ctx, "list pods in namespace "+scope.Namespace, func(ctx context.Context) (err error) {
				pods, err = e.clientset.CoreV1().Pods(scope.Namespace).List(ctx, metav1.ListOptions{})
				return err
			})
		},
	)
	if err != nil {
		return nil, err
	}
	var out []coveringPDB
	for i := range list.Items {
		b := coveringPDB{PodDisruptionBudget: &list.Items[i]}
		b.selectReplicas(pods.Items, lists.Difference(scope.Pools, []string{scope.ReadPool}), e.name)
		if len(b.pods) > 0 {
			out = append(out, b)
		}
	}
	return out, nil
}

// coveringPDB is a PodDisruptionBudget with the non-terminating replicas that it selects.
type coveringPDB struct {
	*policyv1.PodDisruptionBudget
	pods []regions.ReplicaID
}

func (b *coveringPDB) selectReplicas(pods []corev1.Pod, pools []string, cluster string) {
	selector, err := metav1.LabelSelectorAsSelector(b.Spec.Selector)
	if err != nil {
		return // the API server also treats an invalid selector as matching nothing
	}
	for i := range pods {
		id, ours := podReplicaID(&pods[i], pools)
		if ours && pods[i].DeletionTimestamp == nil && selector.Matches(labels.Set(pods[i].Labels)) {
			id.Cluster = cluster
			b.pods = append(b.pods, id)
		}
	}
	slices.SortFunc(b.pods, func(a, c regions.ReplicaID) int { return strings.Compare(a.Pod(), c.Pod()) })
}

// markPodsDisrupted marks as many pods as could be evicted if all were healthy, so that the block holds when a pod recovers.
func (b coveringPDB) markPodsDisrupted(at time.Time) (marked []string) {
	b.clearDisruptedMarks()
	spare := max(int(b.Status.ExpectedPods), len(b.pods)) - int(b.Status.DesiredHealthy)
	if b.Status.ObservedGeneration < b.Generation {
		spare = len(b.pods) // the status does not reflect the latest spec yet
	}
	if b.Status.DisruptedPods == nil {
		b.Status.DisruptedPods = map[string]metav1.Time{}
	}
	for _, id := range b.pods {
		if _, evicted := b.Status.DisruptedPods[id.Pod()]; !evicted && len(marked) < spare {
			b.Status.DisruptedPods[id.Pod()] = metav1.NewTime(at)
			marked = append(marked, id.Pod())
		}
	}
	b.Status.DisruptionsAllowed = 0
	return marked
}

func (b coveringPDB) renewBlock(holder, reason string, at time.Time) {
	meta.RemoveStatusCondition(&b.Status.Conditions, holdConditionPrefix+holder)
	b.Status.Conditions = append(b.Status.Conditions, metav1.Condition{
		Type: holdConditionPrefix + holder, Status: metav1.ConditionTrue, LastTransitionTime: metav1.NewTime(at),
		Reason: "EvictionsBlocked", Message: reason,
	})
}

// releaseBlocks gives the entries the time of the newest remaining hold, or removes them. It reports whether it changed the status.
func (b coveringPDB) releaseBlocks(prefixes []string) bool {
	var newest time.Time
	before := len(b.Status.Conditions)
	b.Status.Conditions = slices.DeleteFunc(b.Status.Conditions, func(c metav1.Condition) bool {
		holder, isHold := strings.CutPrefix(c.Type, holdConditionPrefix)
		isReleased := isHold && slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(holder, prefix) })
		if isHold && !isReleased && c.LastTransitionTime.After(newest) {
			newest = c.LastTransitionTime.Time
		}
		return isReleased
	})
	hasReleased := len(b.Status.Conditions) < before
	if newest.IsZero() {
		return b.clearDisruptedMarks() || hasReleased
	}
	for _, id := range lists.Filter(b.pods, b.isMarkedByQuorate) {
		b.Status.DisruptedPods[id.Pod()] = metav1.NewTime(newest)
	}
	return hasReleased
}

// clearDisruptedMarks removes the disruptedPods entries that quorate added, and reports whether there were any.
func (b coveringPDB) clearDisruptedMarks() bool {
	before := len(b.Status.DisruptedPods)
	for _, id := range b.pods {
		if b.isMarkedByQuorate(id) {
			delete(b.Status.DisruptedPods, id.Pod())
		}
	}
	return len(b.Status.DisruptedPods) < before
}

// replicasBeingEvicted returns the replicas that the API server added to disruptedPods when it allowed their eviction.
func (b coveringPDB) replicasBeingEvicted() []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, id := range b.pods {
		if _, marked := b.Status.DisruptedPods[id.Pod()]; marked && !b.isMarkedByQuorate(id) {
			out = append(out, id)
		}
	}
	return out
}

func (b coveringPDB) isMarkedByQuorate(id regions.ReplicaID) bool {
	return slices.Contains(fieldOwners(b.ManagedFields, disruptedPodPath(id.Pod())), ManagerRollout)
}

func disruptedPodPath(name string) fieldpath.Path {
	return fieldpath.MakePathOrDie("status", "disruptedPods", name)
}
