package certificates_test

import (
	"crypto/rand"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
	"quorate.dev/quorate/regions/load"
)

const topologyTemplate = `
apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: bank}
spec:
  profile: %s
  image: registry.example.com/db:v1.2.3
  storage: {size: 10Gi, className: fast}
  dns: {zone: bank.db.example.com, publish: [{serve: {listen: "127.0.0.1:5300"}}]}
  regions:
    - {name: us-east1, clusters: [{name: use1, replicas: 3, domain: k8s.example}]}
    - {name: europe-west1, clusters: [{name: euw1, replicas: 1}, {name: euw2, replicas: 1}]}
`

func mustParseTopology(t *testing.T, profile string) (*regions.Topology, profiles.Profile) {
	t.Helper()
	parsed, problems := load.Parse([]byte(fmt.Sprintf(topologyTemplate, profile)), "topology.yaml")
	if errs := problems.Errors(); len(errs) > 0 {
		t.Fatal(errs)
	}
	facts, _ := profiles.Of(profile)
	return parsed, facts
}

func fixedNow() time.Time { return time.Date(2026, 12, 20, 12, 0, 0, 0, time.UTC) }

func mustIssue(t *testing.T, ca *certificates.CA, want certificates.Requirement, at time.Time) string {
	t.Helper()
	pair, err := ca.Issue(want, at, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return string(pair.Certificate)
}

func mustNewCA(t *testing.T) *certificates.CA {
	t.Helper()
	ca, err := certificates.NewCA("bank", fixedNow(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return ca
}

// This includes the names of replicas added by a later scale-up.
func TestCertificatesCoverAllPlannedNames(t *testing.T) {
	t.Parallel()
	for _, profile := range []string{"cockroachdb", "etcd"} {
		d, facts := mustParseTopology(t, profile)
		ca := mustNewCA(t)
		for _, c := range d.OrderedClusters() {
			files := certificates.ClusterFiles{Trusted: string(ca.Certificate()), Chains: map[string]string{}}
			var names []string
			for _, n := range dns.Names(d, regions.AssignSeeds(d, nil)) {
				if slices.Contains(n.Clusters(), c.Name) {
					names = append(names, n.Name)
				}
			}
			for i := range 5 { // a seed name can move to any replica
				names = append(names, dns.SeedName(d.Spec.DNS.Zone, i))
			}
			names = append(names, dns.ReplicaName(d, regions.ReplicaID{Cluster: c.Name, Pool: "bank", Ordinal: 41}), "localhost",
				"127.0.0.1", "::1", "bank-public", "bank-public."+c.Namespace+".svc."+c.DNSDomain(),
				"bank-0.bank."+c.Namespace+".svc."+c.DNSDomain())
			for _, want := range certificates.RequiredForCluster(d, c, facts.Certificates) {
				files.Chains[want.File] = mustIssue(t, ca, want, fixedNow())
				if !want.Server {
					continue
				}
				if why := files.DescribeProblem(want, names, fixedNow()); why != "" {
					t.Errorf("%s, %s of %s %s", profile, want.File, c.Name, why)
				}
				if why := files.DescribeProblem(want, []string{"10.0.0.7"}, fixedNow()); why == "" {
					t.Errorf("%s, %s of %s is valid for the address of a pod", profile, want.File, c.Name)
				}
			}
			if why := certificates.ClusterRenewalReason(d, c.Name, &regions.CertificatesState{Trusted: files.Trusted, Chains: files.Chains},
				fixedNow()); why != "" {
				t.Errorf("%s: a new certificate is due for renewal in %s: %s", profile, c.Name, why)
			}
		}
	}
}

func TestRenewalReasonsAndProblemMessages(t *testing.T) {
	t.Parallel()
	ca, other := mustNewCA(t), mustNewCA(t)
	want := certificates.Requirement{File: "node", User: "node", Names: []string{"*.use1.bank.example"}, Server: true, Client: true}
	year := 365 * 24 * time.Hour
	with := func(change func(*certificates.Requirement)) certificates.Requirement {
		changed := want
		change(&changed)
		return changed
	}
	var output strings.Builder
	for _, test := range []struct {
		name, chain string
		at          time.Time
		names       []string
		due, bad    bool
	}{
		{name: "good", chain: mustIssue(t, ca, want, fixedNow()), names: []string{"bank-0.use1.bank.example"}},
		{name: "missing", due: true, bad: true},
		{name: "blank", chain: "\n", due: true, bad: true},
		{name: "no certificate", chain: "nonsense", due: true, bad: true},
		{name: "a key", chain: "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n", due: true, bad: true},
		{name: "ended", chain: mustIssue(t, ca, want, fixedNow()), at: fixedNow().Add(3 * year), due: true, bad: true},
		{name: "ends soon", chain: mustIssue(t, ca, want, fixedNow()), at: fixedNow().Add(year + year/2), due: true},
		{name: "a clock behind", chain: mustIssue(t, ca, want, fixedNow()), at: fixedNow().Add(-2 * time.Hour), due: true, bad: true},
		{name: "a clock a bit off", chain: mustIssue(t, ca, want, fixedNow()), at: fixedNow().Add(-30 * time.Minute)},
		{name: "another CA", chain: mustIssue(t, other, want, fixedNow()), due: true, bad: true},
		{
			name: "another user", chain: mustIssue(t, ca, with(func(w *certificates.Requirement) { w.User = "root" }), fixedNow()),
			due: true, bad: true,
		},
		{
			name: "no client", chain: mustIssue(t, ca, with(func(w *certificates.Requirement) { w.Client = false }), fixedNow()),
			due: true, bad: true,
		},
		{
			name: "no server", chain: mustIssue(t, ca, with(func(w *certificates.Requirement) { w.Server = false }), fixedNow()),
			due: true, bad: true,
		},
		{
			name: "no name", chain: mustIssue(t, ca, with(func(w *certificates.Requirement) { w.Names = nil }), fixedNow()), due: true,
			bad: true,
		},
		{
			name: "wildcard depth", chain: mustIssue(t, ca, want, fixedNow()), names: []string{
				"a.b.use1.bank.example",
				"bank-0.use1.bank.example",
			},
			bad: true,
		},
	} {
		at := test.at
		if at.IsZero() {
			at = fixedNow()
		}
		files := certificates.ClusterFiles{Trusted: string(ca.Certificate()), Chains: map[string]string{"node": test.chain}}
		due, bad := files.RenewalReason(want, at), files.DescribeProblem(want, test.names, at)
		if (due != "") != test.due || (bad != "") != test.bad {
			t.Errorf("%s: due %q, want %t; problem %q, want %t", test.name, due, test.due, bad, test.bad)
		}
		fmt.Fprintf(&output, "%s\n  due: %q\n  problem: %q\n", test.name, due, bad)
	}
	golden.Assert(t, output.String(), "held.golden")
}

func TestCARoundTripAndKeyRedaction(t *testing.T) {
	t.Parallel()
	ca := mustNewCA(t)
	pair, err := ca.Pair()
	if err != nil {
		t.Fatal(err)
	}
	again, err := certificates.ReadCA(pair.Certificate, pair.Key())
	if err != nil {
		t.Fatal(err)
	}
	want := certificates.Requirement{File: "node", User: "node", Client: true}
	files := certificates.ClusterFiles{Trusted: string(ca.Certificate()), Chains: map[string]string{"node": mustIssue(t, again, want,
		fixedNow())}}
	if why := files.RenewalReason(want, fixedNow()); why != "" {
		t.Errorf("a certificate of the CA that was read again %s", why)
	}
	secret := string(pair.Key())
	for _, printed := range []string{fmt.Sprintf("%v %+v %#v", pair, pair, pair), fmt.Sprintf("%v %+v", ca, ca)} {
		if strings.Contains(printed, "PRIVATE") || strings.Contains(printed, secret[40:80]) {
			t.Errorf("the key is printed: %s", printed)
		}
	}
	other, err := mustNewCA(t).Pair()
	if err != nil {
		t.Fatal(err)
	}
	for name, bad := range map[string][2][]byte{
		"another's key": {pair.Certificate, other.Key()}, "no key": {pair.Certificate, nil}, "no certificate": {nil, pair.Key()},
		"a leaf": {[]byte(mustIssue(t, ca, want, fixedNow())), pair.Key()},
	} {
		if _, err := certificates.ReadCA(bad[0], bad[1]); err == nil {
			t.Errorf("%s was accepted as a CA", name)
		}
	}
	if chain, err := regions.ParseCertificates(pair.Certificate); err != nil || !chain[0].IsCA ||
		chain[0].KeyUsage&x509.KeyUsageCertSign == 0 {
		t.Errorf("the CA's certificate is %v, %v", chain, err)
	}
}

// Every run leaves more than a year, plus the longest warning period, and the next run on that day has nothing to do.
func TestYearlyRunsNeverLetACertificateExpire(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	ca, want := mustNewCA(t), certificates.Requirement{File: "node", User: "node", Client: true}
	first := mustIssue(t, ca, want, fixedNow())
	for start := range 730 {
		files := certificates.ClusterFiles{Trusted: string(ca.Certificate()), Chains: map[string]string{"node": first}}
		for year := range 3 {
			now := fixedNow().Add(time.Duration(start+365*year) * day)
			if files.RenewalReason(want, now) != "" {
				files.Chains["node"] = mustIssue(t, ca, want, now)
			}
			if left := files.ExpiresAt("node").Sub(now); left <= (366+90)*day || files.RenewalReason(want, now) != "" {
				t.Fatalf("the run on day %d leaves %d days", start+365*year, left/day)
			}
		}
	}
}
