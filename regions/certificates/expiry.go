package certificates

import (
	"crypto/x509"
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// Expiry is when a certificate or a CA in its chain expires.
type Expiry struct {
	Cluster string
	At      time.Time
	CA      string // subject of the expiring CA; empty if the certificate itself expires
}

// ExpiresAt returns when a certificate stops being valid against the trust bundle, or the zero time if it cannot be parsed.
func (h ClusterFiles) ExpiresAt(file string) time.Time { return h.chainExpiry(file).At }

// chainExpiry considers the whole chain, because TLS rejects a certificate whose CA has expired.
func (h ClusterFiles) chainExpiry(file string) Expiry {
	chain := parseOrEmpty(h.Chains[file])
	if len(chain) == 0 {
		return Expiry{}
	}
	if last := longestPathExpiry(chain[0], chain[1:], parseOrEmpty(h.Trusted)); !last.At.IsZero() {
		return last
	}
	return Expiry{At: chain[0].NotAfter} // the trust bundle is unknown, or already rejects the certificate
}

// longestPathExpiry returns the expiry of the longest-lived path to a trusted certificate, or the zero value if there is none.
func longestPathExpiry(c *x509.Certificate, intermediates, trusted []*x509.Certificate) Expiry {
	own := Expiry{At: c.NotAfter}
	if c.IsCA {
		own.CA = c.Subject.String()
	}
	if containsCertificate(trusted, c) {
		return own
	}
	var last Expiry
	for _, ca := range issuersAmong(c, slices.Concat(trusted, intermediates)) {
		rest := slices.DeleteFunc(slices.Clone(intermediates), func(other *x509.Certificate) bool { return other.Equal(ca) })
		path := longestPathExpiry(ca, rest, trusted)
		if !path.At.IsZero() && own.At.Before(path.At) {
			path = own
		}
		if path.At.After(last.At) {
			last = path
		}
	}
	return last
}

// EarliestExpiry returns the first expiry in any cluster, or the zero value if there are no certificates.
func EarliestExpiry(states []regions.ClusterState) Expiry {
	var first Expiry
	for _, s := range states {
		if s.Certificates == nil {
			continue
		}
		for _, file := range slices.Sorted(maps.Keys(s.Certificates.Chains)) {
			expiry := filesFromState(s.Certificates).chainExpiry(file)
			if !expiry.At.IsZero() && (first.Cluster == "" || expiry.At.Before(first.At)) {
				expiry.Cluster = s.Cluster
				first = expiry
			}
		}
	}
	return first
}

// EarliestExpiryTime returns the cluster and time of EarliestExpiry.
func EarliestExpiryTime(states []regions.ClusterState) (cluster string, expiresAt time.Time) {
	first := EarliestExpiry(states)
	return first.Cluster, first.At
}

// HaveExpired reports whether a certificate in any cluster has expired, or its CA has.
func HaveExpired(states []regions.ClusterState, now time.Time) bool {
	first := EarliestExpiry(states).At
	return !first.IsZero() && now.After(first)
}

// HasExpiredCA reports whether a PEM trust bundle has a CA that has expired.
func HasExpiredCA(trusted string, now time.Time) bool {
	parsed, _ := regions.ParseCertificates([]byte(trusted)) // an unreadable bundle is reported elsewhere
	for _, ca := range parsed {
		if now.After(ca.NotAfter) {
			return true
		}
	}
	return false
}
