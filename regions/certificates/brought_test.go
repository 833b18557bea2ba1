package certificates_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// offered issues each cluster's certificates from its CA in cas.
func offered(t *testing.T, d *regions.Topology, cas map[string]*certificates.CA) []regions.ClusterState {
	t.Helper()
	var out []regions.ClusterState
	_, facts := deployment(t, d.Spec.Profile)
	for _, c := range d.OrderedClusters() {
		brought := &regions.CertificatesState{Chains: map[string]string{}}
		if ca := cas[c.Name]; ca != nil {
			brought.Trusted = string(ca.Certificate())
			for _, want := range certificates.For(d, c, facts.Certificates) {
				brought.Chains[want.File] = issue(t, ca, want, now())
			}
		}
		out = append(out, regions.ClusterState{Cluster: c.Name, Certificates: &regions.CertificatesState{Brought: brought}})
	}
	return out
}

func TestNewAuthorityOfOthers(t *testing.T) {
	t.Parallel()
	d, _ := deployment(t, "cockroachdb")
	d.Spec.TLS.Mode = regions.TLSSecret
	former, next := newCA(t), newCA(t)
	one, both := string(former.Certificate()), string(former.Certificate())+string(next.Certificate())
	for what, test := range map[string]struct {
		trustedNow, trusted string
		by                  *certificates.CA
		fit                 bool
	}{
		"both are trusted from now on": {one, both, former, true},
		"new ones, both are trusted":   {both, both, next, true},
		"new ones in one go":           {one, string(next.Certificate()), next, false},
		"new ones, and only their own": {both, string(next.Certificate()), next, false},
	} {
		used := offered(t, d, map[string]*certificates.CA{"use1": former, "euw1": former, "euw2": former})
		states := offered(t, d, map[string]*certificates.CA{"use1": test.by, "euw1": test.by, "euw2": test.by})
		for i, s := range states {
			s.Certificates.Trusted, s.Certificates.Chains = test.trustedNow, used[i].Certificates.Brought.Chains
			s.Certificates.Brought.Trusted = test.trusted
		}
		if got := certificates.Unfit(d, "use1", states, nil, now()); (len(got) == 0) != test.fit {
			t.Errorf("%s: %v", what, got)
		}
	}
}

func TestUnfit(t *testing.T) {
	t.Parallel()
	d, _ := deployment(t, "cockroachdb")
	d.Spec.TLS.Mode = regions.TLSSecret
	ours, theirs := newCA(t), newCA(t)
	same := map[string]*certificates.CA{"use1": ours, "euw1": ours, "euw2": ours}
	name := "bank-0.use1.bank.db.example.com."
	var said strings.Builder
	for _, test := range []struct {
		name   string
		states []regions.ClusterState
		names  []string
		at     time.Time
		unfit  int
	}{
		{name: "good", states: offered(t, d, same), names: []string{name}},
		{name: "one is missing", states: offered(t, d, map[string]*certificates.CA{"euw1": ours}), unfit: 1},
		{name: "another name", states: offered(t, d, same), names: []string{name, "bank.other.example.com."}, unfit: 1},
		{name: "ended", states: offered(t, d, same), at: now().AddDate(3, 0, 0), unfit: 2},
		{
			name: "another authority", states: offered(t, d, map[string]*certificates.CA{"use1": theirs, "euw1": ours, "euw2": ours}),
			unfit: 4,
		},
	} {
		at := test.at
		if at.IsZero() {
			at = now()
		}
		got := certificates.Unfit(d, "use1", test.states, test.names, at)
		if len(got) != test.unfit {
			t.Errorf("%s: %q, want %d", test.name, got, test.unfit)
		}
		fmt.Fprintf(&said, "%s\n%s", test.name, indented(got))
	}
	golden.Assert(t, said.String(), "unfit.golden")
}

func indented(lines []string) string {
	var out strings.Builder
	for _, line := range lines {
		fmt.Fprintf(&out, "  %s\n", line)
	}
	return out.String()
}

// The CA in spec.tls.alsoTrust is trusted too.
func TestOneIssuerInEachCluster(t *testing.T) {
	t.Parallel()
	d, _ := deployment(t, "etcd")
	next := newCA(t)
	d.Spec.TLS = regions.TLS{Mode: regions.TLSCertManager, Issuer: &regions.Issuer{Name: "ours"}, AlsoTrust: string(next.Certificate())}
	states := offered(t, d, map[string]*certificates.CA{"use1": newCA(t), "euw1": newCA(t), "euw2": newCA(t)})
	trusted := ""
	for i, s := range states {
		if unfit := certificates.Unfit(d, s.Cluster, states, nil, now()); len(unfit) > 0 {
			t.Errorf("%s: %v", s.Cluster, unfit)
		}
		got := certificates.Offered(d, s.Cluster, states)
		if parsed, err := certificates.Parse([]byte(got.Trusted)); err != nil || len(parsed) != 4 || i > 0 && got.Trusted != trusted {
			t.Errorf("%s trusts %d authorities, %v", s.Cluster, len(parsed), err)
		}
		trusted = got.Trusted
		if !certificates.Changed(d, s.Cluster, states) {
			t.Errorf("%s already has the CAs", s.Cluster)
		}
		states[i].Certificates.Trusted, states[i].Certificates.Chains = got.Trusted, got.Chains
		if certificates.Changed(d, s.Cluster, states) || certificates.GenerationOffered(d, s.Cluster, states) != 0 {
			t.Errorf("%s has them, and they count as new", s.Cluster)
		}
	}
	d.Spec.TLS.AlsoTrust = ""
	if got := certificates.GenerationOffered(d, "use1", states); got != 3 {
		t.Errorf("the trust bundle changed, but the change number is %d", got)
	}
}
