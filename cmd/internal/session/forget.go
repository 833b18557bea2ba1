package session

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-multierror"
	"k8s.io/apimachinery/pkg/util/wait"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

const goneWithin = 30 * time.Second

// Forget deletes what remains once a deployment's data is destroyed: the Leases, the CA, and the empty namespaces that quorate created.
// It returns what it did not delete, with reasons. If the last run was killed, it waits for that run's Leases to expire.
func (s *Session) Forget(ctx context.Context, w *Clusters) (stays []string, err error) {
	said := &notices{out: w.Narration}
	defer said.after(fmt.Sprintf("waiting up to %s for the namespaces to become empty", goneWithin))()
	f := forgetting{w, leaseTerms{ttl: leaseTTL, died: func(run string) bool { return s.Died(w.Topology.Metadata.Name, run) }}, said}
	told := make([][]string, len(w.Names()))
	errs := make([]error, len(w.Names()))
	var group sync.WaitGroup
	for i, cluster := range w.Names() {
		group.Go(func() { told[i], errs[i] = f.in(ctx, cluster) })
	}
	group.Wait()
	var problems *multierror.Error
	for i := range told {
		stays = append(stays, told[i]...)
		if errs[i] != nil {
			problems = multierror.Append(problems, errs[i])
		}
	}
	return stays, problems.ErrorOrNil()
}

type forgetting struct {
	w *Clusters
	leaseTerms
	said *notices
}

func (f forgetting) in(ctx context.Context, cluster string) (stays []string, err error) {
	w := f.w
	c, deployment, namespace := w.ByName[cluster], w.Topology.Metadata.Name, w.Scopes[cluster].Namespace
	var deleted []regions.ObjectRef
	for _, lease := range []string{regions.RecordName(deployment), regions.WriterName(deployment)} {
		if err := f.outlast(ctx, cluster, f.said.say, func(ended string) error {
			return c.EndLease(ctx, namespace, lease, kube.LeaseRequest{Duration: f.ttl, Ended: ended}, w.Now)
		}); err != nil {
			return nil, err
		}
		deleted = append(deleted, leaseRef(namespace, lease))
	}
	namespaces := []string{namespace}
	if ca := regions.CAName(deployment); w.Topology.IssuesCertificates() {
		key := regions.ObjectRef{APIVersion: "v1", Kind: "Secret", Namespace: ca, Name: ca}
		if err := c.Delete(ctx, key); err != nil {
			return nil, err
		}
		namespaces, deleted = append(namespaces, ca), append(deleted, key)
	}
	if err := w.awaitDeleted(ctx, cluster, deleted...); err != nil {
		return nil, err
	}
	told := make([]string, len(namespaces))
	errs := make([]error, len(namespaces))
	var group sync.WaitGroup
	for i, name := range namespaces {
		group.Go(func() {
			if told[i], errs[i] = leaveNamespace(ctx, c, name); errs[i] == nil {
				errs[i] = w.awaitDeleted(ctx, cluster, namespaceRef(name))
			}
		})
	}
	group.Wait()
	for i, why := range told {
		if why != "" {
			stays = append(stays, fmt.Sprintf("%s: namespace %s was not deleted: %s", cluster, namespaces[i], why))
		}
	}
	return stays, errors.Join(errs...)
}

// leaveNamespace returns the reason if the namespace is not deleted.
func leaveNamespace(ctx context.Context, c *kube.Cluster, name string) (string, error) {
	why := "could not list its remaining objects"
	err := wait.PollUntilContextTimeout(ctx, time.Second, goneWithin, true, func(ctx context.Context) (done bool, err error) {
		left, err := c.RemoveNamespace(ctx, name)
		if err == nil { // the last poll may have been cancelled
			why = left
		}
		return err == nil && left == "", err
	})
	if err != nil && !wait.Interrupted(err) || ctx.Err() != nil {
		return "", fmt.Errorf("cannot delete namespace %s: %w", name, err)
	}
	return why, nil
}
