package certificates

import (
	"crypto/x509"
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// End is when a certificate or a CA in its chain expires.
type End struct {
	Cluster   string
	At        time.Time
	Authority string // subject of the expiring CA; empty if the certificate itself expires
}

// Ends returns when a certificate stops being valid against the trust bundle, or the zero time if it cannot be parsed.
func (h Held) Ends(file string) time.Time { return h.end(file).At }

// end considers the whole chain, because TLS rejects a certificate whose CA has expired.
func (h Held) end(file string) End {
	chain := readable(h.Chains[file])
	if len(chain) == 0 {
		return End{}
	}
	if last := until(chain[0], chain[1:], readable(h.Trusted)); !last.At.IsZero() {
		return last
	}
	return End{At: chain[0].NotAfter} // the trust bundle is unknown, or already rejects the certificate
}

// until returns the expiry of the longest-lived path to a trusted certificate, or the zero value if there is none.
func until(c *x509.Certificate, between, trusted []*x509.Certificate) End {
	own := End{At: c.NotAfter}
	if c.IsCA {
		own.Authority = c.Subject.String()
	}
	if contains(trusted, c) {
		return own
	}
	var last End
	for _, ca := range issuers(c, slices.Concat(trusted, between)) {
		rest := slices.DeleteFunc(slices.Clone(between), func(other *x509.Certificate) bool { return other.Equal(ca) })
		way := until(ca, rest, trusted)
		if !way.At.IsZero() && own.At.Before(way.At) {
			way = own
		}
		if way.At.After(last.At) {
			last = way
		}
	}
	return last
}

// FirstEnd returns the first expiry in any cluster, or the zero value if there are no certificates.
func FirstEnd(states []regions.ClusterState) End {
	var first End
	for _, s := range states {
		if s.Certificates == nil {
			continue
		}
		for _, file := range slices.Sorted(maps.Keys(s.Certificates.Chains)) {
			end := filesOf(s.Certificates).end(file)
			if !end.At.IsZero() && (first.Cluster == "" || end.At.Before(first.At)) {
				end.Cluster = s.Cluster
				first = end
			}
		}
	}
	return first
}

// Soonest returns the cluster and time of EarliestExpiry.
func Soonest(states []regions.ClusterState) (cluster string, ends time.Time) {
	first := FirstEnd(states)
	return first.Cluster, first.At
}
