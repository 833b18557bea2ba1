package simulator

import (
	"context"
	"crypto/rand"
	"net"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// certificatesPort issues real certificates from CAs that the simulator holds.
type certificatesPort struct{ *simulatedRun }

func (p certificatesPort) Issue(ctx context.Context, cluster string, generation int) error {
	c := p.sim.clusters[cluster]
	if p.sim.topology.UsesCertManager() {
		return p.adoptIssuedCertificates(ctx, cluster)
	}
	return p.sendWrite(ctx, c, "certificates", func() error {
		p.checkLockAndIntent(cluster, "certificates")
		if err := p.sim.ensureCAs(generation); err != nil {
			return err
		}
		state := &regions.CertificatesState{
			Trusted: string(p.sim.ca.TrustBundle(generation)), Chains: map[string]string{},
			Generation: generation,
		}
		declared, _ := p.sim.topology.ClusterByName(cluster)
		wanted := certificates.RequiredForCluster(p.sim.topology, declared, p.sim.profileCertificates())
		if chains, ok := p.sim.ca.CarryOverChains(generation, c.certificateChains(), wanted, p.sim.now()); ok {
			state.Chains, wanted = chains, nil
		}
		for _, want := range wanted {
			pair, err := p.sim.ca.Issuer(generation, p.sim.now()).Issue(want, p.sim.now(), rand.Reader)
			if err != nil {
				return err
			}
			state.Chains[want.File] = string(pair.Certificate)
		}
		c.certificates = state
		c.recordChange()
		p.sim.checkClustersTrusted(cluster)
		p.sim.checkProxiesTrust(cluster)
		c.reconcileProxies()
		return nil
	})
}

func (c *fakeCluster) certificateChains() map[string]string {
	if c.certificates == nil {
		return nil
	}
	return c.certificates.Chains
}

func (f *Simulator) profileCertificates() profiles.Certificates {
	facts := f.topology.ProfileFacts()
	return facts.Certificates
}

// ensureCAs creates the CAs that a certificate generation needs.
func (f *Simulator) ensureCAs(generation int) (err error) {
	create := func() (*certificates.CA, error) {
		return certificates.NewCA(f.topology.Metadata.Name, f.now(), rand.Reader)
	}
	if f.ca.Present == nil {
		f.ca.Since = generation - certificates.RotationPhase(generation)
		if f.ca.Present, err = create(); f.lostCA != "" {
			f.ca.Present, err = certificates.NewKeylessCA(f.lostCA)
		}
		if err != nil {
			return err
		}
	}
	f.ca, err = f.ca.AtGeneration(generation, create)
	return err
}

// PresentsCertificate reports whether a replica presents its certificates. Without cert-manager, simulated replicas load new ones
// immediately.
func (p certificatesPort) PresentsCertificate(ctx context.Context, id regions.ReplicaID, state regions.CertificatesState) (bool, error) {
	presents := false
	p.sim.readLocked(func() {
		pod := p.sim.clusters[id.Cluster].pods[id.Pod()]
		presents = pod != nil && pod.mountsSecret(regions.CertificatesName(p.sim.topology.Metadata.Name)) && (pod.issuer == nil ||
			pod.presentsCertificates(state))
	})
	return presents, p.sim.sleepUnlocked(ctx, p.randomLatency())
}

// checkHasCertificates checks that no replica starts before its cluster has certificates.
func (c *fakeCluster) checkHasCertificates(op string) {
	if c.sim.topology.IssuesCertificates() && c.certificates == nil {
		c.sim.reportViolation("%s in %s, which has no replica certificates", op, c.name)
	}
}

// checkClustersTrusted checks, after a cluster gets new certificates, that every running replica trusts those of every cluster. Some
// databases load their CA bundle only at startup.
func (f *Simulator) checkClustersTrusted(changed string) {
	type pair struct{ cluster, trusted string }
	checked := map[pair]bool{}
	for _, c := range f.clusters {
		for _, p := range c.pods {
			neverStarted := p.waiting != "" && p.trustedAtStart == ""
			if neverStarted || !p.mountsSecret(regions.CertificatesName(f.topology.Metadata.Name)) {
				continue
			}
			trusts := p.trustedAtStart
			if !f.profileCertificates().TrustedAtStart && c.certificates != nil {
				trusts = c.certificates.Trusted
			}
			for _, issuedFor := range f.clusterNames() {
				if at := (pair{issuedFor, trusts}); p.phase == "Running" && !checked[at] {
					checked[at] = true
					f.checkCertificatesAccepted(p.id, trusts, issuedFor, changed)
				}
			}
		}
	}
}

func (p *fakePod) mountsSecret(secret string) bool {
	return strings.Contains(p.printedTemplate(), secret)
}

// checkCertificatesAccepted checks that a replica with the CA bundle trusts accepts the certificates of a cluster.
func (f *Simulator) checkCertificatesAccepted(by regions.ReplicaID, trusts, cluster, changed string) {
	c, presented := f.clusters[cluster], f.clusters[cluster].certificates
	// Expired certificates are rejected whatever a run does, and so is every one by a replica that trusts only an expired CA.
	if presented == nil || certificates.HaveExpired([]regions.ClusterState{{Certificates: presented}}, f.now()) ||
		certificates.HasExpiredCA(trusts, f.now()) && strings.Count(trusts, "BEGIN") == 1 {
		return
	}
	wanted := c.certificatesForPeers()
	if cluster == changed {
		wanted = certificates.RequiredForCluster(f.topology, c.clusterSpec(), f.profileCertificates())
	}
	for _, want := range wanted {
		if reason := (certificates.ClusterFiles{Trusted: trusts, Chains: presented.Chains}).DescribeProblem(want, nil,
			f.now()); reason != "" {
			f.reportViolation("after %s received new certificates, %s rejects the certificates of %s: %s %s", changed, by, cluster,
				want.File,
				reason)
		}
	}
}

// certificatesForPeers returns the cluster's certificates without the names that only clients use, such as tls.hostNames and those of
// Services. A run adds these to one cluster at a time.
func (c *fakeCluster) certificatesForPeers() []certificates.Requirement {
	t := c.sim.topology
	peerNames := []string{"localhost", "*." + t.Spec.DNS.Zone, "*." + c.name + "." + t.Spec.DNS.Zone}
	clientNames := lists.Difference(certificates.ReplicaDNSNames(t, c.clusterSpec()), peerNames)
	wanted := certificates.RequiredForCluster(t, c.clusterSpec(), c.sim.profileCertificates())
	for i := range wanted {
		wanted[i].Names = lists.Difference(wanted[i].Names, clientNames)
		wanted[i].Addresses = lists.Filter(wanted[i].Addresses, net.IP.IsLoopback)
	}
	return wanted
}

// hasIssuedCertificates reports whether any cluster has certificates from quorate.
func (f *Simulator) hasIssuedCertificates() bool {
	return slices.ContainsFunc(f.clusterNames(), func(name string) bool { return f.clusters[name].certificates != nil })
}
