package fleet

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"

	"quorate.dev/quorate/kustomize/profiles"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// certificatesPort issues real certificates from CAs that the simulator holds.
type certificatesPort struct{ *run }

func (p certificatesPort) Issue(ctx context.Context, cluster string, generation int) error {
	c := p.clusters[cluster]
	if p.topology.AsksCertManager() {
		return p.take(ctx, cluster)
	}
	return p.write(ctx, c, "certificates", func() error {
		p.permitted(cluster, "certificates")
		if err := p.authoritiesAt(generation); err != nil {
			return err
		}
		given := &regions.CertificatesState{Trusted: string(p.ca.Trusted(generation)), Chains: map[string]string{}, Generation: generation}
		of, _ := p.topology.ClusterByName(cluster)
		wanted := certificates.For(p.topology, of, p.certificateFacts())
		if chains, ok := p.ca.Carried(generation, c.chains(), wanted, p.now()); ok {
			given.Chains, wanted = chains, nil
		}
		for _, want := range wanted {
			pair, err := p.ca.Issuer(generation, p.now()).Issue(want, p.now(), rand.Reader)
			if err != nil {
				return err
			}
			given.Chains[want.File] = string(pair.Certificate)
		}
		c.certificates = given
		c.touch()
		p.trusted(cluster)
		return nil
	})
}

func (c *cluster) chains() map[string]string {
	if c.certificates == nil {
		return nil
	}
	return c.certificates.Chains
}

func (f *Fleet) certificateFacts() profiles.Certificates {
	facts, _ := profiles.Of(f.topology.Spec.Profile)
	return facts.Certificates
}

// authoritiesAt creates the CAs that a certificate generation needs.
func (f *Fleet) authoritiesAt(generation int) (err error) {
	create := func() (*certificates.CA, error) {
		return certificates.NewCA(f.topology.Metadata.Name, f.now(), rand.Reader)
	}
	if f.ca.Present == nil {
		f.ca.Since = generation - certificates.Move(generation)
		if f.ca.Present, err = create(); f.lostCA != "" {
			f.ca.Present, err = certificates.Former(f.lostCA)
		}
		if err != nil {
			return err
		}
	}
	f.ca, err = f.ca.At(generation, create)
	return err
}

// Shown reports whether a replica presents its certificates. Without cert-manager, simulated replicas load new ones immediately.
func (p certificatesPort) Shown(ctx context.Context, id regions.ReplicaID, state regions.CertificatesState) (bool, error) {
	shows := false
	p.look(func() {
		at := p.clusters[id.Cluster].pods[id.Pod()]
		shows = at != nil && at.mounts(regions.CertificatesName(p.topology.Metadata.Name)) && (at.issuer == nil || at.shows(state))
	})
	return shows, p.pause(ctx, p.latency())
}

// secured checks that no replica starts before its cluster has certificates.
func (c *cluster) secured(op string) {
	if c.topology.IssuesCertificates() && c.certificates == nil {
		c.violation("%s in %s, which has no replica certificates", op, c.name)
	}
}

// trusted checks, after a cluster gets new certificates, that every running replica trusts those of every cluster. Some databases load
// their CA bundle only at startup.
func (f *Fleet) trusted(changed string) {
	type pair struct{ cluster, trusted string }
	asked := map[pair]bool{}
	for _, c := range f.clusters {
		for _, p := range c.pods {
			if !p.mounts(regions.CertificatesName(f.topology.Metadata.Name)) {
				continue
			}
			trusts := p.trusts
			if !f.certificateFacts().TrustedAtStart && c.certificates != nil {
				trusts = c.certificates.Trusted
			}
			for _, of := range f.names() {
				if at := (pair{of, trusts}); p.phase == "Running" && !asked[at] {
					asked[at] = true
					f.accepted(p.id, trusts, of, changed)
				}
			}
		}
	}
}

func (p *pod) mounts(secret string) bool {
	return strings.Contains(fmt.Sprint(p.templateNamed(p.revision)), secret)
}

// accepted checks that a replica with the CA bundle trusts accepts the certificates of a cluster.
func (f *Fleet) accepted(by regions.ReplicaID, trusts, cluster, changed string) {
	of, shown := f.clusters[cluster], f.clusters[cluster].certificates
	if shown == nil {
		return
	}
	for _, want := range certificates.For(f.topology, of.declared(), f.certificateFacts()) {
		if why := (certificates.Held{Trusted: trusts, Chains: shown.Chains}).Problem(want, nil, f.now()); why != "" {
			f.violation("after %s received new certificates, %s rejects the certificates of %s: %s %s", changed, by, cluster, want.File,
				why)
		}
	}
}
