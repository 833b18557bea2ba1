package view

import (
	"crypto/rand"
	"testing"
	"time"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// The status always has the first certificate to expire, but warns only shortly before.
func TestStatusWarnsAboutExpiringCertificates(t *testing.T) {
	t.Parallel()
	topology := &regions.Topology{Spec: regions.Spec{TLS: regions.TLS{Mode: regions.TLSBuiltin}}}
	issued := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	state := func(cluster string, at time.Time) regions.ClusterState {
		ca, err := certificates.NewCA("bank", at, rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		pair, err := ca.Issue(certificates.Requirement{File: "node", User: "node"}, at, rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		return regions.ClusterState{
			Cluster: cluster, Certificates: &regions.CertificatesState{Chains: map[string]string{"node": string(pair.Certificate)}},
		}
	}
	first := newCertificateStatus(topology, []regions.ClusterState{
		{Cluster: "none"}, state("late", issued.AddDate(0, 6, 0)), state("soon", issued),
	})
	if first == nil || first.Cluster != "soon" || !first.Expires.Equal(issued.Add(certificates.Lifetime)) {
		t.Fatalf("the first to expire is %+v", first)
	}
	for before, wantWarning := range map[time.Duration]bool{31 * 24 * time.Hour: false, 29 * 24 * time.Hour: true, -time.Hour: true} {
		if line := first.warningText(first.Expires.Add(-before)); (line != "") != wantWarning {
			t.Errorf("%s before expiry, status shows %q", before, line)
		}
	}
	unmounted := state("late", issued.AddDate(0, 6, 0))
	unmounted.Certificates.Unmounted = "Secret/certificates is missing"
	if got := newCertificateStatus(topology, []regions.ClusterState{state("soon", issued), unmounted}); got.Cluster != "late" ||
		got.Problem == "" || got.warningText(issued) == "" {
		t.Errorf("a Secret is missing in late, and status says %+v", got)
	}
	if line := newCertificateStatus(topology, nil).warningText(issued); line != "" {
		t.Errorf("without certificates status says %q", line)
	}
}

// The status reports renewed certificates that await distribution. It warns about a self-renewing CA only if pods mount the issued
// certificates directly.
func TestStatusReportsCertManagerRenewals(t *testing.T) {
	t.Parallel()
	issued := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	ca, err := certificates.NewCA("bank", issued, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	pair, err := ca.Issue(certificates.Requirement{File: "node", User: "node"}, issued, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	renewed := issued.AddDate(1, 0, 0)
	states := []regions.ClusterState{{Cluster: "use1", Certificates: &regions.CertificatesState{
		Trusted: string(ca.Certificate()), Chains: map[string]string{"node": string(pair.Certificate)},
		Renewed: map[string]time.Time{"node": renewed}, RenewsItself: "databases/ours",
	}}}
	for _, distribution := range []string{"", regions.CertDistributionEnabled} {
		topology := &regions.Topology{Spec: regions.Spec{TLS: regions.TLS{Mode: regions.TLSCertManager, HandOn: distribution}}}
		got := newCertificateStatus(topology, states)
		if distributes := distribution != ""; got == nil || got.PendingSince.Equal(renewed) != distributes ||
			(got.Warning == "") != distributes ||
			got.warningText(issued) == "" {
			t.Errorf("handOn %q: %+v", distribution, got)
		}
	}
}
