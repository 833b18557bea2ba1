package certificates

import (
	"time"

	"quorate.dev/quorate/regions"
)

// ClusterRenewalReason returns why a cluster's certificates must be reissued, or "" if they are fine or quorate does not issue them.
func ClusterRenewalReason(t *regions.Topology, cluster string, state *regions.CertificatesState, now time.Time) string {
	c, found := t.ClusterByName(cluster)
	facts := t.ProfileFacts()
	if !found || !t.IssuesCertificates() {
		return ""
	}
	if state == nil || len(state.Chains) == 0 {
		return "the cluster has no certificates"
	}
	if state.Unmounted != "" {
		return state.Unmounted
	}
	for _, want := range RequiredForCluster(t, c, facts.Certificates) {
		if why := filesFromState(state).RenewalReason(want, now); why != "" {
			return want.File + " " + why
		}
	}
	return ""
}

// IssuedBefore reports whether any of the certificates was issued before a time.
func IssuedBefore(state regions.CertificatesState, at time.Time) bool {
	for _, chain := range state.Chains {
		if parsed, err := regions.ParseCertificates([]byte(chain)); err == nil && len(parsed) > 0 &&
			parsed[0].NotBefore.Add(clockSkewAllowance).Before(at.Truncate(time.Second)) {
			return true
		}
	}
	return false
}

// EarliestCAExpiry returns when the first issuing CA expires, or the zero time if none is known.
func EarliestCAExpiry(states []regions.ClusterState) time.Time {
	var first time.Time
	for _, s := range states {
		if s.Certificates == nil {
			continue
		}
		for _, text := range s.Certificates.Chains {
			chain, err := regions.ParseCertificates([]byte(text))
			if err != nil || len(chain) == 0 {
				continue
			}
			if expiry := filesFromState(s.Certificates).issuerExpiry(chain[0]); !expiry.IsZero() && (first.IsZero() ||
				expiry.Before(first)) {
				first = expiry
			}
		}
	}
	return first
}

func filesFromState(state *regions.CertificatesState) ClusterFiles {
	return ClusterFiles{state.Trusted, state.Chains}
}
