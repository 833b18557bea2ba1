package session

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-multierror"
	"k8s.io/apimachinery/pkg/util/wait"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
	"quorate.dev/quorate/regions/schedules"
)

const namespaceEmptyTimeout = 30 * time.Second

// CleanUpAfterDestroy deletes what remains once a deployment's data is destroyed: the Leases, the CA, and the empty namespaces that
// quorate created. It returns what it did not delete, with reasons. If the last run was killed, it waits for that run's Leases to expire.
func (s *Session) CleanUpAfterDestroy(ctx context.Context, w *Clusters) (remaining []string, err error) {
	printer := &noticePrinter{out: w.Narration}
	defer printer.printIfSlow(fmt.Sprintf("waiting up to %s for the namespaces to become empty", namespaceEmptyTimeout))()
	f := destroyCleaner{w, leaseOptions{
		ttl:         leaseTTL,
		hasFinished: func(run string) bool { return s.HasLocalRunExited(w.Topology.Metadata.Name, run) },
	}, printer}
	byCluster := make([][]string, len(w.ClusterNames()))
	errs := make([]error, len(w.ClusterNames()))
	var group sync.WaitGroup
	for i, cluster := range w.ClusterNames() {
		group.Go(func() { byCluster[i], errs[i] = f.cleanUpCluster(ctx, cluster) })
	}
	group.Wait()
	var problems *multierror.Error
	for i := range byCluster {
		remaining = append(remaining, byCluster[i]...)
		if errs[i] != nil {
			problems = multierror.Append(problems, errs[i])
		}
	}
	return remaining, problems.ErrorOrNil()
}

type destroyCleaner struct {
	w *Clusters
	leaseOptions
	printer *noticePrinter
}

func (f destroyCleaner) cleanUpCluster(ctx context.Context, cluster string) (remaining []string, err error) {
	w := f.w
	c, deployment, namespace := w.ByName[cluster], w.Topology.Metadata.Name, w.Scopes[cluster].Namespace
	var deleted []regions.ObjectRef
	for _, lease := range []string{regions.StateConfigMapName(deployment), regions.DNSSyncLeaseName(deployment)} {
		if err := f.retryUntilLeaseFree(ctx, cluster, f.printer.printLine, func(finishedRun string) error {
			return c.DeleteLease(ctx, namespace, lease, kube.LeaseRequest{Duration: f.ttl, Ended: finishedRun}, w.Now)
		}); err != nil {
			return nil, err
		}
		deleted = append(deleted, leaseRef(namespace, lease))
	}
	namespaces := []string{namespace}
	if ca := regions.CASecretName(deployment); w.Topology.IssuesCertificates() {
		key := regions.ObjectRef{APIVersion: "v1", Kind: "Secret", Namespace: ca, Name: ca}
		if err := c.Delete(ctx, key); err != nil {
			return nil, err
		}
		namespaces, deleted = append(namespaces, ca), append(deleted, key)
	}
	if err := w.waitForDeletion(ctx, cluster, deleted...); err != nil {
		return nil, err
	}
	reasons := make([]string, len(namespaces))
	errs := make([]error, len(namespaces))
	var group sync.WaitGroup
	for i, name := range namespaces {
		group.Go(func() {
			if reasons[i], errs[i] = deleteNamespaceWhenEmpty(ctx, c, name); errs[i] == nil {
				errs[i] = w.waitForDeletion(ctx, cluster, namespaceRef(name))
			}
		})
	}
	group.Wait()
	for i, why := range reasons {
		if why != "" {
			remaining = append(remaining, fmt.Sprintf("%s: namespace %s was not deleted: %s", cluster, namespaces[i], why))
		}
	}
	return remaining, errors.Join(errs...)
}

// deleteScheduleNamespace keeps a namespace that has one of the user's objects, such as an uploader's Secret, and says so.
func (w *Clusters) deleteScheduleNamespace(ctx context.Context, cluster, name string) (err error) {
	var reason string
	if name == schedules.ScratchNamespace(w.Topology.Metadata.Name) {
		reason, err = w.ByName[cluster].RemoveScratchNamespace(ctx, name)
	} else {
		reason, err = deleteNamespaceWhenEmpty(ctx, w.ByName[cluster], name)
	}
	if reason != "" {
		fmt.Fprintf(w.Narration, "note: %s: namespace %s was not deleted: %s\n", cluster, name, texts.SafeLine(reason))
	}
	if err != nil || reason != "" {
		return err
	}
	return w.waitForDeletion(ctx, cluster, namespaceRef(name))
}

// deleteNamespaceWhenEmpty returns the reason if the namespace is not deleted.
func deleteNamespaceWhenEmpty(ctx context.Context, c *kube.Cluster, name string) (string, error) {
	why := "could not list its remaining objects"
	err := wait.PollUntilContextTimeout(ctx, time.Second, namespaceEmptyTimeout, true, func(ctx context.Context) (done bool, err error) {
		blocker, err := c.RemoveNamespace(ctx, name)
		if err == nil { // the last poll may have been cancelled
			why = blocker
		}
		return err == nil && blocker == "", err
	})
	if err != nil && !wait.Interrupted(err) || ctx.Err() != nil {
		return "", fmt.Errorf("cannot delete namespace %s: %w", name, err)
	}
	return why, nil
}
