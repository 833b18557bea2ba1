package kube

import (
	"context"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
)

// request sends one request with the request timeout, and classifies its error.
func (c *connection) request(ctx context.Context, attempt string, do func(context.Context) error) error {
	bounded, cancel := context.WithTimeout(c.logged(ctx), c.timeout)
	defer cancel()
	return c.dial.do(bounded, do, func(err error) error { return c.explain(ctx, attempt, err) })
}

// read is like doRequest, but also classifies a 500 as Unreachable.
func (c *connection) read(ctx context.Context, attempt string, do func(context.Context) error) error {
	bounded, cancel := context.WithTimeout(c.logged(ctx), c.timeout)
	defer cancel()
	return c.dial.do(bounded, do, func(err error) error { return c.explainRead(ctx, attempt, err) })
}

// repeated sends an idempotent request, and retries after a lost connection or a 5xx. client-go itself retries a 429 after Retry-After.
// The request timeout covers all attempts.
func (c *connection) repeated(ctx context.Context, attempt string, do func(context.Context) error) error {
	bounded, cancel := context.WithTimeout(c.logged(ctx), c.timeout)
	defer cancel()
	backoff := wait.Backoff{Duration: 100 * time.Millisecond, Factor: 3, Jitter: 0.2, Steps: 4}
	var last error
	err := wait.ExponentialBackoffWithContext(bounded, backoff, func(context.Context) (bool, error) {
		last = c.dial.do(bounded, do, func(err error) error { return c.explain(ctx, attempt, err) })
		return !transient(last), nil
	})
	if last == nil && err != nil {
		return c.explain(ctx, attempt, err) // cancelled before the first attempt
	}
	return last
}

// together waits for all tasks, and combines their errors.
func together(tasks ...func() error) error {
	errs := make([]error, len(tasks))
	var group sync.WaitGroup
	for i, task := range tasks {
		group.Go(func() { errs[i] = task() })
	}
	group.Wait()
	return gather(errs)
}
