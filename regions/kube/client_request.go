package kube

import (
	"context"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
)

// doRequest sends one request with the request timeout, and classifies its error.
func (c *connection) doRequest(ctx context.Context, operation string, do func(context.Context) error) error {
	bounded, cancel := context.WithTimeout(c.contextWithLogger(ctx), c.timeout)
	defer cancel()
	return c.dial.runRequest(bounded, do, func(err error) error { return c.classifyError(ctx, operation, err) })
}

// doRead is like doRequest, but also classifies a 500 as Unreachable.
func (c *connection) doRead(ctx context.Context, operation string, do func(context.Context) error) error {
	bounded, cancel := context.WithTimeout(c.contextWithLogger(ctx), c.timeout)
	defer cancel()
	return c.dial.runRequest(bounded, do, func(err error) error { return c.classifyReadError(ctx, operation, err) })
}

// objectGetter and objectLister are the read methods of a typed client.
type (
	objectGetter[T any] interface {
		Get(ctx context.Context, name string, opts metav1.GetOptions) (T, error)
	}
	objectLister[T any] interface {
		List(ctx context.Context, opts metav1.ListOptions) (T, error)
	}
)

// getObject reads a namespaced object with doRead. kind appears in error messages.
func getObject[T any, C objectGetter[T]](ctx context.Context, c *connection, kind string, in func(string) C, ns, name string) (T, error) {
	var object T
	err := c.doRead(ctx, "get "+kind+"/"+ns+"/"+name, func(ctx context.Context) (err error) {
		object, err = in(ns).Get(ctx, name, metav1.GetOptions{})
		return err
	})
	return object, err
}

// nilIfNotFound converts the result of getObject, so that a missing object is nil and not an error.
func nilIfNotFound[T any](object *T, err error) (*T, error) {
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, err
	}
	return object, nil
}

// listObjects lists all objects of a resource in a namespace with doRead. resource appears in error messages.
func listObjects[T any, C objectLister[T]](ctx context.Context, c *connection, resource string, in func(string) C, ns string) (T, error) {
	var list T
	err := c.doRead(ctx, "list "+resource+" in namespace "+ns, func(ctx context.Context) (err error) {
		list, err = in(ns).List(ctx, metav1.ListOptions{})
		return err
	})
	return list, err
}

// doWithRetry sends an idempotent request, and retries after a lost connection or a 5xx. client-go itself retries a 429 after Retry-After.
// The request timeout covers all attempts.
func (c *connection) doWithRetry(ctx context.Context, operation string, do func(context.Context) error) error {
	bounded, cancel := context.WithTimeout(c.contextWithLogger(ctx), c.timeout)
	defer cancel()
	backoff := wait.Backoff{Duration: 100 * time.Millisecond, Factor: 3, Jitter: 0.2, Steps: 4}
	var last error
	err := wait.ExponentialBackoffWithContext(bounded, backoff, func(context.Context) (bool, error) {
		last = c.dial.runRequest(bounded, do, func(err error) error { return c.classifyError(ctx, operation, err) })
		return !isTransientError(last), nil
	})
	if last == nil && err != nil {
		return c.classifyError(ctx, operation, err) // cancelled before the first attempt
	}
	return last
}

// runConcurrently waits for all tasks, and combines their errors.
func runConcurrently(tasks ...func() error) error {
	errs := make([]error, len(tasks))
	var group sync.WaitGroup
	for i, task := range tasks {
		group.Go(func() { errs[i] = task() })
	}
	group.Wait()
	return combineErrors(errs)
}
