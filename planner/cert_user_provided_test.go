package planner

import (
	"crypto/rand"
	"testing"
	"time"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// The issuer may change once all clusters trust its CA.
func TestIssuerChangeRequiresTrustedCA(t *testing.T) {
	t.Parallel()
	ca, err := certificates.NewCA("next", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	previous, err := certificates.NewCA("former", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	next, both := string(ca.Certificate()), string(ca.Certificate())+string(previous.Certificate())
	certificate := func(issuer string) map[string]any {
		return map[string]any{"spec": map[string]any{"issuerRef": map[string]any{"kind": "Issuer", "name": issuer}}}
	}
	for name, test := range map[string]struct {
		live, wanted       string
		alsoTrust, trusted string // tls.alsoTrust, and the replicas' CA bundle
		refused            bool
	}{
		"unchanged":                  {live: "ours", wanted: "ours"},
		"first issuer":               {wanted: "ours"},
		"another":                    {live: "ours", wanted: "theirs", refused: true},
		"new issuer not trusted yet": {live: "ours", wanted: "theirs", alsoTrust: both, refused: true},
		"forgotten":                  {live: "ours", wanted: "theirs", alsoTrust: next, trusted: both, refused: true},
		"new issuer trusted":         {live: "ours", wanted: "theirs", alsoTrust: both, trusted: both},
	} {
		state := regions.ObjectState{
			Ref: regions.ObjectRef{
				APIVersion: "cert-manager.io/v1", Kind: "Certificate", Name: "quorate-bank-node",
			}, After: certificate(test.wanted),
		}
		if test.live != "" {
			state.Live = certificate(test.live)
		}
		pic := &planState{
			Input:    Input{Topology: &regions.Topology{Spec: regions.Spec{TLS: regions.TLS{AlsoTrust: test.alsoTrust}}}},
			clusters: []*targetCluster{{name: "use1", objects: []regions.ObjectState{state}}},
		}
		pic.clusterStates = []regions.ClusterState{{Cluster: "use1", Certificates: &regions.CertificatesState{
			Trusted: test.trusted, Provided: &regions.CertificatesState{Trusted: string(previous.Certificate())},
		}}}
		d := &planBuilder{plan: &Plan{}}
		refuseUntrustedIssuer(pic, d)
		if refused := len(d.plan.Refusals) == 1 && d.plan.Refusals[0].Code == "issuer-changed"; refused != test.refused {
			t.Errorf("%s: %+v", name, d.plan.Refusals)
		}
	}
}

// tls.handOn cannot be removed while renewed certificates await distribution, because their CA may not be trusted yet.
func TestDisablingDistributionWithPendingCertificates(t *testing.T) {
	t.Parallel()
	ca, err := certificates.NewCA("ours", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	certificate := func(secret string) map[string]any {
		return map[string]any{"spec": map[string]any{"secretName": secret}}
	}
	const name = "quorate-bank-node"
	for renewed, refused := range map[time.Duration]bool{-48 * time.Hour: false, time.Hour: true} {
		certs := &regions.CertificatesState{
			Chains: map[string]string{"node": string(ca.Certificate())}, Renewed: map[string]time.Time{"node": time.Now().Add(renewed)},
		}
		object := regions.ObjectState{
			Ref: regions.ObjectRef{APIVersion: "cert-manager.io/v1", Kind: "Certificate", Name: name}, Live: certificate(name + "-issued"),
			After: certificate(name),
		}
		pic := &planState{clusters: []*targetCluster{{
			name: "use1", objects: []regions.ObjectState{object}, state: regions.ClusterState{Certificates: certs},
		}}}
		d := &planBuilder{plan: &Plan{}}
		refuseUndistributedCertificates(pic, d)
		if got := len(d.plan.Refusals) > 0; got != refused {
			t.Errorf("renewed %s: %+v", renewed, d.plan.Refusals)
		}
	}
}

// Certificates left over from before TLS was disabled do not block certificates from another CA.
func TestUserProvidedCertificatesAfterDisablingTLS(t *testing.T) {
	t.Parallel()
	topology := &regions.Topology{
		Metadata: regions.Metadata{Name: "bank"}, Spec: regions.Spec{Profile: "etcd", TLS: regions.TLS{Mode: regions.TLSSecret}},
	}
	topology.Spec.DNS.Zone = "bank.example.com"
	topology.Spec.Regions = []regions.Region{{
		Name: "us", Clusters: []regions.Cluster{{Name: "use1", Namespace: "bank"}, {Name: "usw1", Namespace: "bank"}},
	}}
	facts, _ := profiles.Of("etcd")
	issued := func(by string) *regions.CertificatesState {
		ca, err := certificates.NewCA(by, time.Now(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		certs := &regions.CertificatesState{Trusted: string(ca.Certificate()), Chains: map[string]string{}}
		for _, want := range certificates.RequiredForCluster(topology, topology.Spec.Regions[0].Clusters[0], facts.Certificates) {
			pair, err := ca.Issue(want, time.Now(), rand.Reader)
			if err != nil {
				t.Fatal(err)
			}
			certs.Chains[want.File] = string(pair.Certificate)
		}
		return certs
	}
	previous, next := issued("former"), issued("next")
	for mounts, valid := range map[string]bool{"quorate-bank-certificates": false, "other": true} {
		template := map[string]any{"spec": map[string]any{"volumes": []any{map[string]any{"secret": map[string]any{"secretName": mounts}}}}}
		var states []regions.ClusterState
		for _, c := range topology.Spec.Regions[0].Clusters {
			certs := *previous
			certs.Provided = next
			states = append(states, regions.ClusterState{
				Cluster: c.Name, Certificates: &certs,
				Pods:         []regions.PodState{{ID: regions.ReplicaID{Cluster: c.Name, Pool: "bank"}, Revision: "now"}},
				StatefulSets: []regions.StatefulSetState{{Name: "bank", Revisions: []regions.Revision{{Name: "now", Template: template}}}},
			})
		}
		if problems := CertificateProblems(topology, nil, "use1", states, time.Now()); (len(problems) == 0) != valid {
			t.Errorf("replicas that mount %s: %v", mounts, problems)
		}
	}
}

// Manual distribution needs certificates with enough lifetime. Certificates that were already distributed stay in use.
func TestShortLivedCertificatesAreNotDistributed(t *testing.T) {
	t.Parallel()
	now := time.Now()
	topology := &regions.Topology{Metadata: regions.Metadata{Name: "bank"}, Spec: regions.Spec{Profile: "cockroachdb"}}
	topology.Spec.DNS.Zone = "bank.example.com"
	topology.Spec.Regions = []regions.Region{{Name: "us", Clusters: []regions.Cluster{{Name: "use1", Namespace: "bank"}}}}
	facts, _ := profiles.Of("cockroachdb")
	for _, test := range []struct {
		handOn      string
		days        int // until the CA expires
		distributed bool
		valid       bool
	}{
		{regions.CertDistributionEnabled, 60, false, false},
		{regions.CertDistributionEnabled, 60, true, true},
		{regions.CertDistributionEnabled, 100, false, true},
		{"", 60, false, true},
	} {
		topology.Spec.TLS = regions.TLS{Mode: regions.TLSCertManager, HandOn: test.handOn}
		ca, err := certificates.NewCA("bank", now.AddDate(0, 0, test.days).Add(-certificates.CALifetime), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		issued := &regions.CertificatesState{Trusted: string(ca.Certificate()), Chains: map[string]string{}}
		for _, want := range certificates.RequiredForCluster(topology, topology.Spec.Regions[0].Clusters[0], facts.Certificates) {
			pair, err := ca.Issue(want, now, rand.Reader)
			if err != nil {
				t.Fatal(err)
			}
			issued.Chains[want.File] = string(pair.Certificate)
		}
		states := []regions.ClusterState{{
			Cluster: "use1", Certificates: &regions.CertificatesState{Provided: issued, HandedOn: test.distributed},
		}}
		if problems := CertificateProblems(topology, nil, "use1", states, now); (len(problems) == 0) != test.valid {
			t.Errorf("%+v: %v", test, problems)
		}
	}
}
