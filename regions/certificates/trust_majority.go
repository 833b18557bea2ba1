package certificates

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// TrustReport is the trust bundle reported by one replica or by a cluster's state ConfigMap.
type TrustReport struct {
	Cluster string
	Replica string // pod name; empty for the state ConfigMap
	Trusted string // PEM trust bundle; empty if not reported
	Served  string // PEM certificate that the replica serves, if any
	Problem string // why the replica reported nothing
}

// MajorityTrust is the trust bundle according to a majority of clusters.
type MajorityTrust struct {
	Trusted string // PEM; empty if no CA has a majority
	// Reports has one human-readable clause for each cluster's report.
	Reports []string
}

// IncludesAny reports whether any of the PEM certificates is a trusted CA.
func (t MajorityTrust) IncludesAny(authorities string) bool {
	trusted, given := parseOrEmpty(t.Trusted), parseOrEmpty(authorities)
	return slices.ContainsFunc(given, func(c *x509.Certificate) bool { return containsCertificate(trusted, c) })
}

// ComputeMajorityTrust returns the CAs that a majority of the clusters with replicas trust, so that one cluster cannot decide for the
// others. Each cluster has one vote: the majority of its responding replicas or, if none responds, its state ConfigMap.
func ComputeMajorityTrust(reports []TrustReport) MajorityTrust {
	var known []*x509.Certificate
	var clusters, withReplicas []string
	for _, w := range reports {
		known = append(known, parseOrEmpty(w.Trusted)...)
		clusters = append(clusters, w.Cluster)
		if w.Replica != "" {
			withReplicas = append(withReplicas, w.Cluster)
		}
	}
	if len(withReplicas) > 0 {
		clusters = withReplicas
	}
	slices.Sort(clusters)
	clusters = slices.Compact(clusters)
	var out MajorityTrust
	var votes [][]*x509.Certificate
	for _, cluster := range clusters {
		clusterReports := slices.DeleteFunc(slices.Clone(reports), func(w TrustReport) bool { return w.Cluster != cluster })
		trusted, explanation := clusterTrustVote(cluster, clusterReports, known)
		votes, out.Reports = append(votes, trusted), append(out.Reports, explanation)
	}
	out.Trusted = string(Encode(certificatesInMajority(votes)))
	return out
}

// clusterTrustVote returns the CAs that one cluster's replicas trust, and the evidence.
func clusterTrustVote(cluster string, reports []TrustReport, known []*x509.Certificate) (trusted []*x509.Certificate, explanation string) {
	var recorded []*x509.Certificate
	var answers [][]*x509.Certificate
	var failure string
	for _, w := range reports {
		if w.Replica == "" {
			recorded = append(recorded, parseOrEmpty(w.Trusted)...)
		}
	}
	for _, w := range reports {
		switch {
		case w.Replica == "":
		case w.Trusted == "" && w.Served == "":
			failure = w.Replica + ": " + w.Problem
		default:
			answers = append(answers, w.effectiveTrustedCAs(recorded, known))
		}
	}
	switch trusted = certificatesInMajority(answers); {
	case len(trusted) > 0:
		return trusted, "the replicas in " + cluster + " trust CA " + formatFingerprints(trusted)
	case len(answers) > 0:
		return nil, "the replicas in " + cluster + " trust unknown CAs, or do not all trust the same CAs"
	case len(recorded) > 0:
		return recorded, "the state ConfigMap in " + cluster + " records CA " + formatFingerprints(recorded)
	case failure != "":
		return nil, cluster + " did not report its trusted CAs (" + failure + ")"
	}
	return nil, cluster + " did not report its trusted CAs"
}

// effectiveTrustedCAs returns a replica's reported bundle if it contains the issuer of the served certificate. Otherwise the files were
// unreadable or have changed since the replica loaded them, so it falls back to the recorded bundle, and then to the issuer alone.
func (w TrustReport) effectiveTrustedCAs(recorded, known []*x509.Certificate) []*x509.Certificate {
	served := parseOrEmpty(w.Served)
	for _, candidates := range [][]*x509.Certificate{parseOrEmpty(w.Trusted), recorded} {
		if len(served) == 0 || len(issuersAmong(served[0], candidates)) > 0 {
			if len(candidates) > 0 {
				return candidates
			}
		}
	}
	if len(served) == 0 {
		return nil
	}
	return issuersAmong(served[0], known)
}

func issuersAmong(leaf *x509.Certificate, among []*x509.Certificate) []*x509.Certificate {
	return slices.DeleteFunc(slices.Clone(among), func(ca *x509.Certificate) bool { return leaf.CheckSignatureFrom(ca) != nil })
}

// certificatesInMajority returns the certificates that are in more than half of the lists, sorted by fingerprint.
func certificatesInMajority(lists [][]*x509.Certificate) []*x509.Certificate {
	var out []*x509.Certificate
	for _, list := range lists {
		for _, c := range list {
			n := 0
			for _, other := range lists {
				if containsCertificate(other, c) {
					n++
				}
			}
			if 2*n > len(lists) && !containsCertificate(out, c) {
				out = append(out, c)
			}
		}
	}
	slices.SortFunc(out, func(a, b *x509.Certificate) int { return strings.Compare(Fingerprint(a), Fingerprint(b)) })
	return out
}

func containsCertificate(list []*x509.Certificate, c *x509.Certificate) bool {
	return slices.ContainsFunc(list, func(other *x509.Certificate) bool { return bytes.Equal(other.Raw, c.Raw) })
}

// parseOrEmpty treats invalid PEM as containing no certificates.
func parseOrEmpty(text string) []*x509.Certificate {
	certificates, err := regions.ParseCertificates([]byte(text))
	if err != nil {
		return nil
	}
	return certificates
}

// Fingerprint returns the first 8 bytes of `openssl x509 -fingerprint -sha256`.
func Fingerprint(c *x509.Certificate) string {
	const shown = 8
	sum := sha256.Sum256(c.Raw)
	return strings.ReplaceAll(fmt.Sprintf("% X", sum[:shown]), " ", ":")
}

func formatFingerprints(authorities []*x509.Certificate) string {
	out := lists.Map(authorities, Fingerprint)
	slices.Sort(out)
	return strings.Join(slices.Compact(out), " and ")
}
