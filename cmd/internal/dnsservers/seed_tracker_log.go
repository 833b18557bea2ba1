package dnsservers

import (
	"errors"
	"strings"

	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions/kube"
)

type stateReadFailure struct {
	cluster string
	err     error
}

// stateReadErrors lists the clusters whose state ConfigMap cannot be read, in rollout order.
type stateReadErrors []stateReadFailure

func (u stateReadErrors) Error() string {
	return u.joinFormatted("; ", func(r stateReadFailure) string { return r.cluster + ": " + r.err.Error() })
}

// Unwrap returns the clusters' errors.
func (u stateReadErrors) Unwrap() []error {
	return lists.Map(u, func(r stateReadFailure) error { return r.err })
}

func (u stateReadErrors) joinFormatted(separator string, describe func(stateReadFailure) string) string {
	out := lists.Map(u, describe)
	return strings.Join(out, separator)
}

// logRefreshResult logs when the seed targets become unknown or known again, with periodic reminders. A failure counts as new only if the
// affected clusters or the kind of error change, because the details differ between attempts.
func (r *SeedTracker) logRefreshResult(throttle *serve.FailureLogThrottle, err error) {
	if err == nil {
		if *throttle != (serve.FailureLogThrottle{}) {
			r.log.Warn("a state ConfigMap is readable again; resuming updates of the seed DNS names (join " +
				"addresses)") // same level as the failure
		}
		*throttle = serve.FailureLogThrottle{}
		return
	}
	unread, _ := errors.AsType[stateReadErrors](err)
	reason := unread.joinFormatted(", ", func(r stateReadFailure) string { return r.cluster + ": " + kube.ShortErrorReason(r.err) })
	switch logFull, logReminder, duration := throttle.Next(reason, r.now()); {
	case logFull:
		r.log.Warn("cannot read any cluster's state ConfigMap, so the DNS records of the join addresses (seed DNS names) are left "+
			"unchanged",
			"error", err)
	case logReminder:
		clusters := unread.joinFormatted(", ", func(r stateReadFailure) string { return r.cluster })
		r.log.Warn("still cannot read any cluster's state ConfigMap, so the DNS records of the join addresses (seed DNS names) are left "+
			"unchanged", "unread", clusters,
			"for", duration)
	}
}
