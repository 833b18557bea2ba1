package certificates

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
)

// Witness is what one replica, or the record of a cluster, says about the authorities that the replicas trust.
type Witness struct {
	Cluster string
	Replica string // its pod; empty: this is what the cluster has on record
	Trusted string // the certificates of the authorities that it trusts, as PEM; empty: it does not say
	Shown   string // the certificate that the replica shows, as PEM; empty: it showed none
	Silent  string // why it says nothing; empty: it says something
}

// Trust is which authorities the replicas of a deployment trust, as most of its clusters say.
type Trust struct {
	Trusted string // the certificates of the authorities, as PEM; empty: no authority is trusted by most
	// Told is what each cluster says, a clause each, for people.
	Told []string
}

// Includes tells whether one of these certificates, as PEM, is of an authority that the replicas trust.
func (t Trust) Includes(authorities string) bool {
	trusted, given := readable(t.Trusted), readable(authorities)
	return slices.ContainsFunc(given, func(c *x509.Certificate) bool { return contains(trusted, c) })
}

// Agreed returns which authorities the replicas trust. A cluster has one voice: that of most of its replicas that answer
// or, if none does, that of its record. An authority counts if more than half of the clusters that have replicas name it,
// so that one cluster alone says nothing for the others.
func Agreed(witnesses []Witness) Trust {
	var known []*x509.Certificate
	var clusters, withReplicas []string
	for _, w := range witnesses {
		known = append(known, readable(w.Trusted)...)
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
	var out Trust
	var voices [][]*x509.Certificate
	for _, cluster := range clusters {
		of := slices.DeleteFunc(slices.Clone(witnesses), func(w Witness) bool { return w.Cluster != cluster })
		trusted, told := voice(cluster, of, known)
		voices, out.Told = append(voices, trusted), append(out.Told, told)
	}
	out.Trusted = string(Encode(most(voices)))
	return out
}

// voice returns which authorities the replicas of one cluster trust, and says how that is known.
func voice(cluster string, of []Witness, known []*x509.Certificate) (trusted []*x509.Certificate, told string) {
	var recorded []*x509.Certificate
	var answers [][]*x509.Certificate
	var silent string
	for _, w := range of {
		if w.Replica == "" {
			recorded = append(recorded, readable(w.Trusted)...)
		}
	}
	for _, w := range of {
		switch {
		case w.Replica == "":
		case w.Trusted == "" && w.Shown == "":
			silent = w.Replica + ": " + w.Silent
		default:
			answers = append(answers, w.trusts(recorded, known))
		}
	}
	switch trusted = most(answers); {
	case len(trusted) > 0:
		return trusted, "the replicas in " + cluster + " trust CA " + named(trusted)
	case len(answers) > 0:
		return nil, "the replicas in " + cluster + " trust unknown CAs, or do not all trust the same CAs"
	case len(recorded) > 0:
		return recorded, "the state ConfigMap in " + cluster + " records CA " + named(recorded)
	case silent != "":
		return nil, cluster + " did not report its trusted CAs (" + silent + ")"
	}
	return nil, cluster + " did not report its trusted CAs"
}

// trusts returns the authorities that a replica trusts. The certificate that it shows proves who issued it. Files that do
// not name that issuer have changed since the replica read them, and then, as when the replica may not be asked for them,
// what is on record counts if the issuer is in it.
func (w Witness) trusts(recorded, known []*x509.Certificate) []*x509.Certificate {
	shown := readable(w.Shown)
	for _, candidates := range [][]*x509.Certificate{readable(w.Trusted), recorded} {
		if len(shown) == 0 || len(issuers(shown[0], candidates)) > 0 {
			if len(candidates) > 0 {
				return candidates
			}
		}
	}
	if len(shown) == 0 {
		return nil
	}
	return issuers(shown[0], known)
}

// issuers returns those of some authorities that signed a certificate.
func issuers(leaf *x509.Certificate, among []*x509.Certificate) []*x509.Certificate {
	return slices.DeleteFunc(slices.Clone(among), func(ca *x509.Certificate) bool { return leaf.CheckSignatureFrom(ca) != nil })
}

// most returns the certificates that are in more than half of the lists, sorted by fingerprint.
func most(lists [][]*x509.Certificate) []*x509.Certificate {
	var out []*x509.Certificate
	for _, list := range lists {
		for _, c := range list {
			n := 0
			for _, other := range lists {
				if contains(other, c) {
					n++
				}
			}
			if 2*n > len(lists) && !contains(out, c) {
				out = append(out, c)
			}
		}
	}
	slices.SortFunc(out, func(a, b *x509.Certificate) int { return strings.Compare(Fingerprint(a), Fingerprint(b)) })
	return out
}

func contains(list []*x509.Certificate, c *x509.Certificate) bool {
	return slices.ContainsFunc(list, func(other *x509.Certificate) bool { return bytes.Equal(other.Raw, c.Raw) })
}

// readable returns the certificates of a text, or none if it is damaged: a witness that cannot be understood says nothing.
func readable(text string) []*x509.Certificate {
	certificates, err := Parse([]byte(text))
	if err != nil {
		return nil
	}
	return certificates
}

// Fingerprint tells one certificate from another: the beginning of what `openssl x509 -fingerprint -sha256` prints.
func Fingerprint(c *x509.Certificate) string {
	const shown = 8
	sum := sha256.Sum256(c.Raw)
	return strings.ReplaceAll(fmt.Sprintf("% X", sum[:shown]), " ", ":")
}

func named(authorities []*x509.Certificate) string {
	var out []string
	for _, c := range authorities {
		out = append(out, Fingerprint(c))
	}
	slices.Sort(out)
	return strings.Join(slices.Compact(out), " and ")
}
