package nameservers

import (
	"errors"
	"strings"

	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/regions/kube"
)

type unreadRecord struct {
	cluster string
	err     error
}

// unreadRecords lists the clusters whose state ConfigMap cannot be read, in rollout order.
type unreadRecords []unreadRecord

func (u unreadRecords) Error() string {
	return u.list("; ", func(r unreadRecord) string { return r.cluster + ": " + r.err.Error() })
}

// Unwrap returns the clusters' errors.
func (u unreadRecords) Unwrap() []error {
	var errs []error
	for _, r := range u {
		errs = append(errs, r.err)
	}
	return errs
}

func (u unreadRecords) list(separator string, describe func(unreadRecord) string) string {
	var out []string
	for _, r := range u {
		out = append(out, describe(r))
	}
	return strings.Join(out, separator)
}

// tell logs when the seed targets become unknown or known again, with periodic reminders. A failure counts as new only if the affected
// clusters or the kind of error change, because the details differ between attempts.
func (r *RecordedSlots) tell(told *serve.Told, err error) {
	if err == nil {
		if *told != (serve.Told{}) {
			r.log.Warn("a state ConfigMap is readable again; resuming updates of the seed DNS names (join " +
				"addresses)") // same level as the failure
		}
		*told = serve.Told{}
		return
	}
	unread, _ := errors.AsType[unreadRecords](err)
	why := unread.list(", ", func(r unreadRecord) string { return r.cluster + ": " + kube.Brief(r.err) })
	switch whole, brief, lasts := told.Next(why, r.now()); {
	case whole:
		r.log.Warn("cannot read any cluster's state ConfigMap, so the DNS records of the join addresses (seed DNS names) are left "+
			"unchanged",
			"error", err)
	case brief:
		clusters := unread.list(", ", func(r unreadRecord) string { return r.cluster })
		r.log.Warn("still cannot read any cluster's state ConfigMap, so the DNS records of the join addresses (seed DNS names) are left "+
			"unchanged", "unread", clusters,
			"for", lasts)
	}
}
