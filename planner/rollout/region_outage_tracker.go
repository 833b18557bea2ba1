package rollout

import (
	"errors"
	"sync"
	"time"

	"quorate.dev/quorate/internal/texts"
)

// outageTracker remembers the first error of each unreachable cluster. The error varies from read to read, but an outage should be reported
// once.
type outageTracker struct {
	mu           sync.Mutex
	first        map[string]clusterOutage
	lastReported time.Time // when findLongOutage last returned a cluster
}

type clusterOutage struct {
	err   error
	since time.Time
	// skippable is whether the run could continue without the cluster at the last check.
	skippable bool
}

// trackError returns the first error of an ongoing outage in place of err. Any other result ends the outage and is returned unchanged.
func (o *outageTracker) trackError(cluster string, err error, now time.Time) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !isUnreachableError(err) {
		delete(o.first, cluster)
		return err
	}
	if _, known := o.first[cluster]; !known {
		o.first[cluster] = clusterOutage{err: err, since: now}
	}
	return o.first[cluster].err
}

// findLongOutage returns the first of the clusters that has been unreachable for minDuration, and its error. It returns one at most once a
// minute, however many steps are waiting.
func (o *outageTracker) findLongOutage(clusters []string, now time.Time, minDuration time.Duration) (cluster string, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, cluster := range clusters {
		if outage, ok := o.first[cluster]; ok && now.Sub(outage.since) >= minDuration && now.Sub(o.lastReported) >= outageCheckInterval {
			o.lastReported = now
			return cluster, outage.err
		}
	}
	return "", nil
}

// anyUnreachable also reports whether the run can continue without the unreachable cluster.
func (o *outageTracker) anyUnreachable(clusters []string) (unreachable, canContinue bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, cluster := range clusters {
		out, found := o.first[cluster]
		unreachable, canContinue = unreachable || found, canContinue || out.skippable
	}
	return unreachable, canContinue
}

func (o *outageTracker) setSkippable(cluster string, canContinue bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if out, unreachable := o.first[cluster]; unreachable {
		out.skippable = canContinue
		o.first[cluster] = out
	}
}

// isUnreachableError distinguishes a failure to reach a cluster from an error response.
func isUnreachableError(err error) bool {
	_, ok := errors.AsType[interface {
		error
		UnreachableCluster() string
	}](err)
	return ok
}

// describeClusterError formats an error for a sentence that already names the cluster. For an unreachable cluster it returns the
// innermost cause, since it does not matter which request failed.
func describeClusterError(err error) string {
	e, ok := errors.AsType[interface {
		error
		Reason() string
	}](err)
	if !ok {
		return err.Error()
	}
	cause := errors.Unwrap(e)
	if cause == nil || !isUnreachableError(err) {
		return texts.SafeLine(e.Reason())
	}
	for errors.Unwrap(cause) != nil {
		cause = errors.Unwrap(cause)
	}
	return texts.SafeLine(cause.Error())
}
