package rollout

import (
	"errors"
	"sync"
	"time"

	"quorate.dev/quorate/regions"
)

// outages remembers the first error of each unreachable cluster. The error varies from read to read, but an outage should be reported
// once.
type outages struct {
	mu    sync.Mutex
	first map[string]outage
	told  time.Time // when findLongOutage last returned a cluster
}

type outage struct {
	err   error
	since time.Time
	// skippable is whether the run could continue without the cluster at the last check.
	without bool
}

// settle returns the first error of an ongoing outage in place of err. Any other result ends the outage and is returned unchanged.
func (o *outages) settle(cluster string, err error, now time.Time) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !unreachable(err) {
		delete(o.first, cluster)
		return err
	}
	if _, known := o.first[cluster]; !known {
		o.first[cluster] = outage{err: err, since: now}
	}
	return o.first[cluster].err
}

// lasting returns the first of the clusters that has been unreachable for minDuration, and its error. It returns one at most once a
// minute, however many steps are waiting.
func (o *outages) lasting(clusters []string, now time.Time, patience time.Duration) (cluster string, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, cluster := range clusters {
		if silent, ok := o.first[cluster]; ok && now.Sub(silent.since) >= patience && now.Sub(o.told) >= silence {
			o.told = now
			return cluster, silent.err
		}
	}
	return "", nil
}

// among also reports whether the run can continue without the unreachable cluster.
func (o *outages) among(clusters []string) (silent, without bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, cluster := range clusters {
		out, found := o.first[cluster]
		silent, without = silent || found, without || out.without
	}
	return silent, without
}

func (o *outages) found(cluster string, without bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if out, silent := o.first[cluster]; silent {
		out.without = without
		o.first[cluster] = out
	}
}

// unreachable distinguishes a failure to reach a cluster from an error response.
func unreachable(err error) bool {
	_, ok := errors.AsType[interface {
		error
		UnreachableCluster() string
	}](err)
	return ok
}

// reason formats an error for a sentence that already names the cluster. For an unreachable cluster it returns the innermost cause, since
// it does not matter which request failed.
func reason(err error) string {
	e, ok := errors.AsType[interface {
		error
		Reason() string
	}](err)
	if !ok {
		return err.Error()
	}
	cause := errors.Unwrap(e)
	if cause == nil || !unreachable(err) {
		return regions.OneLine(e.Reason())
	}
	for errors.Unwrap(cause) != nil {
		cause = errors.Unwrap(cause)
	}
	return regions.OneLine(cause.Error())
}
