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
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"quorate.dev/quorate/regions"
)

// evictions makes the API server refuse evictions of a deployment's pods, by means of the PodDisruptionBudgets that are
// there. A budget of its own would not do: if two budgets cover a pod, every eviction of it fails with an error of the
// server.
//
// What it relies on, in the source of Kubernetes 1.37.2 (1.29 does the same):
//
//   - An eviction is refused with 429 while status.disruptionsAllowed is 0. One that is allowed lowers it and names the pod in
//     status.disruptedPods, in one write under the resourceVersion, and deletes the pod after that
//     (pkg/registry/core/pod/storage/eviction.go, checkAndDecrement).
//   - The disruption controller counts disruptionsAllowed anew whenever the budget or a pod changes. A pod that is named counts as not
//     healthy, so that a healthy one that is named takes up one disruption. Two minutes after the time beside its name it is
//     healthy again and no longer named, and gets an event "NotDeleted"
//     (pkg/controller/disruption/disruption.go, DeletionTimeout and buildDisruptedPodMap).
//   - Names alone would count only from the controller's next look, so disruptionsAllowed is lowered in the same write.
//
// The field managers tell who wrote a name: those that a run wrote are ManagerRollout's, and no others are ever taken out.
type evictions struct {
	*connection
	// ahead is how far this machine's clock is ahead of the cluster's, which counts the two minutes.
	ahead *atomic.Int64
}

// clockSlack is how far apart two clocks may be before their difference counts.
const clockSlack = 10 * time.Second

// HoldEvictions has evictions of the deployment's pods refused for the next two minutes, and for longer if it is called
// again. If no budget covers the pods, it does nothing. It returns the replicas whose eviction was allowed before, and
// which do not terminate yet.
func (e evictions) HoldEvictions(ctx context.Context, scope Scope, now func() time.Time) (leaving []regions.ReplicaID, err error) {
	err = e.eachBudget(ctx, scope, func(ctx context.Context, b budget) error {
		for _, id := range b.leaving() {
			if !slices.Contains(leaving, id) { // a budget that somebody else writes meanwhile is looked at again
				leaving = append(leaving, id)
			}
		}
		return e.refuse(ctx, b, now)
	})
	return leaving, err
}

// ReleaseEvictions ends what HoldEvictions began, in this process or another one.
func (e evictions) ReleaseEvictions(ctx context.Context, scope Scope) error {
	return e.eachBudget(ctx, scope, func(ctx context.Context, b budget) error {
		if !b.release() {
			return nil
		}
		_, err := e.writeStatus(ctx, b.PodDisruptionBudget)
		return err
	})
}

// refuse writes the names, and does so again with the right time if this machine's clock turns out to be off.
func (e evictions) refuse(ctx context.Context, b budget, now func() time.Time) error {
	for range 2 {
		at := now().Add(-time.Duration(e.ahead.Load()))
		named := b.refuse(at)
		written, err := e.writeStatus(ctx, b.PodDisruptionBudget)
		if err != nil || len(named) == 0 {
			return err
		}
		server := writtenAt(written.ManagedFields, disruptedPod(named[0]), ManagerRollout)
		if server.IsZero() || at.Sub(server).Abs() < clockSlack {
			return nil
		}
		e.ahead.Add(int64(at.Sub(server)))
		b.PodDisruptionBudget = written
	}
	return nil
}

// eachBudget changes every budget that covers pods of the deployment. If somebody else writes one meanwhile, it begins again.
func (e evictions) eachBudget(ctx context.Context, scope Scope, change func(context.Context, budget) error) error {
	backoff := wait.Backoff{Duration: 20 * time.Millisecond, Factor: 2, Jitter: 0.5, Steps: 8}
	var last error
	err := wait.ExponentialBackoffWithContext(ctx, backoff, func(ctx context.Context) (bool, error) {
		var budgets []budget
		budgets, last = e.budgets(ctx, scope)
		for _, b := range budgets {
			if last = change(ctx, b); last != nil {
				break
			}
		}
		return !apierrors.IsConflict(last) && !apierrors.IsNotFound(last), nil
	})
	if last == nil && err != nil {
		return e.explain(ctx, "update PodDisruptionBudgets in namespace "+scope.Namespace, err)
	}
	return last
}

func (e evictions) writeStatus(ctx context.Context, b *policyv1.PodDisruptionBudget) (written *policyv1.PodDisruptionBudget, err error) {
	err = e.request(ctx, "update the status of PodDisruptionBudget/"+b.Namespace+"/"+b.Name, func(ctx context.Context) (err error) {
		written, err = e.clientset.PolicyV1().PodDisruptionBudgets(b.Namespace).UpdateStatus(ctx, b,
			metav1.UpdateOptions{FieldManager: ManagerRollout})
		return err
	})
	return written, err
}

// budgets returns the budgets that cover pods of the deployment, as they are now.
func (e evictions) budgets(ctx context.Context, scope Scope) ([]budget, error) {
	var list *policyv1.PodDisruptionBudgetList
	var pods *corev1.PodList
	err := together(
		func() error {
			return e.read(ctx, "list poddisruptionbudgets in namespace "+scope.Namespace, func(ctx context.Context) (err error) {
				list, err = e.clientset.PolicyV1().PodDisruptionBudgets(scope.Namespace).List(ctx, metav1.ListOptions{})
				return err
			})
		},
		func() error {
			return e.read(ctx, "list pods in namespace "+scope.Namespace, func(ctx context.Context) (err error) {
				pods, err = e.clientset.CoreV1().Pods(scope.Namespace).List(ctx, metav1.ListOptions{})
				return err
			})
		},
	)
	if err != nil {
		return nil, err
	}
	var out []budget
	for i := range list.Items {
		b := budget{PodDisruptionBudget: &list.Items[i]}
		b.cover(pods.Items, scope.Pools, e.name)
		if len(b.pods) > 0 {
			out = append(out, b)
		}
	}
	return out, nil
}

// budget is a PodDisruptionBudget and the deployment's pods that it covers, without those that terminate.
type budget struct {
	*policyv1.PodDisruptionBudget
	pods []regions.ReplicaID
}

func (b *budget) cover(pods []corev1.Pod, pools []string, cluster string) {
	selector, err := metav1.LabelSelectorAsSelector(b.Spec.Selector)
	if err != nil {
		return // it covers none for the API server either
	}
	for i := range pods {
		id, ours := replicaOf(&pods[i], pools)
		if ours && pods[i].DeletionTimestamp == nil && selector.Matches(labels.Set(pods[i].Labels)) {
			id.Cluster = cluster
			b.pods = append(b.pods, id)
		}
	}
	slices.SortFunc(b.pods, func(a, c regions.ReplicaID) int { return strings.Compare(a.Pod(), c.Pod()) })
}

// refuse names as many pods as could be evicted if all were healthy, so that nothing changes if one becomes healthy later.
func (b budget) refuse(at time.Time) (named []string) {
	b.release()
	spare := max(int(b.Status.ExpectedPods), len(b.pods)) - int(b.Status.DesiredHealthy)
	if b.Status.ObservedGeneration < b.Generation {
		spare = len(b.pods) // the controller has yet to count by the newest spec
	}
	if b.Status.DisruptedPods == nil {
		b.Status.DisruptedPods = map[string]metav1.Time{}
	}
	for _, id := range b.pods {
		if _, evicted := b.Status.DisruptedPods[id.Pod()]; !evicted && len(named) < spare {
			b.Status.DisruptedPods[id.Pod()] = metav1.NewTime(at)
			named = append(named, id.Pod())
		}
	}
	b.Status.DisruptionsAllowed = 0
	return named
}

// release takes out the names that a run wrote; the controller then counts anew. It returns false if there are none.
func (b budget) release() bool {
	before := len(b.Status.DisruptedPods)
	for _, id := range b.pods {
		if b.ours(id) {
			delete(b.Status.DisruptedPods, id.Pod())
		}
	}
	return len(b.Status.DisruptedPods) < before
}

// leaving returns the replicas that the API server named because it allowed their eviction.
func (b budget) leaving() []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, id := range b.pods {
		if _, named := b.Status.DisruptedPods[id.Pod()]; named && !b.ours(id) {
			out = append(out, id)
		}
	}
	return out
}

func (b budget) ours(id regions.ReplicaID) bool {
	return slices.Contains(owners(b.ManagedFields, disruptedPod(id.Pod())), ManagerRollout)
}

func disruptedPod(name string) fieldpath.Path {
	return fieldpath.MakePathOrDie("status", "disruptedPods", name)
}
