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

// statesWithExternalCertificates issues each cluster's certificates from its CA in cas.
func statesWithExternalCertificates(t *testing.T, d *regions.Topology, cas map[string]*certificates.CA) []regions.ClusterState {
	t.Helper()
	var out []regions.ClusterState
	_, facts := mustParseTopology(t, d.Spec.Profile)
	for _, c := range d.OrderedClusters() {
		external := &regions.CertificatesState{Chains: map[string]string{}}
		if ca := cas[c.Name]; ca != nil {
			external.Trusted = string(ca.Certificate())
			for _, want := range certificates.RequiredForCluster(d, c, facts.Certificates) {
				external.Chains[want.File] = mustIssue(t, ca, want, fixedNow())
			}
		}
		out = append(out, regions.ClusterState{Cluster: c.Name, Certificates: &regions.CertificatesState{Provided: external}})
	}
	return out
}

func TestExternalCARotationNeedsBothCAs(t *testing.T) {
	t.Parallel()
	d, _ := mustParseTopology(t, "cockroachdb")
	d.Spec.TLS.Mode = regions.TLSSecret
	previous, next := mustNewCA(t), mustNewCA(t)
	one, both := string(previous.Certificate()), string(previous.Certificate())+string(next.Certificate())
	for what, test := range map[string]struct {
		trustedNow, trusted string
		by                  *certificates.CA
		valid               bool
	}{
		"both are trusted from now on": {one, both, previous, true},
		"new ones, both are trusted":   {both, both, next, true},
		"new ones in one go":           {one, string(next.Certificate()), next, false},
		"new ones, and only their own": {both, string(next.Certificate()), next, false},
	} {
		used := statesWithExternalCertificates(t, d, map[string]*certificates.CA{"use1": previous, "euw1": previous, "euw2": previous})
		states := statesWithExternalCertificates(t, d, map[string]*certificates.CA{"use1": test.by, "euw1": test.by, "euw2": test.by})
		for i, s := range states {
			s.Certificates.Trusted, s.Certificates.Chains = test.trustedNow, used[i].Certificates.Provided.Chains
			s.Certificates.Provided.Trusted = test.trusted
		}
		if got := certificates.ValidateExternal(d, "use1", states, nil, fixedNow()); (len(got) == 0) != test.valid {
			t.Errorf("%s: %v", what, got)
		}
	}
}

func TestValidateExternal(t *testing.T) {
	t.Parallel()
	d, _ := mustParseTopology(t, "cockroachdb")
	d.Spec.TLS.Mode = regions.TLSSecret
	ours, otherCA := mustNewCA(t), mustNewCA(t)
	same := map[string]*certificates.CA{"use1": ours, "euw1": ours, "euw2": ours}
	name := "bank-0.use1.bank.db.example.com."
	var output strings.Builder
	for _, test := range []struct {
		name     string
		states   []regions.ClusterState
		names    []string
		at       time.Time
		problems int
	}{
		{name: "good", states: statesWithExternalCertificates(t, d, same), names: []string{name}},
		{name: "one is missing", states: statesWithExternalCertificates(t, d, map[string]*certificates.CA{"euw1": ours}), problems: 1},
		{
			name: "another name", states: statesWithExternalCertificates(t, d, same), names: []string{name, "bank.other.example.com."},
			problems: 1,
		},
		{name: "ended", states: statesWithExternalCertificates(t, d, same), at: fixedNow().AddDate(3, 0, 0), problems: 2},
		{
			name: "another authority", states: statesWithExternalCertificates(t, d, map[string]*certificates.CA{
				"use1": otherCA,
				"euw1": ours, "euw2": ours,
			}),
			problems: 4,
		},
	} {
		at := test.at
		if at.IsZero() {
			at = fixedNow()
		}
		got := certificates.ValidateExternal(d, "use1", test.states, test.names, at)
		if len(got) != test.problems {
			t.Errorf("%s: %q, want %d", test.name, got, test.problems)
		}
		fmt.Fprintf(&output, "%s\n%s", test.name, indentLines(got))
	}
	golden.Assert(t, output.String(), "unfit.golden")
}

func indentLines(lines []string) string {
	var out strings.Builder
	for _, line := range lines {
		fmt.Fprintf(&out, "  %s\n", line)
	}
	return out.String()
}

// The CA in spec.tls.alsoTrust is trusted too.
func TestPerClusterIssuersAreTrustedEverywhere(t *testing.T) {
	t.Parallel()
	d, _ := mustParseTopology(t, "etcd")
	next := mustNewCA(t)
	d.Spec.TLS = regions.TLS{Mode: regions.TLSCertManager, Issuer: &regions.Issuer{Name: "ours"}, AlsoTrust: string(next.Certificate())}
	states := statesWithExternalCertificates(t, d, map[string]*certificates.CA{
		"use1": mustNewCA(t), "euw1": mustNewCA(t),
		"euw2": mustNewCA(t),
	})
	trusted := ""
	for i, s := range states {
		if problems := certificates.ValidateExternal(d, s.Cluster, states, nil, fixedNow()); len(problems) > 0 {
			t.Errorf("%s: %v", s.Cluster, problems)
		}
		got := certificates.ExternallyIssued(d, s.Cluster, states)
		if parsed, err := regions.ParseCertificates([]byte(got.Trusted)); err != nil || len(parsed) != 4 ||
			i > 0 && got.Trusted != trusted {
			t.Errorf("%s trusts %d authorities, %v", s.Cluster, len(parsed), err)
		}
		trusted = got.Trusted
		if !certificates.HasExternalChanges(d, s.Cluster, states) {
			t.Errorf("%s already has the CAs", s.Cluster)
		}
		states[i].Certificates.Trusted, states[i].Certificates.Chains = got.Trusted, got.Chains
		if certificates.HasExternalChanges(d, s.Cluster, states) || certificates.ExternalGeneration(d, s.Cluster, states) != 0 {
			t.Errorf("%s has them, and they count as new", s.Cluster)
		}
	}
	d.Spec.TLS.AlsoTrust = ""
	if got := certificates.ExternalGeneration(d, "use1", states); got != 3 {
		t.Errorf("the trust bundle changed, but the change number is %d", got)
	}
}
