package simulator

import (
	"context"
	"crypto/rand"
	"fmt"
	"reflect"
	"slices"
	"time"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// secretSyncDelay is how long a kubelet may take to update a mounted Secret.
const secretSyncDelay = 90 * time.Second

// certificateFiles is a replica's CA bundle and its own certificate chains.
type certificateFiles struct {
	trusted string
	chains  map[string]string
}

// reissueCertificates makes a cluster's cert-manager issue new certificates. A nil newCA keeps the current CA.
func (f *Simulator) reissueCertificates(cluster string, newCA *certificates.CA) error {
	c := f.clusters[cluster]
	if newCA != nil {
		c.issuer = newCA
	}
	declared, _ := f.topology.ClusterByName(cluster)
	issued := &regions.CertificatesState{Trusted: string(c.issuer.Certificate()), Chains: map[string]string{}}
	for _, want := range certificates.RequiredForCluster(f.topology, declared, f.profileCertificates()) {
		pair, err := c.issuer.Issue(want, f.now(), rand.Reader)
		if err != nil {
			return err
		}
		issued.Chains[want.File] = string(pair.Certificate)
	}
	c.issued = issued
	if !regions.DistributesCertificates(f.topology) {
		c.syncSecretsToPods("cert-manager")
	}
	return nil
}

// reconcileCertificate is cert-manager's reaction to an object that is about to be applied. Every cluster's issuer has its own CA.
func (c *fakeCluster) reconcileCertificate(ref regions.ObjectRef, object map[string]any) error {
	live := c.objects[ref]
	switch {
	case ref.Kind != "Certificate" || !c.sim.topology.UsesCertManager():
	case c.issuer == nil:
		ca, err := certificates.NewCA(c.name, c.sim.now(), rand.Reader)
		if err != nil {
			return err
		}
		return c.sim.reissueCertificates(c.name, ca)
	case live != nil && !reflect.DeepEqual(live["spec"], object["spec"]):
		return c.sim.reissueCertificates(c.name, nil)
	}
	return nil
}

// withIssuedCertificates adds what cert-manager has issued to a cluster's certificate state.
func (c *fakeCluster) withIssuedCertificates(state *regions.CertificatesState) *regions.CertificatesState {
	if c.issuer == nil && !c.sim.topology.UsesCertManager() {
		return state
	}
	out := regions.CertificatesState{Chains: map[string]string{}}
	if state != nil {
		out = *state
	}
	if out.Provided, out.HandedOn = c.issued, state != nil; c.issuer == nil {
		out.Provided = &regions.CertificatesState{} // nothing is issued yet
	}
	return &out
}

// Trust changes only the replicas' CA bundle.
func (p certificatesPort) Trust(ctx context.Context, cluster string, state regions.CertificatesState) error {
	return p.writeCertificates(ctx, cluster, "trust", state)
}

// Distribute distributes the issued certificates to the replicas.
func (p certificatesPort) Distribute(ctx context.Context, cluster string, state regions.CertificatesState) error {
	return p.writeCertificates(ctx, cluster, "certificates", state)
}

// EraseIssued forgets the issued certificates, which is all that the simulator models of these Secrets.
func (p certificatesPort) EraseIssued(ctx context.Context, cluster, _ string) (string, error) {
	return "", p.sendWrite(ctx, p.sim.clusters[cluster], "erase", func() error {
		p.checkLockAndIntent(cluster, "erase")
		p.sim.clusters[cluster].issued = nil
		return nil
	})
}

func (p certificatesPort) writeCertificates(ctx context.Context, cluster, op string, state regions.CertificatesState) error {
	return p.sendWrite(ctx, p.sim.clusters[cluster], op, func() error {
		p.checkLockAndIntent(cluster, op)
		p.sim.clusters[cluster].setCertificates(state)
		return nil
	})
}

// adoptIssuedCertificates handles replicas that mount cert-manager's Secrets directly.
func (p certificatesPort) adoptIssuedCertificates(ctx context.Context, cluster string) error {
	var states []regions.ClusterState
	p.sim.readLocked(func() {
		for _, name := range p.sim.clusterNames() {
			states = append(states, regions.ClusterState{
				Cluster: name, Certificates: p.sim.clusters[name].withIssuedCertificates(p.sim.clusters[name].certificates),
			})
		}
	})
	state := *certificates.ExternallyIssued(p.sim.topology, cluster, states)
	state.Generation = certificates.ExternalGeneration(p.sim.topology, cluster, states)
	return p.writeCertificates(ctx, cluster, "certificates", state)
}

func (c *fakeCluster) setCertificates(state regions.CertificatesState) {
	c.certificates = &state
	c.recordChange()
	c.syncSecretsToPods("quorate")
}

// syncSecretsToPods makes each kubelet update its pod's files after a random delay.
func (c *fakeCluster) syncSecretsToPods(by string) {
	for _, p := range c.sortedPods() {
		p.runOnNodeAfter(p.sim.randomDelay(secretSyncDelay), func() {
			p.mountedFiles = p.secretContents()
			if p.sim.profileCertificates().Reload == nil { // the database reads its certificate at each handshake
				p.loadedFiles.chains = p.mountedFiles.chains
				p.sim.checkMutualTrust("a certificate update by " + by)
			}
		})
	}
}

func (p *fakePod) secretContents() certificateFiles {
	if p.certificates == nil {
		return certificateFiles{}
	}
	out := certificateFiles{p.certificates.Trusted, p.certificates.Chains}
	if p.issuer != nil && !regions.DistributesCertificates(p.sim.topology) {
		out.chains = p.issued.Chains
	}
	return out
}

func (p *fakePod) reloadCertificates(reason string) {
	p.loadedFiles = p.mountedFiles
	p.sim.checkMutualTrust(reason)
}

// checkMutualTrust checks that every running replica accepts the certificate of every other, judging by the files that both have loaded.
func (f *Simulator) checkMutualTrust(changed string) {
	trusting, presenting := map[string]*fakePod{}, map[string]*fakePod{}
	for _, name := range f.clusterNames() {
		for _, p := range f.clusters[name].sortedPods() {
			if p.phase == "Running" && p.issuer != nil && p.loadedFiles.trusted != "" {
				trusting[p.loadedFiles.trusted], presenting[fmt.Sprint(p.loadedFiles.chains)] = p, p
			}
		}
	}
	for _, verifier := range trusting {
		for _, peer := range presenting {
			for _, want := range peer.certificatesForPeers() {
				if reason := (certificates.ClusterFiles{
					Trusted: verifier.loadedFiles.trusted,
					Chains:  peer.loadedFiles.chains,
				}).DescribeProblem(want, nil, f.now()); reason != "" {
					f.reportViolation("after %s, %s rejects the certificate of %s: %s %s", changed, verifier.id, peer.id, want.File, reason)
				}
			}
		}
	}
}

// HasCABundle reports whether the CA bundle has reached a pod.
func (p certificatesPort) HasCABundle(ctx context.Context, id regions.ReplicaID, state regions.CertificatesState) (bool, error) {
	if !p.sim.topology.UsesCertManager() { // the simulator delays only the files from cert-manager
		return true, nil
	}
	arrived := false
	p.sim.readLocked(func() {
		pod := p.sim.clusters[id.Cluster].pods[id.Pod()]
		arrived = pod != nil && pod.mountedFiles.trusted == state.Trusted
	})
	return arrived, p.sim.sleepUnlocked(ctx, p.randomLatency())
}

func (p *fakePod) presentsCertificates(state regions.CertificatesState) bool {
	for file, chain := range p.loadedFiles.chains {
		if state.Chains[file] != chain {
			return false
		}
	}
	return len(p.loadedFiles.chains) > 0
}

func (f *Simulator) isReloadCommand(argv []string) bool {
	reload := f.profileCertificates().Reload
	return len(reload) > 0 && slices.Equal(reload, argv)
}
