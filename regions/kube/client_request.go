package kube

import (
	"context"
	"sync"
	"time"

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
