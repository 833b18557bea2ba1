package view

import (
	"crypto/rand"
	"testing"
	"time"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// The status always has the first certificate to expire, but warns only shortly before.
func TestCertificatesThatEndSoon(t *testing.T) {
	t.Parallel()
	topology := &regions.Topology{Spec: regions.Spec{TLS: regions.TLS{Mode: regions.TLSBuiltin}}}
	issued := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	state := func(cluster string, at time.Time) regions.ClusterState {
		ca, err := certificates.NewCA("bank", at, rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		pair, err := ca.Issue(certificates.Wanted{File: "node", User: "node"}, at, rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		return regions.ClusterState{
			Cluster: cluster, Certificates: &regions.CertificatesState{Chains: map[string]string{"node": string(pair.Certificate)}},
		}
	}
	first := certificateStatus(topology, []regions.ClusterState{
		{Cluster: "none"}, state("late", issued.AddDate(0, 6, 0)), state("soon", issued),
	})
	if first == nil || first.Cluster != "soon" || !first.Expires.Equal(issued.Add(certificates.Lifetime)) {
		t.Fatalf("the first to expire is %+v", first)
	}
	for before, told := range map[time.Duration]bool{31 * 24 * time.Hour: false, 29 * 24 * time.Hour: true, -time.Hour: true} {
		if line := first.line(first.Expires.Add(-before)); (line != "") != told {
			t.Errorf("%s before expiry, status shows %q", before, line)
		}
	}
	missed := state("late", issued.AddDate(0, 6, 0))
	missed.Certificates.Unmounted = "Secret/certificates is missing"
	if got := certificateStatus(topology, []regions.ClusterState{state("soon", issued), missed}); got.Cluster != "late" ||
		got.Problem == "" || got.line(issued) == "" {
		t.Errorf("a Secret is missing in late, and status says %+v", got)
	}
	if line := certificateStatus(topology, nil).line(issued); line != "" {
		t.Errorf("without certificates status says %q", line)
	}
}

// The status reports renewed certificates that await distribution. It warns about a self-renewing CA only if pods mount the issued
// certificates directly.
func TestWhatCertManagerDoesByItself(t *testing.T) {
	t.Parallel()
	issued := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	ca, err := certificates.NewCA("bank", issued, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	pair, err := ca.Issue(certificates.Wanted{File: "node", User: "node"}, issued, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	renewed := issued.AddDate(1, 0, 0)
	states := []regions.ClusterState{{Cluster: "use1", Certificates: &regions.CertificatesState{
		Trusted: string(ca.Certificate()), Chains: map[string]string{"node": string(pair.Certificate)},
		Renewed: map[string]time.Time{"node": renewed}, RenewsItself: "databases/ours",
	}}}
	for _, handOn := range []string{"", regions.HandOnEnabled} {
		topology := &regions.Topology{Spec: regions.Spec{TLS: regions.TLS{Mode: regions.TLSCertManager, HandOn: handOn}}}
		got := certificateStatus(topology, states)
		if handsOn := handOn != ""; got == nil || got.Waiting.Equal(renewed) != handsOn || (got.Warning == "") != handsOn ||
			got.line(issued) == "" {
			t.Errorf("handOn %q: %+v", handOn, got)
		}
	}
}
