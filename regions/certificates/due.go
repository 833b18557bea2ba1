package certificates

import (
	"time"

	"quorate.dev/quorate/kustomize/profiles"
	"quorate.dev/quorate/regions"
)

// DueIn returns why a cluster's certificates must be reissued, or "" if they are fine or quorate does not issue them.
func DueIn(t *regions.Topology, cluster string, state *regions.CertificatesState, now time.Time) string {
	c, found := t.ClusterByName(cluster)
	facts, _ := profiles.Of(t.Spec.Profile)
	if !found || !t.IssuesCertificates() {
		return ""
	}
	if state == nil || len(state.Chains) == 0 {
		return "the cluster has no certificates"
	}
	if state.Unmounted != "" {
		return state.Unmounted
	}
	for _, want := range For(t, c, facts.Certificates) {
		if why := filesOf(state).Due(want, now); why != "" {
			return want.File + " " + why
		}
	}
	return ""
}

// IssuedBefore reports whether any of the certificates was issued before a time.
func IssuedBefore(state regions.CertificatesState, at time.Time) bool {
	for _, chain := range state.Chains {
		if parsed, err := Parse([]byte(chain)); err == nil && len(parsed) > 0 &&
			parsed[0].NotBefore.Add(clocksApart).Before(at.Truncate(time.Second)) {
			return true
		}
	}
	return false
}

// AuthorityEnds returns when the first issuing CA expires, or the zero time if none is known.
func AuthorityEnds(states []regions.ClusterState) time.Time {
	var first time.Time
	for _, s := range states {
		if s.Certificates == nil {
			continue
		}
		for _, text := range s.Certificates.Chains {
			chain, err := Parse([]byte(text))
			if err != nil || len(chain) == 0 {
				continue
			}
			if ends := filesOf(s.Certificates).authorityEnds(chain[0]); !ends.IsZero() && (first.IsZero() || ends.Before(first)) {
				first = ends
			}
		}
	}
	return first
}

func filesOf(state *regions.CertificatesState) Held { return Held{state.Trusted, state.Chains} }
